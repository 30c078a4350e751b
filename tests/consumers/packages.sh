#!/usr/bin/env bash
# Installs the packages for Python and JavaScript as docs/guides/install.md says, outside of the source tree.
#
#   packages.sh wheel [PYTHON]    `./run wheel`: the wheel works without a compiler, and uses only its own libraries
#   packages.sh git               pip install of a git URL brings the package and the command
#   packages.sh without_options   the same source without OpenSSL and CLI11: the package works, and the command says what it lacks
#   packages.sh missing           pip names all missing packages at once
#   packages.sh npm               npm pack in a fresh clone; tests/web/package_test.mjs runs such a package against a node
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
export PIP_DISABLE_PIP_VERSION_CHECK=1 CMAKE_BUILD_PARALLEL_LEVEL=$jobs
libraries='lib(absl|boost|sodium|sqlite|zstd|ssl|crypto)'

# Makes a virtual environment and a program. The program writes into python.maps which libraries it has loaded.
new_environment() { # [PYTHON]
    "${1:-python3}" -m venv venv
    cat >visit.py <<'PYTHON'
import sys

for name in ("_ssl", "_hashlib", "_sqlite3", "_zstd"):  # these modules of Python load the system's libraries
    sys.modules[name] = None
import dunlin

class Page(dunlin.Object):
    visits: dunlin.Counter

with dunlin.Node(data="state/") as node:
    page = node.open(Page, "home")
    page.visits += 1
    print(int(page.visits))
    with open("/proc/self/maps") as maps, open("python.maps", "w") as copy:
        copy.write(maps.read())
PYTHON
}

package_works() {
    expect 1 env PATH=/nowhere venv/bin/python visit.py
    expect 2 env PATH=/nowhere venv/bin/python visit.py
}

loads_only_its_own() { # MAPS
    local name
    if grep -E "/$libraries" "$1" | grep -v '/dunlin\.libs/'; then die "$1: these libraries are the system's"; fi
    for name in absl_time boost_json sodium sqlite3 zstd; do
        grep -q "/dunlin\.libs/lib$name-" "$1" || die "$1: lib$name is not loaded from the wheel"
    done
}

# Reads the names of bundled libraries. The licences of those that come with libcurl have the names of Debian's packages.
licence_names() {
    local file
    while read -r file; do
        if [[ $file =~ ^$libraries ]]; then
            echo "${BASH_REMATCH[1]}" | sed 's/crypto/ssl/; s/sqlite/sqlite3/'
        else
            dpkg -S "*/$(sed -E 's/-[0-9a-f]{8}//' <<<"$file")" | cut -d: -f1 | grep . || echo "$file"
        fi
    done
}

wheel() { # PYTHON
    local wheel name
    "$top/run" wheel "$1" | tee built
    wheel=$top/$(tail -n 1 built)
    [[ $wheel == *manylinux*.whl ]] || die "$wheel is no portable wheel"
    (($(stat -c %s "$wheel") < 24000000)) || die "$wheel has more than 24 MB"

    say 'install it, with no program on the PATH'
    new_environment "$1"
    time PATH=/nowhere venv/bin/pip install --no-index "$wheel"
    package_works
    PATH=$work/venv/bin:$PATH tool_works
    loads_only_its_own python.maps
    loads_only_its_own server.maps

    say 'each library has its licence'
    local site=(venv/lib/python3.??/site-packages)
    for name in cli11 nanobind robin_map $(ls "$site/dunlin.libs" | licence_names); do
        grep -qiE 'permission|redistribut|public.domain' "$site"/dunlin-*.dist-info/licenses/bundled/"$name.txt" ||
            die "the licence of $name is missing"
    done

    say 'the command also works outside of a virtual environment'
    venv/bin/pip install -q --no-index --target 'a folder' "$wheel"
    venv/bin/pip uninstall -q -y dunlin
    PATH=/nowhere PYTHONPATH='a folder' 'a folder/bin/dunlin' --version
}

# Without optimisation, to save time.
install_from_git() { # CMAKE-ARGUMENTS...
    block 'shell: requirement' docs/guides/install.md | sed "s|https:.*\.git@COMMIT|file://localhost$work/dunlin@main|" >requirements.txt
    CMAKE_ARGS="-DCMAKE_CXX_FLAGS_RELEASE=-O0 $*" venv/bin/pip install --no-cache-dir -r requirements.txt
}

from_git() {
    repository
    new_environment
    install_from_git
    package_works
    PATH=$work/venv/bin:$PATH tool_works
}

without_options() {
    repository
    new_environment
    install_from_git -DCMAKE_DISABLE_FIND_PACKAGE_{OpenSSL,CLI11}=ON
    package_works
    if grep -E '/lib(ssl|crypto)' python.maps; then die 'the package needs OpenSSL'; fi
    if PATH=$work/venv/bin dunlin help 2>said; then die 'the command works without CLI11'; fi
    grep 'apt-get install libcli11-dev' said

    say 'the command does not hide a dunlin that was installed with CMake'
    mkdir other
    cp /bin/echo other/dunlin
    expect 'status here' env PATH="$work/venv/bin:$work/other" dunlin status here
}

names_packages() { # REGEX CMAKE-ARGUMENTS...
    if install_from_git "${@:2}" >said 2>&1; then die 'pip did not fail'; fi
    sed -n '/CMake Error/,/apt-get/p' said
    grep -qE "apt-get install $1\$" said || die "$(cat said)"
    if grep -E 'Building CXX' said; then die 'pip has compiled something'; fi
}

missing() {
    repository
    new_environment
    names_packages 'libboost[0-9.]*-dev libboost-json[0-9.]*-dev libsodium-dev libsqlite3-dev libzstd-dev libabsl-dev libssl-dev libcli11-dev' \
        -DCMAKE_DISABLE_FIND_PACKAGE_{Boost,sodium,SQLite3,zstd,absl,OpenSSL,CLI11}=ON
    say 'no compiler, and no headers'
    CXX=no-such-compiler names_packages 'g\+\+ python3-dev libboost.* libzstd-dev libabsl-dev libssl-dev libcli11-dev' \
        -DCMAKE_DISABLE_FIND_PACKAGE_Python=ON -DCMAKE_FIND_ROOT_PATH="$work" -DCMAKE_FIND_ROOT_PATH_MODE_INCLUDE=ONLY
}

npm_package() {
    repository
    (cd dunlin && . <(block 'shell: npm' docs/guides/install.md))
    mkdir project
    cd project
    echo '{"type": "module"}' >package.json
    npm install --no-audit --no-fund ../dunlin/js/dunlin-*.tgz
    cmp "$top/LICENSE" node_modules/dunlin/LICENSE
    echo 'import {pathOf} from "dunlin"; console.log(pathOf("page", "a/b"))' >main.ts
    ../dunlin/js/node_modules/.bin/tsc --strict --module nodenext --lib es2022 main.ts # a project without the browser's types
    expect /page/a%2Fb node main.js
}

case ${1:-} in
wheel) wheel "${2:-python3}" ;;
git) from_git ;;
without_options | missing) "$1" ;;
npm) npm_package ;;
*) die 'packages.sh wheel [PYTHON], git, without_options, missing or npm' ;;
esac
say ok
