# Counts the tests that pass and fail, for the last line "N passed, M failed". Sourced by .ci/run and tests/run.sh.
passed=0
failed=0
summary=()

fail() { # WHY
    failed=$((failed + 1))
    summary+=("Failed: $1")
}

# check NAME COMMAND...: one test, which passes if COMMAND succeeds.
check() {
    echo "== $1"
    if "${@:2}"; then passed=$((passed + 1)); else fail "$1"; fi
}

# name_failures: adds the first lines of its input to the summary, because CI keeps only the end of the output.
name_failures() {
    local name
    while IFS= read -r name; do summary+=("Failed: ${name:0:300}"); done < <(sed -n 1,20p)
}

# part COMMAND...: runs COMMAND, adds the numbers in its last line, and repeats the names of its failures. A command without
# such a line counts as one test.
part() {
    local start=$SECONDS status=0 log good=1 bad=0
    log=$(mktemp "${TMPDIR:-/tmp}/dunlin-part-XXXXXX")
    echo "== $*"
    "$@" | tee "$log" || status=$?
    if [[ $(tail -n 1 "$log") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
        good=${BASH_REMATCH[1]} bad=${BASH_REMATCH[2]}
    elif [ $status != 0 ]; then
        good=0
    fi
    if [[ $status != 0 && $bad = 0 ]]; then bad=1; fi
    passed=$((passed + good)) failed=$((failed + bad))
    local took=$((SECONDS - start))
    summary+=("$(printf '%3d min %02d s  %s: %d passed, %d failed' $((took / 60)) $((took % 60)) "$*" $good $bad)")
    if [ "$bad" != 0 ]; then name_failures < <(sed -n 's/^Failed: //p' "$log" | awk '!seen[$0]++'); fi
    rm "$log"
}

result() {
    printf '%s\n' ${summary[@]+"${summary[@]}"} "$passed passed, $failed failed"
    [ "$failed" = 0 ]
}
