#!/usr/bin/env bash
# one_unit.sh FILES...: prints a source that includes all the files. It has their paths as they are given, so the compiler
# needs -iquote with the present folder.
#
# A compiler spends most of its time on headers and their templates. With this source it does so only once. It has three parts:
#
#   headers   first, the headers that the files include
#   inside    then the files, each in a namespace of its own, because two files may use one name for two things
#   outside   last, the files that already open a namespace. A header may use the same namespace, so these files are
#             not wrapped. Each may have its own main(), but all other names must differ between these files
set -euo pipefail

# A file that says `using namespace` of its own namespace would show its names to all later files, so it is wrapped too.
stays_outside() { # FILE
    local own
    own=$(sed -nE 's/^namespace ([a-z0-9_:]+) \{.*/\1/p' "$1" | head -n 1)
    if grep -q '^template <>' "$1"; then return 0; fi
    [ -n "$own" ] || return 1
    ! grep -qx "using namespace $own;" "$1" || grep -qs "^namespace $own {" "${1%/*}"/*.hpp || [[ $own = dunlin* ]]
}

headers= inside= outside= number=0
for file; do
    number=$((number + 1))
    # The headers of the sanitizers are needed only under ASan, and clang may be installed without them. Linux lacks those of macOS.
    headers+=$(sed -n "/^#ifdef __APPLE__/,/^#endif/d; /^#include <sanitizer/d; /^#include/{s|\"|&${file%/*}/|;p;}" "$file")$'\n'
    if ! stays_outside "$file"; then
        inside+="namespace file_$number {"$'\n'"#include \"$file\""$'\n}\n'
    elif grep -q '^int main(' "$file"; then
        outside+="#define main(...) main_$number(__VA_ARGS__)"$'\n'"#include \"$file\""$'\n#undef main\n'
    else
        outside+="#include \"$file\""$'\n'
    fi
done
printf '%s' "$headers" "$inside" "$outside"
