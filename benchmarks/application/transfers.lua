-- An instance of Tarantool: transfers.lua OWN_PORT PORTS... The instance with the first port takes the writes.
-- It keeps its files in the current folder, and knows the commands `accounts`, `load` and `transfers` of decisions_node.cpp.
local clock = require('clock')
local fiber = require('fiber')
local socket = require('socket')

local password = os.getenv('REPLICATION_PASSWORD')
local is_leader = arg[1] == arg[2]

local function start()
    local members = {}
    for k = 2, #arg do members[k - 1] = ('copier:%s@127.0.0.1:%s'):format(password, arg[k]) end
    box.cfg({
        feedback_enabled = false,
        listen = '127.0.0.1:' .. arg[1],
        read_only = not is_leader,
        replication = members,
        wal_mode = 'fsync',
    })
    if is_leader then
        box.schema.user.create('copier', {password = password})
        box.schema.user.grant('copier', 'replication')
        box.schema.space.create('account'):create_index('primary', {type = 'hash'})
    end
    while box.space.account == nil do fiber.sleep(0.1) end
    return box.space.account
end

local account = start()

-- The synchronous spaces of release 2.6 stall under load. So callers wait until a replica reports their commit as saved.
local copied, has_copied = 0, fiber.cond()

local function watch_replicas()
    while true do
        fiber.sleep(0.001)
        for _, member in pairs(box.info.replication) do
            local saved = member.downstream and member.downstream.vclock
            if saved then copied = math.max(copied, saved[box.info.id] or 0) end
        end
        has_copied:broadcast()
    end
end

local function wait_for_a_replica()
    local own = box.info.lsn
    while copied < own do has_copied:wait() end
end

local WITHDRAW, DEPOSIT = {{'-', 2, 1}}, {{'+', 2, 1}}

local function transfer(from, to)
    local source, target = account:get(from), account:get(to)
    if target == nil or source[2] < 1 then error('an account is missing or empty') end
    account:update(from, WITHDRAW)
    account:update(to, DEPOSIT)
end

local commands = {}

function commands.accounts(count)
    box.atomic(function()
        for key = 0, count - 1 do account:insert({key, 1000000}) end
    end)
    return 0
end

function commands.load()
    return account:pairs():reduce(function(sum, one) return sum + one[2] end, 0)
end

-- Returns the transfers a second.
function commands.transfers(count, _, callers, seconds)
    local began, made, watcher, running = clock.monotonic(), 0, fiber.new(watch_replicas), {}
    local function keep_transferring()
        repeat
            local from = math.random(0, count - 1)
            box.atomic(transfer, from, (from + math.random(count - 1)) % count)
            wait_for_a_replica()
            made = made + 1
        until clock.monotonic() > began + seconds
    end
    for k = 1, callers do
        running[k] = fiber.new(keep_transferring)
        running[k]:set_joinable(true)
    end
    for _, caller in ipairs(running) do assert(caller:join()) end
    watcher:cancel()
    return made / (clock.monotonic() - began)
end

local function next_line()
    socket.iowait(0, 'R') -- a plain read would block all fibers, and with them the replication
    return io.read()
end

io.stdout:setvbuf('line')
io.write('ready\n')
for line in next_line do
    local name, count, prefix, callers, seconds = unpack(line:split())
    io.write(('%f\n'):format(commands[name](tonumber(count), prefix, tonumber(callers), tonumber(seconds))))
end
os.exit(0)
