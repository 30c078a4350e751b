# What link.sh and packages.sh share. They work in a temporary folder.
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
jobs=${DUNLIN_JOBS:-2}
work=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-link-XXXXXX")
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"

say() { printf '\n== %s\n' "$*"; }
die() { printf '%s\n' "$*" >&2; exit 1; }

expect() { # TEXT COMMAND...
    local printed
    printed=$("${@:2}")
    [ "$printed" = "$1" ] || die "$2 printed '$printed', not '$1'"
}

# block MARK [PAGE]: the block of that page, or of the C++ tutorial, that follows the line <!-- MARK -->.
block() {
    local page=${2:-docs/tutorials/cpp.md}
    awk -v mark="<!-- $1 -->" '$0 == mark { on = 1; next } on && /^```/ { if (++fence == 2) exit; next } fence == 1' "$top/$page" |
        grep . || die "$page has no block '$1'"
}

wait_for() { # TEXT FILE
    local tries
    for ((tries = 0; tries < 600; tries++)); do
        if grep -qF "$1" "$2"; then return 0; fi
        sleep 0.1
    done
    cat "$2"
    die "nobody said '$1'"
}

repository() {
    say 'a git repository of what is in the source tree'
    git init -q -b main dunlin
    (cd "$top" && git ls-files -z --cached --others --exclude-standard | xargs -0 ls -d 2>/dev/null | tar -c -T -) | tar -x -C dunlin
    git -C dunlin add -A
    git -C dunlin -c user.name=test -c user.email=test -c commit.gpgsign=false commit -q -m 'The source tree'
}

# Tries the `dunlin` on the PATH. Afterwards the file server.maps shows which libraries its server had loaded.
tool_works() {
    say "$(command -v dunlin)"
    local command server address
    dunlin help >overview
    for command in $(sed -nE 's/^dunlin ([a-z]+).*/\1/p' overview | grep -vx help | sort -u); do
        dunlin help "$command" >help
        grep -q -e --json help || die "the help of '$command' lacks its options"
    done
    address=127.0.0.1:$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
    dunlin key new tool.key
    echo '{"page": {"visits": "counter"}}' >types.json
    DUNLIN_DATA=tool.db DUNLIN_LISTEN=$address dunlin serve --key-file tool.key --types types.json --http 127.0.0.1:0 >served &
    server=$!
    wait_for /inspector served
    dunlin set --key-file tool.key "$address" page home visits add 3
    expect '{"visits":3}' dunlin get --key-file tool.key "$address" page home
    dunlin backup --key-file tool.key "$address" tool.backup
    cat "/proc/$server/maps" >server.maps
    kill "$server"
    wait "$server" || die 'the server did not stop cleanly'
}
