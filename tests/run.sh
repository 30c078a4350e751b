# What `./run tests` does: build, run CTest and count. Sourced by ./run.
. tests/count.sh
logs=$top/build/logs
mkdir -p "$logs"
export PATH=$PATH:$top/build/tools # see ensure_promtool
export TMPDIR=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-tests-XXXXXX")
trap 'rm -rf "$TMPDIR"' EXIT

# built BUILD TARGETS...: a build that fails counts as one failure. CTest does not know the tests of a program that is not there.
built() { prepare "$@" || fail "Some targets of build/$1 could not be built."; }

# tested TEST-PRESET BUILD TARGETS...: the tests of one preset, see CMakePresets.json.
tested() {
    local tests=$1 log=$logs/$1.log launcher=() at_once=$jobs
    shift
    built "$@"
    # ThreadSanitizer of g++ 12 needs the addresses of a kernel with fewer random bits.
    if [ "$1" = tsan ] && setarch -R true 2>/dev/null; then launcher=(setarch -R); fi
    # Many quick tests wait for the system, and none depends on timing.
    if [[ $tests = quick || $tests = extended || $tests = asan_layers ]]; then at_once=$((jobs + jobs / 2)); fi
    if [ "$tests" = upgrades ]; then at_once=12; fi # see cmake/released.cmake
    ${launcher[@]+"${launcher[@]}"} ctest --preset "$tests" -j "$at_once" 2>&1 </dev/null | tee "$log" | without_passed || true
    count "$log" "build/$1/Testing/Temporary/LastTest.log"
}

# A line for each hundred tests that passed; everything else as it is.
without_passed() {
    awk '/^ *Start +[0-9]+: / { next }
         / Passed +[0-9.]+ sec/ { if (++n % 100 == 0) { print "        " n " passed"; fflush() } next }
         { print; fflush() }'
}

# count SUMMARY OUTPUT: adds what CTest says at its end. Tests that say what they skipped are named.
count() {
    local bad all skipped
    read -r bad all < <(sed -nE 's/.* ([0-9]+) tests? failed out of ([0-9]+)$/\1 \2/p' "$1") || { bad=1 all=1; say "CTest did not end."; }
    skipped=$(grep -cE '^\s+[0-9]+ - .* \((Skipped|Disabled)\)$' "$1" || true)
    grep -hE '^skipped ' "$2" || true
    name_failures < <(sed -nE '/^The following tests FAILED:/,$ s/^\s+[0-9]+ - //p' "$1")
    failed=$((failed + bad))
    passed=$((passed + all - bad - skipped))
}

timed() { # WHAT COMMAND...
    local start=$SECONDS
    "${@:2}"
    summary+=("$(printf '%3d min %02d s  %s' $(((SECONDS - start) / 60)) $(((SECONDS - start) % 60)) "$1")")
}

asan_layers_tests() {
    built quick quick extended # it has the objects of the large test programs
    tested asan_layers asan_layers test_programs
}

long_tests() {
    (ensure_clang clang-tidy-19 clang-tidy-19) || true # without it, the tests that need it fail
    (ensure_tools) || true                             # without them, the tests that need them are skipped
    if command -v apt-get >/dev/null; then (install_missing absent chromium) || true; fi
    timed 'many seeds, real processes, clang-tidy' tested long quick quick extended long
    part ./run tests hosts
    timed 'every way to install and link' tested links quick dunlin
    timed 'the quick tests, under ASan and UBSan' asan_layers_tests
    timed 'fuzz inputs and suspension points, under ASan and UBSan' tested sanitized asan_layers sanitized
}
