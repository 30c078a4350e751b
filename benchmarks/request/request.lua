-- The request of request.hpp as one script of Redis.
local from, sum, changed = tonumber(ARGV[1]), 0, {}
for step, size in ipairs({1, 4, 15}) do
  local links = 0
  changed[step] = from * 31 % 10000
  for k = 0, size - 1 do
    local item = redis.call('HMGET', (from * 31 + k * 617) % 10000, 'name', 'link', 'count')
    links = links + item[2]
    sum = sum + #item[1] + item[3]
  end
  from = links
  sum = sum + links
end
for _, key in ipairs(changed) do redis.call('HINCRBY', key, 'count', 1) end
return sum
