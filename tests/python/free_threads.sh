# What `./run tests free_threads` does; sourced by ./run. It installs the package for a Python without the GIL, in build/free_threads,
# and runs the tests that concern threads. With the argument `whole`, it runs all that can run there.
. tests/python/environment.sh
environment=$top/build/free_threads/environment
wanted=build/free_threads/requirements.txt

if ! python=$(free_python); then
    skipped=1
    name_skips <<<"$lacks_free_python"
    return
fi
mkdir -p build/free_threads
grep -vE '^(orjson|mypy)=' tests/python/requirements.txt >$wanted # orjson needs the GIL

built quick dunlin python_peer
install_test_packages "$python"
check 'pip install' install_package quick
chosen=(tests/python/test_{threads,pages,warm_calls,lifetimes,reruns,late_calls,fields}.py)
if [ "${2:-}" = whole ]; then # the last release is built only for a Python with the GIL, and mypy runs in `./run tests python`
    chosen=(tests/python --ignore tests/python/hosts --ignore tests/python/test_upgrades.py -k 'not test_mypy_finds')
    export PYTHON_CONTEXT_AWARE_WARNINGS=0 # otherwise pytest misses the warnings of a pool's thread
fi
run_pytest free_threads "${chosen[@]}" --numprocesses "$jobs" --dist loadfile
