#!/usr/bin/env bash
# Compiles each mistake of the *.txt files in this folder by itself, and judges what the compiler says.
#   [ONLY=PATTERN] check.sh COMPILER [OPTION...]       ONLY selects mistakes by name, and prints their output
#
# A file begins with code that all its mistakes share. Each mistake follows as
#   // mistake: its name
#   // says: text that the first ten lines must have; one or more of these. Where compilers differ: this || that
#   its code
# The whole output must have fewer than 100 lines. All code comes after #include <dunlin/dunlin.hpp>.
set -u
export LC_ALL=C
work=$(mktemp -d) || exit
trap 'rm -rf "$work"' EXIT
compile=("$@" -std=c++20)

# Both compilers take the precompiled header from beside the header that -include names.
echo '#include <dunlin/dunlin.hpp>' >"$work/all.hpp"
"${compile[@]}" -x c++-header "$work/all.hpp" -o "$work/all.hpp.gch" || exit
check() { "${compile[@]}" -fsyntax-only -include "$work/all.hpp" "$1" 2>&1; }

count=0 failed=0
for file in "$(dirname "$0")"/*.txt; do
    rm -f "$work"/*.cpp
    awk -v to="$work" '
        /^\/\/ mistake: / { close(out); out = sprintf("%s/%03d.cpp", to, ++n); printf "%s", shared >out }
        n { print >out; next }
        { shared = shared $0 "\n"; print >(to "/shared.cpp") }' "$file"
    if [ -e "$work/shared.cpp" ]; then check "$work/shared.cpp" || exit; fi
    for one in "$work"/[0-9]*.cpp; do
        name=$(sed -n 's|^// mistake: ||p' "$one")
        [[ $name =~ ${ONLY:-.} ]] || continue
        problems=
        said=$(check "$one") && problems+="; it compiles"
        grep -q '^// says: ' "$one" || problems+="; it has no line 'says:'"
        while IFS= read -r text; do
            head -n 10 <<<"$said" | grep -qF -- "${text// || /$'\n'}" || problems+="; the first ten lines lack '$text'"
        done < <(sed -n 's|^// says: ||p' "$one")
        [ "$(wc -l <<<"$said")" -lt 100 ] || problems+="; the output has 100 lines or more"
        count=$((count + 1))
        [ -z "$problems" ] || failed=$((failed + 1))
        [ -z "$problems${ONLY:-}" ] || printf '==== %s%s\n%s\n' "$name" "$problems" "$said"
    done
done
echo "$count mistakes, $failed with a bad message"
[ "$count" -gt 0 ] && [ "$failed" -eq 0 ]
