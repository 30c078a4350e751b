#!/usr/bin/env bash
# todo.sh PROGRAM: Ada and Bob reorder their list while they are disconnected, and meet again. docs/guides/recipes/todo.md
set -euo pipefail
todo=$(realpath "$1")
folder=$(mktemp -d)
trap 'kill "${watching-}" 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
ada() { DUNLIN_DATA=ada.db "$todo" "$@"; }
bob() { DUNLIN_DATA=bob.db "$todo" "$@"; }

# Bob joins Ada, until she has saved the same list that he has.
meet() {
    exec 3< <(DUNLIN_DATA=ada.db DUNLIN_LISTEN=127.0.0.1:0 exec "$todo" watch)
    watching=$!
    local address common list=
    read -r -t 20 address <&3
    common=$(DUNLIN_JOIN=$address bob)
    until [ "$list" = "$common" ]; do read -r -t 20 list <&3; done
    kill "$watching"
}

for task in Milk Bread Tea Soap; do ada add $task >/dev/null; done
meet
echo "Disconnected"
echo "Ada  $(ada move 3 0)"
echo "Bob  $(bob move 0 3)"
meet
echo "Together again"
echo "Ada  $(ada)"
echo "Bob  $(bob)"
