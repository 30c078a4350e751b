#!/usr/bin/env bash
# prints.sh EXPECTED PROGRAM ARGUMENTS...: runs the program, and checks that it exits with status 0. If the file
# EXPECTED exists, the output of the program must be equal to that file.
set -euo pipefail
expected=$1
shift
folder=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-prints-XXXXXX")
trap 'rm -rf "$folder"' EXIT
cd "$folder"
DUNLIN_DATA=:memory: "$@" >printed || { status=$?; cat printed; exit $status; }
if [ -f "$expected" ]; then diff -u "$expected" printed; else cat printed; fi
