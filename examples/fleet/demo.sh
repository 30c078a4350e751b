#!/usr/bin/env bash
# demo.sh FLEET DUNLIN: runs three nodes of the fleet, and lets you add, drain and kill nodes. See `./run demo fleet`.
set -u
fleet=$1 dunlin=$2 folder=$(mktemp -d) pids=()
trap 'kill "${pids[@]}" 2>/dev/null; wait; rm -rf "$folder"' EXIT

address() { echo "127.0.0.1:$((7800 + $1))"; }
start() {
    DUNLIN_NAME=node$1 DUNLIN_DATA=$folder/$1.db DUNLIN_LISTEN=$(address "$1") DUNLIN_KEY_FILE='' \
        DUNLIN_JOIN=$(address 1),$(address 2),$(address 3) "$fleet" "127.0.0.1:$((8800 + $1))" &
    pids[$1]=$!
}

for n in 1 2 3; do start $n; done
echo "Open http://127.0.0.1:8801. Then type: add, kill N, start N, drain N, or quit."
while read -r what n && [ "$what" != quit ]; do
    if [ "$what" = add ]; then
        start $((${#pids[@]} + 1))
    elif ! [[ $n =~ ^[1-9][0-9]?$ ]] || [ -z "${pids[$n]:-}" ]; then
        echo "Name one of the nodes 1 to ${#pids[@]}, as in: kill 2"
    elif [ "$what" = kill ]; then
        kill -9 "${pids[$n]}"
    elif [ "$what" = start ]; then
        kill -0 "${pids[$n]}" 2>/dev/null || start "$n"
    elif [ "$what" = drain ]; then
        DUNLIN_KEY_FILE='' "$dunlin" drain "$(address "$n")"
    fi
done
