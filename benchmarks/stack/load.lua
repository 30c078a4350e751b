-- The load for wrk: wrk -s load.lua URL -- SIDE LOAD. Prints the result as JSON.
--   SIDE  stack, redis, python or dunlin: the same requests, each in its own form
--   LOAD  constant, read, mixed (nine reads of a cart for each item that is added), write; the other sides also
--         have mixed_saved and write_saved, whose answers wait for the disk as those of PostgreSQL do
local count = 1000 -- counters and carts
local json = {["Content-Type"] = "application/json"}

local sides = {
   stack = {
      read = function(k) return wrk.format("GET", "/counter/" .. k) end,
      write = function(k, _, wait) return wrk.format("POST", "/counter/" .. k .. wait) end,
      look = function(k) return wrk.format("GET", "/cart/" .. k) end,
      add = function(k, sku, wait)
         return wrk.format("POST", "/cart/" .. k .. wait, json, '{"sku":"' .. sku .. '","quantity":1}')
      end,
   },
   dunlin = {
      read = function(k) return wrk.format("GET", "/v1/main/counter/" .. k) end,
      write = function(k, _, wait)
         return wrk.format("PATCH", "/v1/main/counter/" .. k .. wait, json, '{"op":"add","path":"/n","value":1}')
      end,
      look = function(k) return wrk.format("GET", "/v1/main/cart/" .. k) end,
      add = function(k, sku, wait)
         local headers = {["Content-Type"] = "application/json", ["Prefer"] = "return=minimal"}
         local body = '{"op":"add","path":"/items/' .. sku .. '","value":1}'
         return wrk.format("PATCH", "/v1/main/cart/" .. k .. wait, headers, body)
      end,
   },
}
sides.python = sides.stack
sides.redis = sides.dunlin -- redis_service.cpp has the routes of dunlin's gateway

-- The requests are made before the run, so that wrk needs little time for each.
local function all(make, wait)
   local made = {}
   for k = 1, count do made[k] = make(k, "sku" .. math.random(20), wait) end
   return function() return made[math.random(count)] end
end

function init(args)
   math.randomseed(os.time())
   local side, load = sides[args[1]], args[2]
   local wait = (load:find("_saved") or args[1] == "stack") and "" or "?wait=no"
   load = load:gsub("_saved", "")
   if load == "constant" then
      local made = wrk.format("GET", "/constant")
      request = function() return made end
   elseif load == "mixed" then
      local look, add = all(side.look), all(side.add, wait)
      request = function() return math.random(10) == 1 and add() or look() end
   else
      request = all(side[load], wait)
   end
end

function done(summary, latency)
   local e = summary.errors
   io.write(string.format('{"requests":%d,"seconds":%f,"p50":%d,"p99":%d,"errors":%d,"refused":%d}\n', summary.requests,
      summary.duration / 1e6, latency:percentile(50), latency:percentile(99),
      e.status + e.connect + e.read + e.write + e.timeout, e.status))
end
