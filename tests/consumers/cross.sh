#!/usr/bin/env bash
# cross.sh TARGET: compiles and links the libraries, the tool and the Python module for another system, with zig. It runs nothing.
#
#   aarch64-macos       links the libraries that conda-forge has for macOS, so it needs micromamba
#   x86_64-linux-musl   links Debian's libraries, which stand in for those of a system with musl
#
# Both use Debian's headers of Python and Boost. The tools and the objects stay in build/cross.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
target=$1 tools=$top/build/cross/tools root=$top/build/cross/$1
triple=${target/macos/macos.14.0}

install_tools() {
    [ -d "$tools" ] || /usr/bin/python3 -m venv "$tools"
    "$tools/bin/pip" install -q --disable-pip-version-check ziglang==0.17.1 "$(grep '^nanobind==' "$top/tests/python/requirements.txt")"
    local zig=("$tools"/lib/*/site-packages/ziglang/zig) command
    mkdir -p "$root/bin"
    # In zig, Apple's math.h includes only a part of float.h, and the include guard of libc++ then hides the rest.
    # Its linker makes no bundles, and does not read the file in which nanobind lists the symbols of Python.
    for command in "c++ -target $triple -include float.h" ar ranlib; do
        cat >"$root/bin/${command%% *}" <<SCRIPT
#!/bin/bash
set -- "\${@/#-bundle/-shared}"
ZIG_GLOBAL_CACHE_DIR='$root/cache' exec '$zig' $command "\${@/#-Wl,@*.sym/-Wl,-undefined,dynamic_lookup}"
SCRIPT
    done
    chmod +x "$root"/bin/*
}

# One function of Debian's Abseil takes a string of libstdc++, and zig has libc++.
stand_in_for_abseil() { # HOST
    ln -s /usr/include/absl "$root/usr/include"
    "$root/bin/c++" -std=c++20 -g0 -fno-sanitize=undefined -fPIC -isystem "$root/usr/include" -x c++ -c - -o "$root/usr/lib/zone.o" <<'SOURCE'
#include <absl/time/time.h>
bool absl::time_internal::cctz::load_time_zone(std::string const&, time_zone*) { return false; }
SOURCE
    mkdir -p "$root/usr/lib/cmake/absl"
    cat >"$root/usr/lib/cmake/absl/abslConfig.cmake" <<CMAKE
add_library(absl::time INTERFACE IMPORTED)
target_link_libraries(absl::time INTERFACE $root/usr/lib/zone.o /usr/lib/$1/libabsl_time.so /usr/lib/$1/libabsl_time_zone.so)
CMAKE
}

# Only the headers of the dependencies are linked into the prefix, so that no header of glibc is found.
install_libraries() {
    local host
    host=$(g++ -dumpmachine)
    if [[ $target = *macos ]]; then
        command -v micromamba >/dev/null || { echo 'skipped the build for macOS: install micromamba' && exit 77; }
        CONDA_OVERRIDE_OSX=14.0 micromamba create -y -q -p "$root/usr" --platform osx-arm64 --override-channels -c conda-forge \
            libsodium libsqlite zstd libabseil openssl
        # It describes a library of macOS for which zig has only the header.
        printf '%s\n' '--- !tapi-tbd' 'tbd-version: 4' 'targets: [ arm64-macos ]' "install-name: '/usr/lib/libiconv.2.dylib'" 'exports:' \
            '  - targets: [ arm64-macos ]' '    symbols: [ _iconv, _iconv_close, _iconv_open ]' '...' >"$root/usr/lib/libiconv.tbd"
    else
        mkdir -p "$root"/usr/{lib,include/openssl}
        ln -s /usr/include/{sodium*,sqlite3.h,zstd*.h,zdict.h} "$root/usr/include"
        ln -s /usr/include/{,"$host"/}openssl/* "$root/usr/include/openssl"
        ln -s /usr/lib/"$host"/lib{sodium,sqlite3,zstd,ssl,crypto}.so "$root/usr/lib"
        stand_in_for_abseil "$host"
    fi
    ln -s /usr/include/{boost,CLI} "$root/usr/include"
    cp -rL /usr/include/python3.?? "$root/usr/include/python"
    cp /usr/include/"$host"/python3.??/pyconfig.h "$root/usr/include/python"
    mkdir -p "$root/usr/share/cmake"
    cp -r /usr/share/cmake/CLI11 "$root/usr/share/cmake"
    "$root/bin/c++" -std=c++20 -g0 -fno-sanitize=undefined -fPIC -isystem "$root/usr/include" -x c++ -c /usr/include/boost/json/src.hpp -o json.o
    "$root/bin/ar" rcs "$root/usr/lib/libboost_json.a" json.o
    ln -s libboost_json.a "$root/usr/lib/libboost_container.a" # CMake asks for it, but Boost.JSON needs only its headers
}

install_tools
[ -e "$root/usr/lib/libboost_json.a" ] || { rm -rf "${root:?}/usr" && install_libraries; }

system=Linux setting=-DCMAKE_EXE_LINKER_FLAGS=-Wl,--allow-shlib-undefined needs='libc.so'
if [[ $target = *macos ]]; then system=Darwin setting=-DIconv_INCLUDE_DIR=$root/usr/include needs=/usr/lib/libSystem.B.dylib; fi
cmake -S "$top/python" -B "$root/build" -G Ninja -DCMAKE_SYSTEM_NAME=$system -DCMAKE_BUILD_TYPE=Debug \
    -DCMAKE_CXX_COMPILER="$root/bin/c++" -DCMAKE_AR="$root/bin/ar" -DCMAKE_RANLIB="$root/bin/ranlib" -DCMAKE_INSTALL_NAME_TOOL=true \
    -DCMAKE_CXX_FLAGS_DEBUG='-g0 -fno-sanitize=undefined' "$setting" \
    -DBoost_NO_WARN_NEW_VERSIONS=ON -DCMAKE_FIND_ROOT_PATH="$root" -DCMAKE_FIND_ROOT_PATH_MODE_{LIBRARY,INCLUDE,PACKAGE}=ONLY \
    -DPython_EXECUTABLE="$tools/bin/python" -DPython_INCLUDE_DIR="$root/usr/include/python" \
    -Dnanobind_DIR="$("$tools/bin/python" -m nanobind --cmake_dir)"
cmake --build "$root/build" -j "$jobs" --target _native dunlin dunlin_gateway dunlin_simulator -- -k 0
for made in "$root"/build/{_native*.so,dunlin/dunlin}; do
    grep -qaF "$needs" "$made" && ! grep -qa GLIBC_ "$made" || die "$made is not linked for $target"
done
