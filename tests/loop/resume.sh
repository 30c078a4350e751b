# Lets a long series of tests go on where it was interrupted; sourced after tests/count.sh, in the top folder.

# Prints a hash of all files that git does not ignore, committed or not, and of the settings that change what tests do.
state_of_tree() {
    local files settings
    settings=$(env | grep -E '^(CI=|DUNLIN_|GTEST_)' | grep -vE '^DUNLIN_(JOBS|CACHE)' | sort) || true
    files=$(git ls-files -z --cached --others --exclude-standard 2>/dev/null | sort -zu | { xargs -0r sha256sum 2>/dev/null || true; }) &&
        { echo "$files" "$settings" && "${CXX:-c++}" --version; } | sha256sum
}

# remembered_part NAME COMMAND...: like `part`. If it has passed with the same files before, its result is only repeated.
# A part that lacked a tool runs again.
remembered_part() {
    local mark=build/passed/$1 state counts skips before=$failed lines=${#summary[@]}
    state=$(state_of_tree) || state=
    if [[ -n $state && -f $mark && $(head -n 1 "$mark") = "$state" ]]; then
        read -ra counts < <(sed -n 2p "$mark")
        add_counts 'passed before' "${*:2}" "${counts[@]}"
        name_skips < <(sed -n 's/^Skipped: //p' "$mark")
        return
    fi
    rm -f "$mark"
    part "${@:2}"
    skips=$(printf '%s\n' "${summary[@]:lines+1}")
    if [[ $failed = "$before" && ! $skips =~ $lacks_tool && -n $state && $(state_of_tree) = "$state" ]]; then
        mkdir -p build/passed
        printf '%s\n' "$state" "$last_counts" "$skips" >"$mark"
    fi
}
