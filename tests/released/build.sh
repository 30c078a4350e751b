#!/usr/bin/env bash
# Builds the node of an earlier release from the history of this repository: build.sh COMMIT PROGRAM.cpp FOLDER
# FOLDER/node is the program, and from 0.3 on FOLDER/dunlin is the tool. From 0.4 on, FOLDER/python has the package
# for the environment build/python, if that exists. With the cache, a machine builds them only once.
# Exit status 77: the history does not have the commit, as in a shallow clone.
set -euo pipefail
commit=$1 program=$(realpath "$2") folder=$(realpath -m "$3")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. tests/loop/cache.sh
compiler=$(command -v clang++-19 || echo "${CXX:-c++}") # without optimisation, clang is faster than g++
python=
if [[ -d ${program%/*}/folder-3 && -f build/python/installed ]]; then python=$PWD/build/python/bin/python; fi

lock() { # DESCRIPTOR
    if command -v flock >/dev/null; then flock "$1"; fi
}

inputs() {
    if [ -n "$python" ]; then "$python" -VV && grep ^nanobind build/python/installed; fi
    git rev-parse "$commit" && cat tests/released/{build.sh,CMakeLists.txt} && echo "${CXXFLAGS:-}" "${LDFLAGS:-}" &&
        (cd "${program%/*}" && "$compiler" -nostdinc -MG -MM "${program##*/}" | grep -oE ' (\.\./[^/]+/)*[a-z_]+\.[ch]pp' | xargs cat) &&
        printf '#include <%s>\n' version boost/version.hpp sodium/version.h sqlite3.h zstd.h CLI/Version.hpp |
        "$compiler" -x c++ -E -dM - | sort # the versions of the compiler and the libraries
}

# Quick to compile: large units, nothing optimised, and only what the program needs.
build_into() { # FOLDER
    rm -rf "$1" && mkdir -p "$1/source"
    git archive "$commit" CMakeLists.txt cmake cli crdt net lib ${python:+python js} | tar -x -C "$1/source"
    cmake -G Ninja -S tests/released -B "$1/build" -DCMAKE_CXX_COMPILER="$compiler" -DCMAKE_BUILD_TYPE=Debug \
        -DCMAKE_CXX_FLAGS_DEBUG=-O0 -DDUNLIN_UNITY=ON -DSOURCE="$1/source" -DPROGRAM="$program" -DPython_EXECUTABLE="$python"
    cmake --build "$1/build" -j "${DUNLIN_JOBS:-2}" --target node
    mv "$1/build/node" "$1/node"
    rm -r "$1/source" "$1/build"
}

git cat-file -e "$commit^{commit}" || exit 77
key=$(inputs | hashed)
builds=${cache:-${folder%/*}}/releases
mkdir -p "$folder" "$builds"
exec 9>"$folder/lock" && lock 9 # tests that run at the same time wait for one build
if [[ -x $folder/node && $(cat "$folder/key" 2>/dev/null) = "$key" ]]; then exit 0; fi

exec 8>"$builds/lock" && lock 8 # one release after another, so that only DUNLIN_JOBS compilers run
if [ ! -x "$builds/$key/node" ]; then
    build_into "$builds/$key.part"
    rm -rf "${builds:?}/$key" && mv "$builds/$key.part" "$builds/$key"
fi
rm -rf "${folder:?}"/{key,node,dunlin,python}
cp -r "$builds/$key"/* "$folder"
echo "$key" >"$folder/key"
touch "$builds/$key" && keep_newest "$builds" 12
