#!/usr/bin/env bash
# Links dunlin as its users do, in projects outside of the source tree.
#
#   link.sh installed         static libraries in a prefix, a .tar.gz and a .deb; shared ones in a prefix and a .tar.gz
#   link.sh subproject        add_subdirectory: what it brings into a project and what it leaves as it was (`readme` builds one)
#   link.sh readme            the README, step by step: FetchContent of a git URL, hello, and a cluster of two nodes
#
# CXX, CMAKE_GENERATOR and CMAKE_CXX_COMPILER_LAUNCHER are CMake's own variables.
set -euo pipefail
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
jobs=${DUNLIN_JOBS:-2}
work=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-link-XXXXXX")
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"

say() { printf '\n== %s\n' "$*"; }
die() { printf '%s\n' "$*" >&2; exit 1; }

# consumer NAME CMAKE-ARGUMENTS...: tests/consumers/NAME, copied, built and run.
consumer() {
    local name=$1
    shift
    rm -rf consumer
    mkdir consumer
    cp -r "$top/tests/consumers/$name" "$top"/tests/consumers/{hello,gateway}.cpp consumer
    cmake -S "consumer/$name" -B consumer/build "$@"
    cmake --build consumer/build -j "$jobs"
    expect 'hello 1' consumer/build/hello
    expect listens consumer/build/gateway
}

expect() { # TEXT COMMAND...
    local printed
    printed=$("${@:2}")
    [ "$printed" = "$1" ] || die "$2 printed '$printed', not '$1'"
}

# with_cmake PREFIX: find_package, with a user's own settings: hidden symbols, and warnings that dunlin's headers are spared.
with_cmake() {
    say "find_package in $1"
    "$1/bin/dunlin" help >/dev/null
    consumer find_package -DCMAKE_PREFIX_PATH="$work/$1" -DCMAKE_CXX_VISIBILITY_PRESET=hidden -DCMAKE_VISIBILITY_INLINES_HIDDEN=ON \
        -DCMAKE_CXX_FLAGS='-Wall -Wextra -Wold-style-cast -Werror'
}

with_pkg_config() { # PREFIX
    say "pkg-config in $1"
    export PKG_CONFIG_PATH=$work/$1/lib/pkgconfig LD_LIBRARY_PATH=$work/$1/lib
    local program
    for program in hello gateway; do
        ${CMAKE_CXX_COMPILER_LAUNCHER:-} "${CXX:-g++}" -std=c++20 -c "$top/tests/consumers/$program.cpp" $(pkg-config --cflags dunlin)
    done
    "${CXX:-g++}" hello.o -o hello $(pkg-config --libs dunlin)
    "${CXX:-g++}" gateway.o -o gateway -ldunlin_gateway $(pkg-config --libs dunlin)
    expect 'hello 1' ./hello
    expect listens ./gateway
    unset PKG_CONFIG_PATH LD_LIBRARY_PATH
}

# Every way that leads to the files has to find them by itself: find_package, and pkg-config with a plain compiler.
installed() { # BUILD_SHARED_LIBS
    say "install and pack, with BUILD_SHARED_LIBS=$1"
    rm -rf prefix packages tar
    if [ -d hidden ]; then mv hidden build; fi
    # Not optimised: nothing is inlined, so every function that a header calls must be found in a library.
    # Both kinds of libraries get the same flags, so the sources are compiled only once.
    cmake -S "$top" -B build -DDUNLIN_TESTS=OFF -DBUILD_SHARED_LIBS="$1" -DCMAKE_BUILD_TYPE=Debug \
        -DCMAKE_CXX_FLAGS_DEBUG=-O0 -DCMAKE_POSITION_INDEPENDENT_CODE=ON -DCMAKE_CXX_VISIBILITY_PRESET=default
    cmake --build build -j "$jobs"
    cmake --install build --prefix "$work/prefix"
    cpack --config build/CPackConfig.cmake -B "$work/packages"
    mv build hidden # nothing may be taken from there
    with_cmake prefix

    mkdir tar
    tar -xzf packages/*.tar.gz -C tar --strip-components=1
    with_pkg_config tar
}

debian_package() {
    dependencies
    dpkg-deb -x packages/*.deb deb
    with_cmake deb/usr
}

# What the package depends on is installed here, so Debian has packages of these names.
dependencies() {
    local depends package
    depends=$(dpkg-deb -f packages/*.deb Depends)
    say "Depends: $depends"
    for package in $(sed 's/([^)]*)//g; s/,/ /g' <<<"$depends"); do
        [ "$(dpkg-query -W -f='${db:Status-Status}' "$package")" = installed ] || die "$package is not installed"
    done
    [ -n "$depends" ] || die 'the package depends on nothing'
}

# The block of the README that follows the line <!-- MARK -->.
block() {
    awk -v mark="<!-- $1 -->" '$0 == mark { on = 1; next } on && /^```/ { if (++fence == 2) exit; next } fence == 1' "$top/README.md" |
        grep . || die "README.md has no block '$1'"
}

wait_for() { # TEXT FILE
    local tries
    for ((tries = 0; tries < 600; tries++)); do
        if grep -qF "$1" "$2"; then return 0; fi
        sleep 0.1
    done
    cat "$2"
    die "nobody said '$1'"
}

readme() {
    say 'a git repository of what is in the source tree'
    git init -q -b main dunlin
    (cd "$top" && git ls-files -z --cached --others --exclude-standard | xargs -0 ls -d 2>/dev/null | tar -c -T -) | tar -x -C dunlin
    git -C dunlin add -A
    git -C dunlin -c user.name=test -c user.email=test -c commit.gpgsign=false commit -q -m 'The source tree'

    say hello
    mkdir app
    cd app
    block 'run: hello' >app.cpp
    block 'file: CMakeLists.txt' | sed "s|https://[^ )]*|$work/dunlin|" >CMakeLists.txt
    block 'shell: build' >build.sh
    expect "$(block 'output: hello')" bash -ec '. ./build.sh >log 2>&1 || { cat log >&2; exit 1; }; tail -n 1 log'
    expect 'hello, visit 2' env DUNLIN_DATA=hello.db build/app

    say 'a cluster'
    block 'fragment: stopped' >app.cpp
    . <(block 'shell: tools')
    . <(block 'shell: start' | free_ports) >said 2>&1
    wait_for "$first knows of 2 visits" said
    wait_for "$second knows of 2 visits" said
    . <(block 'shell: ask') >answers # not in a pipe: it ends the jobs of this shell
    wait
    cat answers
    grep -q '{"visits":2}' answers
}

# The page's ports may be taken: two nodes say which were free.
free_ports() {
    local port ports=()
    for name in first second; do
        DUNLIN_LISTEN=127.0.0.1:0 build/app >"$name" &
        wait_for 'knows of 1 visits' "$name"
        ports+=("$(sed -n 's/ knows.*//p; q' "$name")")
    done
    kill $(jobs -p)
    wait
    sed "s/^first=.*/first=${ports[0]} second=${ports[1]}/"
}

case ${1:-} in
installed)
    installed OFF
    debian_package
    installed ON
    ;;
subproject) cmake -S "$top/tests/consumers/add_subdirectory" -B build -DDUNLIN_SOURCE_DIR="$top" ;;
readme) readme ;;
*) die "link.sh installed, subproject or readme" ;;
esac
say ok
