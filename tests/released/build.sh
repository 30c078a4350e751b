#!/usr/bin/env bash
# Builds the last release from the history of this repository, for tests/python/test_upgrades.py: build.sh PYTHON
# It prints a folder with the tool `dunlin`, and with the package for that Python in python/. With the cache, a machine builds them only once.
# Exit status 77: the history does not have the release, as in a shallow clone.
set -euo pipefail
commit=452a84e6 # 0.6
python=$1
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. tests/loop/cache.sh
compiler=$(command -v clang++-19 || echo "${CXX:-c++}") # without optimisation, clang is faster than g++

inputs() {
    "$python" -VV && "$python" -m nanobind --version && cat tests/released/{build.sh,CMakeLists.txt} && echo "${CXXFLAGS:-}" "${LDFLAGS:-}" &&
        printf '#include <%s>\n' version boost/version.hpp sodium/version.h sqlite3.h zstd.h CLI/Version.hpp |
        "$compiler" -x c++ -E -dM - | sort # the versions of the compiler and the libraries
}

# Quick to compile: large units, nothing optimised, and only what the tests need.
build_into() { # FOLDER
    rm -rf "$1" && mkdir -p "$1/source"
    git archive $commit CMakeLists.txt cmake cli crdt net lib python js | tar -x -C "$1/source"
    cmake -G Ninja -S tests/released -B "$1/build" -DCMAKE_CXX_COMPILER="$compiler" -DCMAKE_BUILD_TYPE=Debug \
        -DCMAKE_CXX_FLAGS_DEBUG=-O0 -DDUNLIN_UNITY=ON -DSOURCE="$1/source" -DPython_EXECUTABLE="$python"
    cmake --build "$1/build" -j "${DUNLIN_JOBS:-2}" --target dunlin _native
    rm -r "$1/source" "$1/build"
}

git cat-file -e "$commit^{commit}" || exit 77
builds=${cache:-$PWD/build}/releases
folder=$builds/$(inputs | hashed)
mkdir -p "$builds"
exec 9>"$builds/lock"
if command -v flock >/dev/null; then flock 9; fi # tests that run at the same time wait for one build
if [ ! -d "$folder" ]; then
    build_into "$folder.part" >&2
    mv "$folder.part" "$folder"
fi
touch "$folder" && keep_newest "$builds" 12
echo "$folder"
