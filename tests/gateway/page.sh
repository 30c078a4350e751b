#!/usr/bin/env bash
# page.sh PROGRAM PAGE: starts PROGRAM on a free port, and runs all ```sh blocks of PAGE against it, in order. If a code
# block without a language follows a ```sh block, the commands must print exactly the text of that block.
set -uo pipefail
program=$1 page=$2
work=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-page-XXXXXX")
trap 'kill "$server" 2>/dev/null; wait "$server" 2>/dev/null; rm -rf "$work"' EXIT
cd "$work"

mkfifo said
DUNLIN_DATA=:memory: "$program" 127.0.0.1:0 >said &
server=$!
read -r url <said || { echo "$program did not start" >&2; exit 1; }

awk '
    !inside && /^```/ {
        inside = 1
        if ($0 == "```sh") { file = sprintf("%02d.sh", ++n); fresh = 1 }
        else if ($0 == "```" && fresh) { file = sprintf("%02d.expected", n); fresh = 0 }
        else file = ""
        if (file) printf "" >file
        next
    }
    inside && /^```$/ { inside = 0; next }
    inside { if (file) print >file; next }
    NF { fresh = 0 }
' "$page"

failed=0
for block in *.sh; do
    expected=${block%.sh}.expected
    sed -i "s|http://127.0.0.1:8080|$url|g" "$block"
    bash "$block" >printed 2>errors
    status=$?
    if [ -f "$expected" ]; then
        diff -u "$expected" printed >difference && continue
    else
        [ $status = 0 ] && [ -s printed ] && continue
        : >difference
    fi
    failed=1
    { cat "$block"; echo "status $status"; cat difference printed errors; } >&2
done
echo "$(grep -Hc curl ./*.sh | awk -F: '{ n += $2 } END { print n }') commands"
exit $failed
