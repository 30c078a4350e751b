#!/usr/bin/env bash
# The program `dunlin` as operators and their scripts call it: commands.sh DUNLIN NODE FOLDER.
set -euo pipefail
dunlin=$1 node=$2
cd "$3"

expect() { # STATUS TEXT COMMAND...: it ends so, and says that somewhere (texts for people may change: '')
    local status=0 said
    said=$("${@:3}" 2>&1) || status=$?
    if [[ $status != "$1" || $said != *"$2"* ]]; then
        echo "${*:3}: status $status, not $1, or no '$2' in: $said" >&2
        exit 1
    fi
}

(umask 077 && "$dunlin" key new >cluster.key)
grep -qE '^dunlin-key-1:[A-Za-z0-9_-]{43}$' cluster.key

export DUNLIN_KEY_FILE=cluster.key DUNLIN_DATA=a.db DUNLIN_LISTEN=127.0.0.1:0 DUNLIN_NAME=first
coproc service { "$node" 2>node.log; }
exec {answers}<&"${service[0]}" {questions}>&"${service[1]}" # they outlive the coprocess
read -r _ address <&"$answers"
echo 'change ada 3 1' >&"$questions"
read -r _ <&"$answers"

for word in '"digest":"' '"node":"' '"name":"first"' '"address":"127.0.0.1:' '"run":1' '"file":"a.db"' '"spaces":{' '"main":{' \
    '"synced":true' '"objects_in_memory":' '"bytes_in_memory":' '"vector":{' '"roster":[' '"member":true' '"links":[' '"secure":true' \
    '"tool":true' '"unsent_bytes":'; do
    expect 0 "$word" "$dunlin" status "$address"
done
expect 0 '"text":"ada"' "$dunlin" get "$address" note 'of ada'
expect 1 '' "$dunlin" get "$address" note nobody
expect 1 '' "$dunlin" get "$address" nothing nobody
expect 0 '"note":{"text":{"Rs":"' "$dunlin" schema "$address"

unset DUNLIN_KEY_FILE
expect 0 '"main":{' "$dunlin" --key-file cluster.key status "$address"
expect 0 '"main":{' "$dunlin" status "$address" --key-file cluster.key
expect 1 'dunlin.net.key_missing' "$dunlin" status "$address"
(umask 077 && "$dunlin" key new >other.key)
expect 1 'dunlin.net.' "$dunlin" --key-file other.key status "$address"
(umask 022 && "$dunlin" key new >seen.key)
expect 1 'dunlin.net.key_exposed' "$dunlin" --key-file seen.key status "$address"

echo quit >&"$questions"
wait "$service_PID"
expect 0 '"note":{"text":{"Rs":"' "$dunlin" schema a.db
expect 0 'dunlin key new' "$dunlin" help
expect 0 'dunlin key new' "$dunlin" --help
expect 2 '' "$dunlin" sing
expect 2 '' "$dunlin" status --key-file
expect 2 'dunlin status ADDRESS' "$dunlin"
echo ok
