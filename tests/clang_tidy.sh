#!/usr/bin/env bash
# clang_tidy.sh INCLUDE FILES...: runs the checks of .clang-tidy on the files and on the headers that they include.
# Any finding is a failure. INCLUDE is the include folder of a build, which contains dunlin/.
#
# clang spends most of its time in third-party headers. So this script generates one source that includes all the files,
# and clang reads these headers only once. The source has three parts:
#
#   headers   first, the headers that the files include
#   inside    then the files, each in a namespace of its own, because two files may use one name for two things
#   outside   last, the files that already open a namespace. A header may use the same namespace, so these files are
#             not wrapped. Each may have its own main(), but all other names must differ between these files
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
    # The headers of the sanitizers are needed only under ASan, and clang may be installed without them.
    sed -n "/^#include <sanitizer/d; /^#include/{s|\"|&${file%/*}/|;p}" "$file" >>"$folder/headers"
    if grep -qE '^(namespace [a-z0-9_:]+ \{|template <>)' "$file"; then
        printf '#define main(...) main_%s(__VA_ARGS__)\n#include "%s"\n#undef main\n' $number "$file" >>"$folder/outside"
    else
        printf 'namespace file_%s {\n#include "%s"\n}\n' $number "$file" >>"$folder/inside"
    fi
done
cat "$folder"/{headers,inside,outside} >"$folder/all.cpp"

clang-tidy-19 --quiet --config-file="$top/.clang-tidy" "$folder/all.cpp" -- -std=c++20 -Wall -I"$include" \
    -I"$include/../compat" 2>&1 | # compat/ has the headers under their old paths
    sed -E '/ generated\.$|^Error while processing/d'
