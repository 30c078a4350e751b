# The cache that all clones of a machine share; sourced. It has object files (cached.sh), builds of old releases, and
# marks of checks that have passed. The name of each entry is a hash of its inputs.
#
# `cache` is its folder. It is empty if DUNLIN_CACHE is `off`, or if the folder cannot be written.
cache=${DUNLIN_CACHE:-${XDG_CACHE_HOME:-${HOME:-/dev/null}/.cache}/dunlin}
if [[ $cache != off && $cache != /* ]]; then
    echo "DUNLIN_CACHE is '$cache'. Set it to an absolute path, or to 'off'." >&2
    exit 1
fi
if [ "$cache" = off ] || ! mkdir -p "$cache" 2>/dev/null || [ ! -w "$cache" ]; then cache=; fi

hashed() { sha256sum | cut -c 1-32; }

# keep_newest FOLDER COUNT: deletes the other entries.
keep_newest() (
    cd "$1" && ls -t | grep -xE '[0-9a-f]{32}(\.part)?' | tail -n "+$(($2 + 1))" | xargs -r rm -rf
)

# unless_passed INPUTS COMMAND...: runs COMMAND, unless it has passed before while the function INPUTS printed the same.
unless_passed() {
    local key
    if [ -z "$cache" ] || ! key=$("$1" | hashed); then
        "${@:2}"
        return
    fi
    if [ ! -e "$cache/passed/$key" ]; then
        "${@:2}" || return
        [ "$("$1" | hashed)" = "$key" ] || return 0 # a file was edited meanwhile
    fi
    { mkdir -p "$cache/passed" && touch "$cache/passed/$key" && keep_newest "$cache/passed" 2000; } 2>/dev/null || true
}
