-- players.cpp on Tarantool: tarantool players.lua FOLDER open|create COUNT. It makes no snapshot, because its log has all players.
local count = tonumber(arg[3])
box.cfg{work_dir = arg[1], wal_mode = 'fsync', memtx_memory = 2^28 + 200 * count, log_level = 2}
local players = box.schema.space.create('player')
players:create_index('key', {parts = {1, 'string'}})
players:create_index('city', {parts = {3, 'string'}, unique = false})
players:create_index('score', {parts = {4, 'unsigned'}, unique = false})
local write = arg[2] == 'open' and players.replace or players.insert

local function print_costs()
    print(os.clock() .. ' ' .. io.open('/proc/self/io'):read('*a'):match('wchar: (%d+)'))
end

for first = 0, count - 1, 1000 do
    if first % (count / 10) == 0 then print_costs() end
    box.begin()
    for k = first, first + 999 do
        write(players, {string.format('p%08d', k), 'player number ' .. k, 'city' .. k % 1000, k * 7919 % 100000007 + 1})
    end
    box.commit()
end
assert(players.index.city:count('city1') == count / 1000)
print_costs()
os.exit(0)
