#!/usr/bin/env bash
# schemathesis.sh PROGRAM: Schemathesis sends requests that it derives from /openapi.json to the example gateway.
# No answer may be a server error, or differ from the description.
set -euo pipefail
program=$1 wanted=schemathesis==4.32.5
tools=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)/build/schemathesis
if [ "$(cat "$tools/installed" 2>/dev/null)" != $wanted ]; then
    if [ -n "${DUNLIN_NO_INSTALL:-}" ]; then echo "skipped Schemathesis: install $wanted in $tools" && exit 77; fi
    python3 -m venv --clear "$tools"
    "$tools/bin/pip" install -q --disable-pip-version-check $wanted
    echo $wanted >"$tools/installed"
fi

work=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-schemathesis-XXXXXX")
trap 'kill "$server" 2>/dev/null; rm -rf "$work"' EXIT
cd "$work"
mkfifo said
DUNLIN_DATA=:memory: "$program" 127.0.0.1:0 >said &
server=$!
read -r url <said

# Random names would only get 404. A watch never ends, so its parameter is left out.
# The node has no file, so a change that waits for copies rightly ends with 504, by default after 10 s.
cat >schemathesis.toml <<'TEXT'
[parameters]
"path.space" = "main"
"path.type" = "page"
[[operations]]
exclude-method = "GET"
checks.not_a_server_error.expected-statuses = ["2xx", "3xx", "4xx", "504"]
TEXT
python3 - "$url" <<'TEXT'
import json, sys, urllib.request
description = json.load(urllib.request.urlopen(sys.argv[1] + "/openapi.json"))
for path in description["paths"].values():
    get = path.get("get", {})
    get["parameters"] = [p for p in get.get("parameters", []) if not p.get("$ref", "").endswith("/watch")]
json.dump(description, open("openapi.json", "w"))
TEXT
"$tools/bin/schemathesis" run openapi.json --url "$url" --seed 1 --max-examples 50 --no-color --request-timeout 30 \
    --checks not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance
