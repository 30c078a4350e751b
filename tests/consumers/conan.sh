#!/usr/bin/env bash
# Tests conanfile.py as docs/guides/install.md uses it. Conan comes from PyPI, and stays in build/conan. It has no remote here:
# the system's libraries stand in for its packages.
#
#   conan.sh rules     what the recipe refuses, requires, and counts as another package; compiles nothing
#   conan.sh create    builds static and shared packages from source, with and without the gateway and the tool
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
export CONAN_HOME=$work/home PATH=$top/build/conan/bin:$PATH

install_conan() {
    [ -x "$top/build/conan/bin/pip" ] || python3 -m venv "$top/build/conan"
    "$top/build/conan/bin/pip" install -q --disable-pip-version-check conan==2.34.0
    mkdir home
    echo '{"remotes": []}' >home/remotes.json
    conan profile detect &>said || die "$(cat said)"
    block 'file: system.profile' docs/guides/install.md >dunlin/system.profile
}

graph() { conan graph info dunlin --no-remote -pr dunlin/system.profile -s compiler.cppstd=20 "$@" 2>&1; }
package_id() { graph "$@" | sed -n 's/^ *package_id: //p' | sed -n 1p | grep .; }

refuses() { # TEXT ARGUMENTS...
    graph "${@:2}" >said || true
    grep -m 1 -F "$1" said || die "$(cat said)"
}

# The version of a library of the system is in no package id. So this makes an empty package of Boost.
id_with_boost() { # VERSION ARGUMENTS...
    conan remove -c 'boost/*' &>/dev/null
    mkdir -p boost
    cat >boost/conanfile.py <<'PYTHON'
from conan import ConanFile

class Boost(ConanFile):
    package_type = "static-library"
    options = {"without_json": [True, False]}
    default_options = {"without_json": False}
PYTHON
    conan export boost --name boost --version "$1" --no-remote &>said || die "$(cat said)"
    package_id "${@:2}"
}

rules() {
    say 'the version, and the options'
    graph >said || die "$(cat said)"
    grep -m 1 -F "dunlin/$(sed -nE 's/^project\(dunlin VERSION ([0-9.]+).*/\1/p' dunlin/CMakeLists.txt)" said
    grep -q openssl/ said && grep -q cli11/ said && ! grep -q 'binary: Invalid' said || die "$(cat said)"
    graph -o '&:gateway=False' -o '&:tool=False' | sed -n '/Computing dependency graph/,$p' >said
    if grep -E 'openssl/|cli11/' said; then die 'an option that is off still requires its library'; fi

    say 'systems and standards'
    refuses 'needs a POSIX system' -s os=Windows
    refuses 'needs a 64-bit system' -s arch=x86
    refuses 'needs a 64-bit system' -s arch=armv8_32
    refuses 'lower than the required C++ standard' -s compiler.cppstd=17

    say 'the minor version of Boost is in the package id'
    sed -i '/^boost/d' dunlin/system.profile
    local first patched next shared
    for shared in False True; do
        first=$(id_with_boost 1.83.0 -o "&:shared=$shared")
        patched=$(id_with_boost 1.83.1 -o "&:shared=$shared")
        next=$(id_with_boost 1.84.0 -o "&:shared=$shared")
        [[ $first = "$patched" && $first != "$next" ]] || die "the ids are $first, $patched and $next"
    done
    refuses 'needs the compiled Boost.JSON' -o 'boost/*:without_json=True'
}

# create_with FILES ARGUMENTS...: makes the package, which must have exactly these programs and libraries.
create_with() {
    say "conan create ${*:2}"
    (cd dunlin && eval "$(block 'shell: conan' docs/guides/install.md)" '-pr system.profile --no-remote -pr ../fast.profile "${@:2}"')
    expect "$1" bash -c 'find home/p/b/*/p/{bin,lib} -maxdepth 1 -name "*dunlin*" ! -name "*.so.*" -printf "%f\n" 2>/dev/null | sort | xargs'
    conan remove -c 'dunlin/*'
}

create() {
    # Nothing is optimised. With ccache, the packages share their objects, although Conan builds each in another folder.
    printf '%s\n' '[conf]' "tools.build:jobs=$jobs" \
        'tools.cmake.cmaketoolchain:extra_variables={"CMAKE_CXX_FLAGS_RELEASE": "-O0 -fPIC"}' >fast.profile
    if command -v ccache >/dev/null; then
        export CMAKE_CXX_COMPILER_LAUNCHER=ccache CCACHE_DIR=$top/build/conan/objects CCACHE_MAXSIZE=500M CCACHE_BASEDIR=$work
    fi
    export LC_COLLATE=C
    create_with 'dunlin libdunlin.a libdunlin_crdt.a libdunlin_gateway.a libdunlin_net.a'
    create_with 'dunlin libdunlin.so libdunlin_crdt.so libdunlin_net.so' -o '&:shared=True' -o '&:gateway=False'

    say 'the libraries as packages of Conan'
    local library
    for library in $(grep -E '^(abseil|boost|libsodium|sqlite3|zstd)/' dunlin/system.profile); do
        conan create dunlin/tests/consumers/stand_in.py --name "${library%/*}" --version "${library#*/}" --no-remote &>said || die "$(cat said)"
    done
    echo 'include(default)' >dunlin/system.profile
    create_with 'libdunlin.a libdunlin_crdt.a libdunlin_net.a' -o '&:gateway=False' -o '&:tool=False'
}

[[ ${1:-} =~ ^(rules|create)$ ]] || die 'conan.sh rules or create'
repository
install_conan
"$1"
say ok
