# The set-up and the functions of the scripts in the folders of releases. Each runs as: SCRIPT DUNLIN NODE FOLDER
set -euo pipefail
shopt -s extglob
dunlin=$1 node=$2 here=$(cd "$(dirname "${BASH_SOURCE[1]}")" && pwd)
top=$3
cd "$top"
trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
declare -A questions answers address

# Each takes TEXT COMMAND...: the command must succeed, and its output must contain the text. `soon` repeats it until then.
says() { said=$("${@:2}" 2>&1) && [[ $said = *"$1"* ]]; }
expect() { says "$@" || { echo "${*:2}: it has failed, or no '$1' in: $said" >&2 && exit 1; }; }
soon() {
    for ((end = SECONDS + 90; SECONDS < end; )); do
        if says "$@"; then return 0; fi
        sleep 0.1
    done
    expect "$@"
}

start() { # FILE...: the others join the first, which the commands then ask
    local file to from
    export DUNLIN_ADDRESS=
    for file; do
        rm -f "$file.in" "$file.out"
        mkfifo "$file.in" "$file.out"
        DUNLIN_DATA=$file DUNLIN_NAME=$file DUNLIN_LISTEN=127.0.0.1:0 DUNLIN_JOIN=$DUNLIN_ADDRESS "$node" services <"$file.in" >"$file.out" &
        exec {to}>"$file.in" {from}<"$file.out"
        questions[$file]=$to answers[$file]=$from
        read -r _ "address[$file]" <&"$from"
        DUNLIN_ADDRESS=${address[$1]}
    done
}
ask() { # FILE WORDS...: prints the answer in brackets
    local line
    echo "${*:2}" >&"${questions[$1]}"
    read -r line <&"${answers[$1]}"
    echo "[$line]"
}
stop() {
    for to in "${questions[@]}"; do echo quit >&"$to"; done
    wait
    questions=()
}

unpack() { # SAMPLE: into a new folder, which becomes the current one
    cd "$(mktemp -d "$top/XXXXXX")"
    tar -xJf "$here/$1.tar.xz" --no-same-owner
}
fields() { # prints an export with a line for each field, because their order is not defined
    awk -F '"value":' '{ n = split($2, part, /[{},]/); for (k = 1; k <= n; k++) if (part[k] != "") print $1 part[k] }' | sort
}
exports() { # EXPECTED SOURCE [OPTION...]: the source has exactly the objects of the export EXPECTED
    diff <(fields <"$1") <("$dunlin" export "$2" - "${@:3}" | fields)
}
goes_on() { # FILE GUEST CREDIT: the restored nodes of 0.5/node.cpp commit a payment of that guest, in two runs
    local left
    for left in $(($3 - 10)) $(($3 - 20)); do
        start "$1"*([.0-9])
        soon "[$left]" ask "$1" pay "$2" bar 10 "down-to-$left"
        stop
    done
}
