#!/usr/bin/env bash
# Builds the node of an earlier release from the history of this repository, once: build.sh COMMIT PROGRAM.cpp FOLDER
# FOLDER/node is the program, and from 0.3 on FOLDER/dunlin is the tool.
# Exit status 77: the history does not have the commit, as in a shallow clone.
set -euo pipefail
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
commit=$1 program=$2 folder=$3

mkdir -p "$folder"
if command -v flock >/dev/null; then # tests that run at the same time wait for one build
    exec 9>"$folder/lock"
    flock 9
fi
[ ! -x "$folder/node" ] || exit 0
git -C "$top" cat-file -e "$commit^{commit}" || exit 77
if command -v flock >/dev/null; then # one release after another, so that only DUNLIN_JOBS compilers run
    exec 8>"$folder/../lock"
    flock 8
fi

rm -rf "$folder/source" "$folder/build"
mkdir "$folder/source"
git -C "$top" archive "$commit" CMakeLists.txt cmake cli crdt net lib | tar -x -C "$folder/source"
launcher=${DUNLIN_LAUNCHER:-$(command -v ccache || true)}
# Quick to compile: large units, nothing optimised, and only what the program needs.
cmake -G Ninja -S "$top/tests/released" -B "$folder/build" ${launcher:+-DCMAKE_CXX_COMPILER_LAUNCHER="$launcher"} \
    -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-O0 -DDUNLIN_UNITY=ON -DSOURCE="$folder/source" -DPROGRAM="$program"
cmake --build "$folder/build" -j "${DUNLIN_JOBS:-2}" --target node
mv "$folder/build/node" "$folder/node"
rm -r "$folder/source" "$folder/build"
