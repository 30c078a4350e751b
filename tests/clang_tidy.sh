#!/usr/bin/env bash
# clang_tidy.sh [--header-filter=REGEX] INCLUDE FILES...: runs the checks of .clang-tidy on the files and on the headers that
# they include. Any finding is a failure. With REGEX, only findings in paths that match it count. INCLUDE is the include
# folder of a build, which contains dunlin/. clang reads all files as one unit (one_unit.sh).
set -euo pipefail
top=$(cd "$(dirname "$0")/.." && pwd)
# Fields throw on purpose when they are moved out of an object, so a run over all headers leaves that check out.
filter=("--header-filter=.*" --checks=-performance-noexcept-move-constructor)
if [[ $1 = --header-filter=* ]]; then filter=("$1") && shift; fi
include=$1
shift
command -v clang-tidy-19 >/dev/null || { echo "Please install clang-tidy-19."; exit 1; }
folder=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-clang-tidy-XXXXXX")
trap 'rm -rf "$folder"' EXIT
. "$top/tests/loop/cache.sh"
# All paths are relative to the clone, so that clones share their results.
include=$(realpath --relative-base="$top" "$include")
mapfile -t files < <(realpath --relative-base="$top" "$@")
cd "$top"
flags=(-std=c++20 -Wall -iquote . -I"$include")
bash tests/one_unit.sh "${files[@]}" >"$folder/all.cpp"

inputs() {
    echo "${filter[@]}" && cat .clang-tidy tests/clang_tidy.sh && stat -L -c '%s %Y' "$(command -v clang-tidy-19)" &&
        clang++-19 "${flags[@]}" -E -P -frewrite-includes -x c++ - <"$folder/all.cpp" 2>/dev/null # all text, with its comments
}

finds_nothing() {
    clang-tidy-19 --quiet "${filter[@]}" --config-file=.clang-tidy "$folder/all.cpp" -- "${flags[@]}" 2>&1 |
        sed -E '/ generated\.$|^Error while processing/d'
}

unless_passed inputs finds_nothing
