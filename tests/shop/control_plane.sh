#!/usr/bin/env bash
# control_plane.sh: installs the servers of Kubernetes, and runs control_plane_test.py with them.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
tools=$here/../../build/control_plane wanted=(kubernetes-server=1.34 kubernetes-client=1.34 etcd)
if [ "$(cat "$tools/installed" 2>/dev/null)" != "${wanted[*]}" ]; then
    skip() { echo "skipped the manifests on Kubernetes: $1" && exit 77; }
    [ -z "${DUNLIN_NO_INSTALL:-}" ] || skip "unset DUNLIN_NO_INSTALL to install ${wanted[*]}"
    command -v micromamba >/dev/null || skip "install micromamba"
    rm -rf "$tools"
    micromamba create -y -q -p "$tools" --override-channels -c conda-forge "${wanted[@]}" ||
        skip "micromamba could not install ${wanted[*]}"
    echo "${wanted[*]}" >"$tools/installed"
fi
exec python3 -B "$here/control_plane_test.py" "$tools/bin"
