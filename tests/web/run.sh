#!/usr/bin/env bash
# Runs tests of the JavaScript client with Node.js.
#
#   run.sh SERVICE NEEDS FILE...
#
# SERVICE is the program made of service.cpp. NEEDS is a list of npm, chromium and nginx, with commas, or `node`.
# The status 77 means that a program is missing, so the tests were skipped.
set -euo pipefail
DUNLIN_WEB_SERVICE=$(realpath -m "$1")
needs=$2
shift 2
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. tests/web/tools.sh
export DUNLIN_WEB_SERVICE PATH=$PATH:$PWD/build/tools

skip() { echo "skipped $files: install $1" && exit 77; }
files=$*
has_node || skip "Node.js 20 or newer, with npm"
if [[ $needs == *chromium* ]]; then command -v chromium >/dev/null || skip "the package chromium"; fi
if [[ $needs == *nginx* ]]; then { command -v openssl >/dev/null && install_nginx; } || skip "nginx and openssl"; fi
if [[ $needs == *npm* ]]; then
    if [ -n "${DUNLIN_NO_INSTALL:-}" ]; then install_npm_packages || skip "the npm packages"; else install_npm_packages; fi
fi
exec node --no-warnings --test --test-concurrency=1 --test-reporter=spec --test-timeout=300000 "$@"
