# Counts the tests, for the last line "N passed, M failed, K skipped". Sourced by .ci/run and tests/run.sh.
passed=0
failed=0
skipped=0
summary=()
lacks_tool='[Ii]nstall|not built|--unshallow' # in the reason for which a test was skipped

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

# name_skips: its input has the reasons of skipped tests. A test that lacks a tool says what to "install". CI installs
# all tools, so there such a reason is a failure.
name_skips() {
    local reason
    while IFS= read -r reason; do
        if [[ ${CI:-false} != false && $reason =~ $lacks_tool ]]; then
            fail "CI must not skip this: $reason"
        else
            summary+=("Skipped: ${reason:0:300}")
        fi
    done < <(sed 's/^skipped //' | sort -u)
}

add_counts() { # TIME NAME PASSED FAILED SKIPPED
    passed=$((passed + $3)) failed=$((failed + $4)) skipped=$((skipped + $5)) last_counts=${*:3}
    summary+=("$(printf '%13s  %s: %d passed, %d failed, %d skipped' "$@")")
}

# part COMMAND...: runs COMMAND, adds the numbers in its last line, and repeats its failures and skips. A command without
# such a line counts as one test.
part() {
    local start=$SECONDS status=0 log good=1 bad=0 left_out=0
    log=$(mktemp "${TMPDIR:-/tmp}/dunlin-part-XXXXXX")
    echo "== $*"
    "$@" | tee "$log" || status=$?
    if [[ $(tail -n 1 "$log") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed,\ ([0-9]+)\ skipped$ ]]; then
        good=${BASH_REMATCH[1]} bad=${BASH_REMATCH[2]} left_out=${BASH_REMATCH[3]}
    elif [ $status != 0 ]; then
        good=0
    fi
    if [[ $status != 0 && $bad = 0 ]]; then bad=1; fi
    local took=$((SECONDS - start))
    add_counts "$(printf '%d min %02d s' $((took / 60)) $((took % 60)))" "$*" $good $bad $left_out
    if [ "$bad" != 0 ]; then name_failures < <(sed -n 's/^Failed: //p' "$log" | awk '!seen[$0]++'); fi
    name_skips < <(sed -n 's/^Skipped: //p' "$log")
    rm "$log"
}

result() {
    printf '%s\n' ${summary[@]+"${summary[@]}"} "$passed passed, $failed failed, $skipped skipped"
    [ "$failed" = 0 ]
}
