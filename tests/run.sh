# What `./run tests` and `./run crash` do: build, run CTest and count. Sourced by ./run.
passed=0
failed=0
logs=$top/build/logs
mkdir -p "$logs"
export PATH=$PATH:$top/build/tools # see ensure_promtool
export TMPDIR=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-tests-XXXXXX")
trap 'rm -rf "$TMPDIR"' EXIT

# tested TEST-PRESET BUILD TARGETS...: the tests of one preset, see CMakePresets.json. A build that fails counts as one
# failure: CTest does not know the tests of a program that is not there.
tested() {
    local tests=$1 log=$logs/$1.log launcher=() left= status=0
    shift
    prepare "$@" || { failed=$((failed + 1)); say "Some targets of build/$1 could not be built."; }
    # ThreadSanitizer of g++ 12 needs the addresses of a kernel with fewer random bits.
    if [ "$1" = tsan ] && setarch -R true 2>/dev/null; then launcher=(setarch -R); fi
    # The time of a part is only predicted. So the last parts, which repeat tests that have passed without sanitizers,
    # are ended five minutes after DUNLIN_MINUTES.
    if [[ $1 = asan_layers && -n ${DUNLIN_MINUTES:-} ]]; then
        left=$(((DUNLIN_MINUTES + 5) * 60 - SECONDS))
        launcher=(timeout $((left > 0 ? left : 1)))
    fi
    ${launcher[@]+"${launcher[@]}"} ctest --preset "$tests" -j "$jobs" 2>&1 </dev/null | tee "$log" | without_passed || status=$?
    if [[ -n $left && $status = 124 ]]; then count_unfinished "$log" "$tests"; return; fi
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
    failed=$((failed + bad))
    passed=$((passed + all - bad - skipped))
}

# count_unfinished LOG PRESET: adds the tests that had ended when CTest was stopped.
count_unfinished() {
    passed=$((passed + $(grep -cE ' Passed +[0-9.]+ sec' "$1" || true)))
    failed=$((failed + $(grep -E 'Test +#[0-9]+: .*\*\*\*' "$1" | grep -cv '\*\*\*Skipped' || true)))
    left_out+=("NOT FINISHED in time: $2, stopped after $(grep -oE '^ *[0-9]+/[0-9]+' "$1" | tail -n 1 | tr -d ' ') tests")
}

times=()
took() { times+=("$(printf '%3d min %02d s  %s' $(($1 / 60)) $(($1 % 60)) "$2")"); } # SECONDS WHAT
timed() { # WHAT COMMAND...
    local start=$SECONDS status=0
    "${@:2}" || status=$?
    took $((SECONDS - start)) "$1"
    return $status
}

# part SHARE WHAT COMMAND...: a part of the long tests. From nothing, it takes SHARE percent of the time of the demo and
# the quick tests. If it would not end within DUNLIN_MINUTES, it is left out, and so are all later parts. The result
# names them.
quick_seconds=0
left_out=()
part() {
    local end=$((SECONDS + quick_seconds * $1 / 100))
    if [ ${#left_out[@]} != 0 ] || [ $end -gt $((${DUNLIN_MINUTES:-100000} * 60)) ]; then
        left_out+=("NOT RUN, because this machine would need more than $DUNLIN_MINUTES minutes: $2")
    else
        timed "  $2" "${@:3}"
    fi
}

quick_tests() { tested quick quick quick; }
long_tests() {
    (ensure_clang clang-tidy-19 clang-tidy-19) || true # without it, the tests that need it fail
    # Without these, their tests are skipped.
    if command -v apt-get >/dev/null; then (install_missing absent chromium libjson-validator-perl unicode-data) || true; fi
    (ensure_promtool) || true # without it, the tests that need it are skipped
    part 80 'many seeds, real processes, clang-tidy' tested long quick quick long
    part 40 'every way to link' tested links quick dunlin
    part 80 'ASan and UBSan' tested asan_layers asan_layers sanitized
    part 30 'ASan and UBSan, in the simulator' tested asan_layers_sim asan_layers sanitized
}
# From nothing, as CI does it, the times are those of a new user.
all_tests() {
    timed './run demo' ./run demo || failed=$((failed + 1))
    timed './run tests, with the layers that the demo built' quick_tests
    quick_seconds=$SECONDS
    timed './run tests long, which is the parts above' long_tests
    [ -f "$logs/links.log" ] || return 0
    took "$(sed -nE 's/.* link_readme .* ([0-9]+)\.[0-9]+ sec.*/\1/p' "$logs/links.log")" 'of these, the README step by step, to a service with two nodes'
}
result() {
    printf '%s\n' ${times[@]+"${times[@]}"} ${left_out[@]+"${left_out[@]}"}
    say "$passed passed, $failed failed"
    [ "$failed" = 0 ]
}
