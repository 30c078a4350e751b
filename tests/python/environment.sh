# The virtual environment build/python, with the package and what its tests need; sourced by ./run.
environment=$top/build/python
wanted=tests/python/requirements.txt

install_test_packages() { # [PYTHON]
    if cmp -s $wanted "$environment/installed"; then return 0; fi
    if [ -n "${DUNLIN_NO_INSTALL:-}" ]; then die "Please install $wanted in a virtual environment build/python"; fi
    ensure_python python3
    if ! python3 -c 'import test.list_tests' 2>/dev/null && command -v apt-get >/dev/null; then # some tests are skipped without it
        (install_missing absent "$(python3 -c 'import sys; print("libpython%d.%d-testsuite" % sys.version_info[:2])')") || true
    fi
    "${1:-python3}" -m venv --clear "$environment"
    "$environment/bin/pip" install -q --disable-pip-version-check -r $wanted
    cp $wanted "$environment/installed"
}

lacks_free_python='Install python3.14t, or micromamba, which fetches it from conda-forge.'

# Prints the path of a Python without the GIL.
free_python() {
    local folder=$top/build/free_threads/python
    if command -v python3.14t; then return 0; fi
    if [ ! -x "$folder/bin/python" ]; then
        [ -z "${DUNLIN_NO_INSTALL:-}" ] && command -v micromamba >/dev/null &&
            micromamba create -y -q -p "$folder" --override-channels -c conda-forge python-freethreading=3.14 >&2 || return 1
    fi
    echo "$folder/bin/python"
}

# SeaweedFS, for the tests of the archive.
install_s3_server() {
    if [ -x "$top/build/seaweedfs/bin/weed" ] || command -v weed >/dev/null; then return 0; fi
    [ -z "${DUNLIN_NO_INSTALL:-}" ] && command -v micromamba >/dev/null || return 0 # its tests are then skipped
    micromamba create -y -q -p "$top/build/seaweedfs" --override-channels -c conda-forge seaweedfs
}

install_hosts() {
    if command -v apt-get >/dev/null; then install_missing absent redis-tools; command -v go >/dev/null || install_missing absent golang-go; fi
    "$environment/bin/pip" install -q --disable-pip-version-check ${DUNLIN_NO_INSTALL:+--no-index} -r tests/python/hosts/requirements.txt
}

pip_install() { CMAKE_BUILD_PARALLEL_LEVEL=$jobs "$environment/bin/pip" install -q --disable-pip-version-check "$@" .; }

# install_linked PRESET FOLDER [PIP-ARGUMENTS...]: compiles only the module, in FOLDER, and links the libraries of that preset.
install_linked() {
    pip_install --no-build-isolation --config-settings=build-dir="$2" --config-settings=cmake.define.DUNLIN_BUILD="$top/build/$1" \
        --config-settings=cmake.define.CMAKE_CXX_COMPILER_LAUNCHER="$launcher" "${@:3}"
}

install_package() {
    if [ "$1" = whole ]; then pip_install; else install_linked quick "$environment/build"; fi
}

routine_targets=(routine_service dunlin dunlin_faults)
routine=("$environment/bin/python" -B "$top/tests/soak/routine.py" "$top"/build/quick/{routine_service,dunlin,libdunlin_faults.so})
