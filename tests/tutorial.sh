#!/usr/bin/env bash
# Runs the commands of docs/tutorials/cpp.md that follow the build: tutorial.sh SERVICE DUNLIN PAGE
# tests/consumers/link.sh runs the build.
set -euo pipefail
work=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-tutorial-XXXXXX")
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"
mkdir build
printf '#!/bin/sh\nexec "%s" >said.$$\n' "$1" >build/app
chmod +x build/app
PATH=$(dirname "$2"):$PATH

# In place of the page's pauses: waits until each node has counted its visit.
sleep() {
    local process
    for process in $(jobs -pr); do
        until grep -qs knows "said.$process"; do kill -0 "$process" && command sleep 0.05 || exit 1; done
    done
}

# The page's ports may be taken. Three nodes say which are free.
for _ in 1 2 3; do DUNLIN_DATA=:memory: DUNLIN_LISTEN=127.0.0.1:0 build/app & done
sleep
read -r a b c < <(cut -d ' ' -f 1 said.* | xargs)
kill $(jobs -p)
wait

sed -n '/^<!-- shell: start -->/,$p' "$3" | sed -n '/^```sh$/,/^```$/{/^```/!p}' |
    sed "s/127.0.0.1:7700/$a/; s/127.0.0.1:7701/$b/; s/127.0.0.1:7702/$c/" >commands.sh
set -x
. ./commands.sh >answers
grep -F "It prints \`$(tail -n 1 answers)\`" "$3"
