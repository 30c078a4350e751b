#!/usr/bin/env bash
# Links dunlin as its users do, in projects outside of the source tree.
#
#   link.sh installed         static libraries in a prefix, a .tar.gz and a .deb; shared ones in a prefix and a .tar.gz
#   link.sh size [PREFIX]     a static Release installation: a program stays small, and works with each linker that is installed
#   link.sh requirements      the packages that docs/guides/install.md names exist, and the Dockerfile names no others
#   link.sh headers           only the installed headers: the promised ones are there and compile, internal ones are not
#   link.sh subproject        add_subdirectory: what it brings into a project and what it leaves as it was (`readme` builds one)
#   link.sh preferred         with CMAKE_FIND_PACKAGE_PREFER_CONFIG, whatever the CMake packages of the libraries call their targets
#   link.sh readme            docs/tutorials/cpp.md, step by step: FetchContent of a git URL, hello, and a cluster of two nodes
#   link.sh readme PREFIX     the same with find_package, and the dunlin that is installed in PREFIX
#   link.sh gateway PREFIX    the example of the gateway with that dunlin, and the requests of docs/reference/gateway.md
#   link.sh tool PREFIX       the tool of that dunlin: the help of each command, and some commands against a server
#   link.sh boost PREFIX      that dunlin refuses a program with another version of Boost
#
# CXX, CMAKE_GENERATOR and CMAKE_CXX_COMPILER_LAUNCHER are CMake's own variables.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

# The public headers of 0.1, 0.2 and 0.3. This list may only grow.
promised=(dunlin lib/{sim/cluster,sim/check_type,any_objects,drop_options,dynamic,metrics,gateway/gateway} net/{error,key,system} crdt/counter)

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

# The program gets the real headers of Boost, but with the next version number.
refuses_another_boost() { # PREFIX
    say "another Boost for $1"
    local flags version header
    flags=$(PKG_CONFIG_PATH=$1/lib/pkgconfig pkg-config --cflags dunlin)
    version=$("${CXX:-g++}" -E -P -include boost/version.hpp -x c++ - <<<BOOST_VERSION | tail -n 1)
    mkdir -p other/boost
    printf '#pragma once\n#define BOOST_VERSION %s\n#define BOOST_LIB_VERSION "other"\n' $((version + 100)) >other/boost/version.hpp
    for header in "${promised[@]}"; do
        if "${CXX:-g++}" -std=c++20 -fsyntax-only -Wfatal-errors -Iother $flags -x c++ - <<<"#include <dunlin/$header.hpp>" 2>said; then
            die "$header.hpp compiles with another Boost"
        fi
        grep -oF "built with Boost 1_$((version / 100 % 1000)), but this program includes Boost other" said || die "$(cat said)"
    done
}

