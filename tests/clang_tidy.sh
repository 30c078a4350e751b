#!/usr/bin/env bash
# clang_tidy.sh [--header-filter=REGEX] INCLUDE FILES...: runs the checks of .clang-tidy on the files and on the headers that
# they include. Any finding is a failure. With REGEX, only findings in paths that match it count. INCLUDE is the include
# folder of a build, which contains dunlin/. clang reads all files as one unit (one_unit.sh).
set -euo pipefail
top=$(cd "$(dirname "$0")/.." && pwd)
filter=--header-filter=.*
if [[ $1 = --header-filter=* ]]; then filter=$1 && shift; fi
include=$1
shift
command -v clang-tidy-19 >/dev/null || { echo "Please install clang-tidy-19."; exit 1; }
folder=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-clang-tidy-XXXXXX")
trap 'rm -rf "$folder"' EXIT
bash "$top/tests/one_unit.sh" "$@" >"$folder/all.cpp"

clang-tidy-19 --quiet "$filter" --config-file="$top/.clang-tidy" "$folder/all.cpp" -- -std=c++20 -Wall -I"$include" \
    -I"$include/../compat" 2>&1 | # compat/ has the headers under their old paths
    sed -E '/ generated\.$|^Error while processing/d'
