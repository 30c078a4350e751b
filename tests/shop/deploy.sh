#!/usr/bin/env bash
# deploy.sh DUNLIN: installs the validator of Kubernetes files, and runs deploy_test.py with it.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
tools=$here/../../build/kubernetes wanted=kubernetes-validate==1.37.0
command -v systemd-analyze >/dev/null || { echo "skipped the files in deploy/: install systemd" && exit 77; }
if [ "$(cat "$tools/installed" 2>/dev/null)" != $wanted ]; then
    if [ -n "${DUNLIN_NO_INSTALL:-}" ]; then echo "skipped the files in deploy/: install $wanted in $tools" && exit 77; fi
    python3 -m venv --clear "$tools"
    "$tools/bin/pip" install -q --disable-pip-version-check $wanted
    echo $wanted >"$tools/installed"
fi
exec "$tools/bin/python" -B "$here/deploy_test.py" "$@"