headers() {
    say 'the installed headers'
    cmake -S "$top" -B build -DDUNLIN_TESTS=OFF
    cmake --install build --prefix "$work/prefix" --component dunlin_headers
    local compile=("${CXX:-g++}" -std=c++20 -Iprefix/include) include=prefix/include/dunlin header program
    for header in "${promised[@]}"; do
        [ -f "$include/$header.hpp" ] || die "$header.hpp is not installed"
    done
    for header in lib/{node,object,store/store.hpp,store.hpp} net/gossip; do
        [ ! -e "$include/$header" ] || die "$header is internal, but installed"
    done
    # The public headers need these seven.
    header=$(find "$include/lib/space" -type f ! -name watches.hpp ! -name change_log.hpp ! -name index_page.hpp ! -name comparison_pace.hpp \
        ! -name query_plan.hpp ! -name expression.hpp ! -name field_terms.hpp)
    [ -z "$header" ] || die "$header is internal, but installed"
    find "$include" -name '*.hpp' -printf '#include <dunlin/%P>\n' | sort >all.cpp
    "${compile[@]}" -fsyntax-only all.cpp
    # released_tests compiles these programs. Here it is enough that they find their headers.
    for program in "$top"/tests/released/*/*.cpp; do "${compile[@]}" -M "$program" >/dev/null; done
}

# Every way that leads to the files has to find them by itself: find_package, and pkg-config with a plain compiler.
installed() { # BUILD_SHARED_LIBS
    say "install and pack, with BUILD_SHARED_LIBS=$1"
    rm -rf prefix packages tar
    if [ -d hidden ]; then mv hidden build; fi
    # Not optimised: nothing is inlined, so every function that a header calls must be found in a library.
    # Both kinds of libraries get the same flags, so the sources are compiled only once.
    local flags="-DBUILD_SHARED_LIBS=$1 -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-O0"
    flags+=" -DCMAKE_POSITION_INDEPENDENT_CODE=ON -DCMAKE_CXX_VISIBILITY_PRESET=default"
    block 'shell: package' docs/guides/install.md |
        sed "s|-DCMAKE_BUILD_TYPE=Release|-S '$top' $flags|; s|build/package|build|; s|~/dunlin|'$work/prefix'|" >install.sh
    . ./install.sh
    cpack --config build/CPackConfig.cmake -B "$work/packages"
    mv build hidden # nothing may be taken from there
    with_cmake prefix

    mkdir tar
    tar -xzf packages/*.tar.gz -C tar --strip-components=1
    with_pkg_config tar
    refuses_another_boost "$work/tar"
}

# The limit is for g++ on x86-64. A program that uses more of dunlin than hello.cpp is larger: see docs/reference/building.md.
size() { # [PREFIX]
    local prefix=${1:-$work/prefix} compiler=${CXX:-g++} limit=11800000 linker bytes
    if [ -z "${1:-}" ]; then
        . <(block 'shell: package' docs/guides/install.md | sed "s|cmake -B|cmake -S '$top' -B|; s|-j 2|-j $jobs|; s|~/dunlin|'$prefix'|")
    fi
    export PKG_CONFIG_PATH=$prefix/lib/pkgconfig
    "$compiler" -std=c++20 -O2 -c "$top"/tests/consumers/{hello,gateway}.cpp $(pkg-config --cflags dunlin)
    for linker in bfd gold lld mold; do
        if ! "$compiler" -fuse-ld=$linker -Wl,--version &>/dev/null; then
            say "$linker is not installed"
            continue
        fi
        "$compiler" -s -fuse-ld=$linker hello.o -o hello $(pkg-config --libs dunlin)
        "$compiler" -s -fuse-ld=$linker gateway.o -o gateway -ldunlin_gateway $(pkg-config --libs dunlin)
        expect 'hello 1' ./hello
        expect listens ./gateway
        bytes=$(stat -c %s hello)
        say "$linker: $bytes bytes, and $(stat -c %s gateway) with the gateway"
        if [[ $("$compiler" -v 2>&1) = *'Target: x86_64'*'gcc version'* ]] && ((bytes > limit)); then die "that is more than $limit"; fi
    done

    say 'CMake also drops unused code, and the simulator is left out'
    consumer find_package -DCMAKE_PREFIX_PATH="$prefix"
    nm -C consumer/build/hello >symbols
    grep -qF 'dunlin::node::node(' symbols || die 'the program has no symbols'
    if grep -E ' T dunlin::(sim::|threaded_node::)' symbols; then die 'the program has code that it does not use'; fi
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

# Writes a CMake package into the folder `packages`. Its target adds a flag, so that link lines show who has used it.
mock_package() { # NAME TARGET
    mkdir -p "packages/$1"
    cat >"packages/$1/$1Config.cmake" <<CMAKE
if(NOT TARGET $2)
  add_library($2 INTERFACE IMPORTED)
  set_target_properties($2 PROPERTIES INTERFACE_LINK_LIBRARIES -lmock_$1)
endif()
CMAKE
    echo 'set(PACKAGE_VERSION_COMPATIBLE TRUE)' >"packages/$1/$1ConfigVersion.cmake"
}

# Configures dunlin itself, and a project that uses the installation in `prefix`. Their programs must link all LIBRARIES.
both_link() { # LIBRARIES...
    local source library
    for source in "$top" "$top/tests/consumers/find_package"; do
        rm -rf preferring
        cmake -S "$source" -B preferring -G Ninja --no-warn-unused-cli -DDUNLIN_TESTS=OFF -DCMAKE_FIND_PACKAGE_PREFER_CONFIG=ON \
            -DCMAKE_PREFIX_PATH="$work/packages;$work/prefix" >/dev/null
        for library; do
            grep -q "LINK_LIBRARIES = .*$library" preferring/build.ninja || die "$source does not link $library"
        done
    done
}

preferred() {
    say 'an installation with empty files for libraries'
    cmake -S "$top" -B build -G Ninja -DDUNLIN_TESTS=OFF -DDUNLIN_CLI=OFF >/dev/null
    touch build/libdunlin{,_crdt,_net,_gateway}.a
    cmake --install build --prefix "$work/prefix" >/dev/null

    say "the system's packages"
    both_link libzstd libsodium libsqlite3
    local zstd package sodium sqlite
    while read -r zstd package sodium sqlite; do
        say "$zstd, $sodium and $sqlite"
        rm -rf packages
        mock_package zstd "$zstd"
        mock_package "$package" "$sodium"
        mock_package SQLite3 "$sqlite"
        both_link mock_zstd "mock_$package" mock_SQLite3
    done <<'TARGETS'
zstd::libzstd_static libsodium libsodium::libsodium SQLite::SQLite3
zstd::libzstd_shared unofficial-sodium unofficial-sodium::sodium SQLite3::SQLite3
zstd::libzstd sodium sodium::sodium SQLite::SQLite3
zstd::zstd libsodium libsodium::libsodium SQLite::SQLite3
TARGETS

    say 'packages with unknown targets are passed over'
    rm -rf packages
    mock_package zstd other::zstd
    mock_package sodium other::sodium
    both_link libzstd libsodium
}

requirements() {
    local named package
    named=" $(block 'shell: packages' docs/guides/install.md | sed 's/^apt-get install //' | xargs) "
    apt-get install --simulate $named >/dev/null
    for package in $(grep -ohE 'lib[a-z0-9.-]+-dev' "$top/deploy/Dockerfile"); do
        [[ $named == *" $package "* ]] || die "docs/guides/install.md does not name $package"
    done
}

readme() { # [PREFIX]
    local prefix=${1:-} edit="s|https://[^ )]*|$work/dunlin|"
    if [ -n "$prefix" ]; then
        edit='/FetchContent/d; s/^# If dunlin is installed.*: //'
        export CMAKE_PREFIX_PATH=$prefix:${CMAKE_PREFIX_PATH:-} PATH=$prefix/bin:$PATH
    else
        repository
    fi

    say hello
    mkdir app
    cd app
    block 'run: hello' >app.cpp
    block 'file: CMakeLists.txt' | sed "$edit" >CMakeLists.txt
    block 'shell: build' >build.sh
    expect "$(block 'output: hello')" bash -ec '. ./build.sh >log 2>&1 || { cat log >&2; exit 1; }; tail -n 1 log'
    if grep -A 10 'CMake.* Warning' log; then die 'CMake has warned'; fi
    expect 'hello, visit 2' env DUNLIN_DATA=hello.db build/app

    say 'a cluster'
    block 'fragment: stopped' >app.cpp
    if [ -n "$prefix" ]; then cmake --build build; else . <(block 'shell: tools'); fi
    . <(block 'shell: start' | free_ports) >said 2>&1
    wait_for "$first knows of 2 visits" said
    wait_for "$second knows of 2 visits" said
    . <(block 'shell: ask') >answers # not in a pipe: it ends the jobs of this shell
    wait
    cat answers
    grep -q '{"visits":2}' answers
}

gateway() { # PREFIX
    say 'the gateway'
    mkdir consumer
    cp -r "$top/tests/consumers/find_package" "$top/tests/consumers/hello.cpp" "$top/examples/gateway.cpp" consumer
    cmake -S consumer/find_package -B consumer/build -DCMAKE_PREFIX_PATH="$1"
    cmake --build consumer/build --target gateway
    bash "$top/tests/gateway/page.sh" "$work/consumer/build/gateway" "$top/docs/reference/gateway.md"
}

# The page's ports may be taken: two nodes say which were free.
free_ports() {
    local port ports=()
    for name in first second; do
        DUNLIN_DATA=:memory: DUNLIN_LISTEN=127.0.0.1:0 build/app >"$name" &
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
size) size "${2:-}" ;;
requirements) requirements ;;
headers) headers ;;
preferred) preferred ;;
subproject) cmake -S "$top/tests/consumers/add_subdirectory" -B build -DDUNLIN_SOURCE_DIR="$top" ;;
readme) readme "${2:-}" ;;
gateway) gateway "$2" ;;
tool) PATH=$2/bin:$PATH tool_works ;;
boost) refuses_another_boost "$2" ;;
*) die "link.sh installed, size [PREFIX], requirements, headers, preferred, subproject, readme [PREFIX], gateway PREFIX, tool PREFIX or boost PREFIX" ;;
esac
say ok
