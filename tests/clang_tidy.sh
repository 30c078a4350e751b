#!/usr/bin/env bash
# clang_tidy.sh INCLUDE FILES...: the checks in .clang-tidy find nothing in the files, nor in the headers that they include.
# INCLUDE is the folder of a build that has dunlin/ in it.
#
# Most of the time goes into the headers of others. So one source includes all the files, and clang reads these headers once:
#
#   headers   first, what the files include
#   inside    then the files, each in a namespace of its own, because two files may use one name for two things
#   outside   last, the files that have a namespace already. It may be that of a header, so they must stay outside. Two of
#             them can have a main() each, but must not use another name for two things
set -euo pipefail
top=$(cd "$(dirname "$0")/.." && pwd)
include=$1
shift
command -v clang-tidy-19 >/dev/null || { echo "Please install clang-tidy-19."; exit 1; }
folder=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-clang-tidy-XXXXXX")
trap 'rm -rf "$folder"' EXIT
touch "$folder"/{headers,inside,outside}

number=0
for file; do
    file=$(realpath -e "$file")
    number=$((number + 1))
    sed -n "/^#include/{s|\"|&${file%/*}/|;p}" "$file" >>"$folder/headers"
    if grep -qE '^(namespace [a-z0-9_:]+ \{|template <>)' "$file"; then
        printf '#define main(...) main_%s(__VA_ARGS__)\n#include "%s"\n#undef main\n' $number "$file" >>"$folder/outside"
    else
        printf 'namespace file_%s {\n#include "%s"\n}\n' $number "$file" >>"$folder/inside"
    fi
done
cat "$folder"/{headers,inside,outside} >"$folder/all.cpp"

clang-tidy-19 --quiet --config-file="$top/.clang-tidy" "$folder/all.cpp" -- -std=c++20 -Wall -I"$include" \
    -I"$include/../compat" 2>&1 | # headers at their old places
    sed -E '/ generated\.$|^Error while processing/d'
