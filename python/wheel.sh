# What `./run wheel [PYTHON]` does; sourced by ./run. It builds a wheel for that Python, and auditwheel puts the shared
# libraries into it. All Pythons share build/wheel/objects, so a further wheel compiles only the module.

# The tools stay in a virtual environment. In pip's temporary one, each build would compile the module again.
install_wheel_tools() { # PYTHON FOLDER
    local wanted
    wanted="auditwheel==6.8.2 patchelf>=0.17 $(grep -E '^(nanobind|scikit-build-core)==' tests/python/requirements.txt | xargs)"
    if [ "$(cat "$2/installed" 2>/dev/null)" = "$wanted" ] && [ -x "$2/bin/python" ]; then return 0; fi
    if [ -n "${DUNLIN_NO_INSTALL:-}" ]; then die "Please install, in a virtual environment $2: $wanted"; fi
    ensure_python "$1"
    "$1" -m venv --clear "$2"
    "$2/bin/pip" install -q --disable-pip-version-check $wanted
    echo "$wanted" >"$2/installed"
}

# libcurl, and the libraries that it needs.
packages_of_curl() {
    local curl
    curl=$(g++ -print-file-name=libcurl.so.4)
    { echo libcurl.so.4; ldd "$curl" | awk '/=>/ { print $1 }'; } | sed 's|^|*/|' | xargs -d '\n' dpkg -S |
        cut -d: -f1 | sort -u | grep -vx 'libc6\|libc6-.*\|zlib1g\|libssl3\|libzstd1'
}

gather_licenses() { # TOOLS FOLDER
    local name nanobind
    mkdir -p "$2"
    for name in absl cli11 sodium sqlite3 ssl zstd; do
        cp "/usr/share/doc/lib$name-dev/copyright" "$2/$name.txt" ||
            die "./run wheel takes the licences of the libraries from Debian's packages. On other systems, use: pip install ."
    done
    for name in $(packages_of_curl); do cp "/usr/share/doc/$name/copyright" "$2/$name.txt"; done
    cp /usr/share/common-licenses/{GPL-2,GPL-3,LGPL-2.1,LGPL-3} "$2" # some of those files point to these
    cat /usr/share/common-licenses/Apache-2.0 >>"$2/ssl.txt" # Debian's file only points to it
    cp LICENSE "$2/boost.txt"                                # dunlin has the licence of Boost
    nanobind=$("$1/bin/python" -c 'import nanobind; print(nanobind.__path__[0])')
    cp "$nanobind"-*.dist-info/licenses/LICENSE "$2/nanobind.txt"
    sed '/\*\//q' "$nanobind/ext/robin_map/include/tsl/robin_map.h" >"$2/robin_map.txt"
}

build_wheel() { # PYTHON
    local tag tools plain=$top/build/wheel/plain
    tag=$("$1" -c 'import sys; assert sys.version_info >= (3, 11); print("cp%d%d" % sys.version_info[:2] + sys.abiflags)' 2>/dev/null) ||
        die "'$1' is no Python 3.11 or newer. Name one: ./run wheel /usr/bin/python3"
    tools=$top/build/wheel/$tag
    ensure_packages
    install_wheel_tools "$1" "$tools"
    rm -rf "$plain"
    gather_licenses "$tools" "$plain/licenses"

    say "Building the wheel in build/wheel. The first time, this takes about ten minutes on two slow cores."
    # Without CXX, each Python would name its own compiler, and the library would be compiled again.
    CXX=${CXX:-$(g++ -dumpmachine)-g++} CMAKE_CXX_COMPILER_LAUNCHER=$launcher CMAKE_BUILD_PARALLEL_LEVEL=$jobs \
        "$tools/bin/pip" wheel -q --disable-pip-version-check --no-build-isolation --wheel-dir "$plain" \
        --config-settings=build-dir=build/wheel/objects --config-settings=cmake.define.DUNLIN_LICENSES="$plain/licenses" .
    rm -f build/dist/dunlin-*-"$tag"-*.whl
    PATH=$tools/bin:$PATH auditwheel repair --wheel-dir build/dist "$plain"/*.whl 2>"$plain/log" || die "$(cat "$plain/log")"
    "$tools/bin/auditwheel" show build/dist/dunlin-*-"$tag"-*.whl | sed -n 2,3p
    ls build/dist/dunlin-*-"$tag"-*.whl
}

python=${1:-python3}
if [[ $python == [!/]*/* ]]; then python=$here/$python; fi
build_wheel "$python"
