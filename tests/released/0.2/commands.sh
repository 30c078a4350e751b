#!/usr/bin/env bash
# The commands that 0.2 has added to the program `dunlin`: commands.sh DUNLIN NODE FOLDER.
set -euo pipefail
dunlin=$1 node=$2 here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cd "$3"

expect() { # STATUS TEXT COMMAND...: the command ends with this status, and its output contains the text
    local status=0 said
    said=$("${@:3}" 2>&1) || status=$?
    if [[ $status != "$1" || $said != *"$2"* ]]; then
        echo "${*:3}: status $status, not $1, or no '$2' in: $said" >&2
        exit 1
    fi
}

expect 0 '' "$dunlin" key new cluster.key
export DUNLIN_KEY_FILE=cluster.key
coproc service { DUNLIN_DATA=a.db DUNLIN_LISTEN=127.0.0.1:0 "$node" 2>a.log; }
exec {answers}<&"${service[0]}" {questions}>&"${service[1]}" # they outlive the coprocess
first=$service_PID
read -r _ address <&"$answers"

# A second member makes a change on both disks, and then stops for good.
expect 0 'changed bob' env DUNLIN_DATA=b.db DUNLIN_LISTEN=127.0.0.1:0 DUNLIN_NAME=second DUNLIN_JOIN="$address" \
    "$node" <<<$'change bob 1 2\nquit'

expect 0 '"text":"Ada"' "$dunlin" set "$address" note ada text set Ada , words insert one
expect 1 '' "$dunlin" set "$address" note ada words insert two , text add 1
expect 0 '"words":["one"]' "$dunlin" get "$address" note ada
expect 2 '' "$dunlin" set "$address" note ada

exec {states}< <(exec "$dunlin" watch "$address" note ada)
watcher=$!
read -r state <&"$states"
expect 0 '"text":"Ada"' echo "$state"
expect 0 '' "$dunlin" set "$address" note ada text set Eve
read -r state <&"$states"
expect 0 '"text":"Eve"' echo "$state"
kill "$watcher"

for word in '"closings":0' '"closing_waits_for":[' '"last_heard":' '"removed":0' '"being_removed":[]'; do
    expect 0 "$word" "$dunlin" status "$address"
done
second=$("$dunlin" status "$address" | grep -oE '\{[^{}]*"name":"second"[^{}]*\}' | grep -m1 -oE '"node":"[0-9a-f]{12}')
expect 1 '' "$dunlin" remove "$address" nobody
expect 0 '"removed":"'"${second##*\"}" "$dunlin" remove "$address" "${second##*\"}"
expect 0 '"removed":1' "$dunlin" status "$address"
echo quit >&"$questions"
wait "$first"

# The texts and lists of the released file can be edited, and the edit is there after a restart.
cp "$here"/data.db* .
chmod 600 data.db*
expect 0 '"body":{"A":"' "$dunlin" schema data.db
expect 0 'edited later' env DUNLIN_DATA=data.db DUNLIN_SYNC_DEADLINE=0 "$node" <<<$'edit later 1 1\nquit'
expect 0 '<later.0>+' env DUNLIN_DATA=data.db DUNLIN_SYNC_DEADLINE=0 "$node" <<<$'report\nquit'
echo ok
