# What `./run tests` does: build, run CTest and count. Sourced by ./run.
. tests/count.sh
logs=$top/build/logs
mkdir -p "$logs"
export PATH=$PATH:$top/build/tools # see ensure_promtool
export TMPDIR=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-tests-XXXXXX")
trap 'rm -rf "$TMPDIR"' EXIT

# built BUILD TARGETS...: a build that fails counts as one failure. CTest does not know the tests of a program that is not there.
built() { prepare "$@" || fail "Some targets of build/$1 could not be built."; }

# run_ctest LOG BUILD ARGUMENTS...: runs CTest, and counts its tests.
run_ctest() {
    local log=$logs/$1.log wrapper=()
    # ThreadSanitizer of g++ 12 needs the addresses of a kernel with fewer random bits.
    if [ "$2" = tsan ] && setarch -R true 2>/dev/null; then wrapper=(setarch -R); fi
    ${wrapper[@]+"${wrapper[@]}"} ctest --output-on-failure "${@:3}" 2>&1 </dev/null | tee "$log" | without_passed || true
    count "$log" "build/$2/Testing/Temporary/LastTest.log"
}

# tested TEST-PRESET BUILD TARGETS...: the tests of one preset, see CMakePresets.json.
tested() {
    local at_once=$jobs
    built "${@:2}"
    # Many quick tests wait for the system, and none depends on timing.
    if [[ $1 = quick || $1 = extended || $1 = asan_layers ]]; then at_once=$((jobs + jobs / 2)); fi
    run_ctest "$1" "$2" --preset "$1" -j "$at_once"
}

# A line for each hundred tests that passed; everything else as it is.
without_passed() {
    awk '/^ *Start +[0-9]+: / { next }
         / Passed +[0-9.]+ sec/ { if (++n % 100 == 0) { print "        " n " passed"; fflush() } next }
         { print; fflush() }'
}

# count SUMMARY OUTPUT: adds what CTest says at its end. Tests that say what they skipped are named.
count() {
    local bad all left_out
    read -r bad all < <(sed -nE 's/.* ([0-9]+) tests? failed out of ([0-9]+)$/\1 \2/p' "$1") || { bad=1 all=1; say "CTest did not end."; }
    left_out=$(grep -cE '^\s+[0-9]+ - .* \((Skipped|Disabled)\)$' "$1" || true)
    name_skips < <(sed -nE '/: Skipped$/{n;p;d}; /^skipped /p' "$2")
    name_failures < <(sed -nE '/^The following tests FAILED:/,$ s/^\s+[0-9]+ - //p' "$1")
    passed=$((passed + all - bad - left_out)) failed=$((failed + bad)) skipped=$((skipped + left_out))
}

run_pytest() { # LOG ARGUMENTS...
    local log=$logs/$1.log status=0 good bad left_out
    DUNLIN_PROGRAMS=$top/build/quick "$environment/bin/python" -B -m pytest -q -rfEs -p no:cacheprovider "${@:2}" | tee "$log" || status=$?
    good=$(tail -n 1 "$log" | grep -oE '[0-9]+ passed' | cut -d ' ' -f 1) || good=0
    left_out=$(tail -n 1 "$log" | grep -oE '[0-9]+ skipped' | cut -d ' ' -f 1) || left_out=0
    bad=$(grep -cE '^(FAILED|ERROR) [^ ]' "$log" || true)
    if [[ $bad = 0 ]] && ((status != 0 || good + left_out == 0)); then fail 'pytest did not end.'; fi
    name_skips < <(sed -nE 's/^SKIPPED \[[0-9]+\] //p' "$log")
    name_failures < <(sed -nE 's/^(FAILED|ERROR) ([^ ])/\2/p' "$log")
    passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + left_out))
}

upgrade_tests() {
    . tests/python/environment.sh
    (ensure_clang clang++-19 clang-19) || true # it builds the last release sooner than g++
    built quick dunlin
    install_test_packages
    check 'pip install' install_package quick
    run_pytest upgrades tests/python/test_upgrades.py --numprocesses $((jobs * 2)) --dist worksteal # these tests mostly wait
}

# ---- the long tests. A part takes at most 20 minutes on two cores, after those before it; split one that takes longer.

long_parts=(simulator orders seeds histories suites points processes benchmarks hosts drawn tidy includes fuzz_inputs asan_layers tsan)

# These parts take some tests of the label long_simulator, and `simulator` takes all others.
orders_tests='/heavy_(exhaustive|[a-z]+_model)\.'
seeds_tests='/heavy_seeds\.keep_every_promise_[0-9]'
histories_tests='/heavy_([a-z]+_histories|crossings)\.'

# Without these, tests are skipped, and say so.
install_for() { # PART
    command -v apt-get >/dev/null || return 0
    case $1 in
    suites | hosts) ensure_tools && install_missing absent chromium ;;
    processes) install_missing absent iproute2 && ensure_promtool ;;
    benchmarks) install_stack && install_cluster && install_decisions && ensure_etcd ;;
    tidy | includes) install_missing absent clang-tidy-19 libhiredis-dev libnghttp2-dev ;;
    esac
}

long_part() { # PART
    (install_for "$1") || true
    case $1 in
    hosts | drawn) . tests/python/run.sh ;;
    fuzz_inputs)
        built quick test_programs # the next build takes the objects of the large test programs from it
        tested sanitized asan_layers sanitized
        ;;
    asan_layers)
        built quick test_programs
        tested asan_layers asan_layers test_programs
        ;;
    simulator | orders | seeds | histories)
        local own=$1_tests which=(-E "$orders_tests|$seeds_tests|$histories_tests|of_[12]00_nodes")
        if [ "$1" != simulator ]; then which=(-R "${!own}"); fi
        built quick long_simulator
        run_ctest "$1" quick --preset long -L '^long_simulator$' "${which[@]}" -j "$jobs"
        ;;
    tsan) tested tsan tsan net_tests lib_tests dunlin ;;
    *)
        built quick "long_$1"
        run_ctest "$1" quick --preset long -L "^long_$1\$" -j "$jobs"
        ;;
    esac
}

long_tests() { # [--again] [PART...]
    local name names=()
    . tests/loop/resume.sh
    for name; do
        [[ " --again ${long_parts[*]} " = *" $name "* ]] || die "The long tests have no part '$name'. They have: ${long_parts[*]}"
        if [ "$name" != --again ]; then names+=("$name"); fi
    done
    if [ ${#names[@]} = 0 ]; then names=("${long_parts[@]}"); fi
    if [[ " $* " = *" --again "* ]]; then rm -f "${names[@]/#/build/passed/}"; fi
    for name in "${names[@]}"; do remembered_part "$name" ./run tests "$name"; done
}
