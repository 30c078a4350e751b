# What `./run test PATTERN...` does; sourced by ./run. choose.py decides what is built and run.
[[ $# -gt 0 && $1 != -* ]] || die "./run test PATTERN... takes parts of the names or paths of tests, as in: ./run test tests/crdt/set_test.cpp"
. tests/run.sh

chosen() { sed -n "s/^$1 //p" <<<"$plan"; }

# Prints a list for CTest, which gives each test its own process. Only a program knows the parameters of its tests.
list_gtests() {
    local program
    for program in $(chosen gtest | cut -d ' ' -f 1 | uniq); do
        "build/quick/$program" --gtest_list_tests | awk -v file="$top/build/quick/$program" -v program="${program#chosen_}" '
            NR == FNR { wanted[$1]; next }
            /^[^ ]/ { suite = $1; next }
            {
                name = plain = suite $1
                sub(/\/[0-9]+\./, ".", plain); sub(/^[^.]*\//, "", plain); sub(/\/.*/, "", plain)
                if (!(plain in wanted)) next
                print "add_test(" program "/" name " [[" file "]] --gtest_filter=" name " --gtest_also_run_disabled_tests)"
                print "set_tests_properties(" program "/" name " PROPERTIES SKIP_REGULAR_EXPRESSION [=[\\[  SKIPPED \\]]=])"
            }' <(chosen "gtest $program") - || die "build/quick/$program has failed at its start, so no test has run."
    done
}

# Configuring takes seconds, so it is done only if something has changed.
if [ CMakePresets.json -nt build/quick/tests.txt ] || ! build quick build.ninja >/dev/null 2>&1; then
    ensure_packages
    configure quick
fi
plan=$(python3 -B tests/loop/choose.py build/quick "$@")
settings=("DUNLIN_CHOSEN:STRING=$(chosen source | paste -sd ';')" "DUNLIN_EDITED:STRING=$(chosen edited | paste -sd ';')")
if [ "$(grep -cxF "${settings[@]/#/-e}" build/quick/CMakeCache.txt)" != 2 ]; then configure quick "${settings[@]/#/-D}"; fi
if [ -n "$(chosen target)" ]; then build quick $(chosen target) || die "The build has failed, so no test has run."; fi

if [ -n "$(chosen gtest)" ]; then
    mkdir -p build/quick/chosen
    list_gtests >build/quick/chosen/CTestTestfile.cmake
    run_ctest chosen quick/chosen --test-dir build/quick/chosen -j "$jobs"
fi
if [ -n "$(chosen command)" ]; then
    run_ctest chosen quick --test-dir build/quick -j "$jobs" -R "^($(chosen command | paste -sd '|'))\$"
fi
if [ -n "$(chosen python)" ]; then
    . tests/python/environment.sh
    install_test_packages
    if [[ $(chosen python) = *tests/python/hosts/* ]]; then install_hosts; fi
    install_package quick || die "The package could not be built, so no Python test has run."
    run_pytest chosen $(chosen python)
fi
result
