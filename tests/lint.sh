# What `./run lint` does; sourced by ./run. The linters check the files that are new since release 0.2, committed or not.
# Older files are exempt, also after a move. The versions are fixed, so that every machine finds the same.
. tests/count.sh
. tests/web/tools.sh
release=f4e347cb
python_linters=(ruff==0.17.8 mypy==2.5.0 nanobind==3.1.0) # clang-tidy needs the headers of nanobind

new_files() { # REGEX
    { git diff --name-only --find-renames --diff-filter=A $release && git ls-files --others --exclude-standard; } | grep -E "$1" || true
}

# Most of the time goes into the headers of Boost. So the files are read in few units, the largest first.
units_of() { # FILES...
    local file
    for file; do
        if [[ $file =~ ^(lib/gateway|lib/space|lib|cli|python|tests/(crdt|fuzz|gateway|lib|sim)|tests)/ ]]; then
            echo "${BASH_REMATCH[1]} $file"
        elif [[ $file =~ ^(crdt|net)/ ]]; then
            echo "crdt_and_net $file"
        else
            echo "programs $file"
        fi
    done | awk '{ unit[$1] = unit[$1] " " $2; ++size[$1] } END { for (name in unit) print size[name] unit[name] }' |
        sort -rn | cut -d ' ' -f 2-
}

tidy_finds_nothing() { # FILES...
    local names
    names=$(basename -a "$@" | paste -sd '|')
    units_of "$@" | xargs -L 1 -P "$jobs" bash tests/clang_tidy.sh "--header-filter=/($names)$" "$top/build/quick/include"
}

lint_cpp() {
    local files whole
    files=$(new_files '\.[ch]pp$')
    [ -n "$files" ] || return 0
    ensure_packages
    if command -v apt-get >/dev/null; then install_missing absent clang-format-14 clang-tidy-19 libhiredis-dev libnghttp2-dev; fi
    check clang-format clang-format-14 --dry-run --Werror $files
    # These do not compile by themselves: they are templates for the manual's blocks, wrong on purpose, or instrumented.
    # The programs of a release are written as users write theirs, and include each other.
    whole=$(grep -vE '^tests/(released/[^/]+|snippets|crdt/compile_errors|points|gateway/points)/' <<<"$files") || return 0
    configure quick # this creates the include folder with dunlin/ in it
    install_python_linters
    CPLUS_INCLUDE_PATH=$(build/lint/bin/python -c \
        'import nanobind, sysconfig; print(nanobind.include_dir(), sysconfig.get_path("include"), sep=":")') \
        check clang-tidy tidy_finds_nothing $whole
}

install_python_linters() {
    if [ "$(cat build/lint/installed 2>/dev/null)" = "${python_linters[*]}" ]; then return 0; fi
    if [ -n "${DUNLIN_NO_INSTALL:-}" ]; then die "Please install, in a virtual environment build/lint: ${python_linters[*]}"; fi
    ensure_python python3
    say "Installing ${python_linters[*]} in build/lint"
    python3 -m venv --clear build/lint
    build/lint/bin/pip install -q --disable-pip-version-check "${python_linters[@]}"
    echo "${python_linters[*]}" >build/lint/installed
}

lint_python() {
    local files typed
    files=$(new_files '\.pyi?$')
    [ -n "$files" ] || return 0
    install_python_linters
    check ruff build/lint/bin/ruff check --no-cache $files
    typed=$(grep -v '^tests/' <<<"$files") || return 0
    check mypy build/lint/bin/mypy --cache-dir build/lint/cache --disallow-untyped-defs --follow-imports=silent \
        --ignore-missing-imports $typed
}

# The configuration is copied next to the packages that it imports.
lint_javascript() {
    local files
    files=$(new_files '\.[cm]?js$')
    [ -n "$files" ] || return 0
    has_node || die "Please install Node.js 20 or newer, with npm."
    install_npm_packages
    cp js/eslint.config.js build/js/eslint.config.js
    check eslint build/js/node_modules/.bin/eslint --config build/js/eslint.config.js --max-warnings 0 $files
    check tsc build/js/node_modules/.bin/tsc --project js --outDir build/js/types
}

lint_workflows() {
    if ! command -v actionlint >/dev/null && [ ! -x build/tools/actionlint ]; then
        if [ -n "${DUNLIN_NO_INSTALL:-}" ] || ! command -v go >/dev/null; then
            skipped=$((skipped + 1))
            name_skips <<<'the workflows: install actionlint, or Go, which can build it'
            return
        fi
        GOBIN=$top/build/tools go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.7
    fi
    PATH=$top/build/tools:$PATH check actionlint actionlint .github/workflows/*.yml
}

if git cat-file -e "$release^{commit}" 2>/dev/null; then
    lint_cpp
    lint_python
    lint_javascript
else
    skipped=1
    name_skips <<<"the linters: without commit $release, it is unknown which files are new. Run: git fetch --unshallow"
fi
lint_workflows
result
