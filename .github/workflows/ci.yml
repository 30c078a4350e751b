name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-latest
    container:
      image: node:20-bookworm # Debian 12, with g++ 12, git, Python 3.11 and Node.js
      options: --init # tests wait until orphaned processes are gone
    timeout-minutes: 90
    env:
      DUNLIN_CACHE: /tmp/dunlin-cache
      DUNLIN_CACHE_SIZE: 1G
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the last release is built from the history
          persist-credentials: false
      - uses: actions/setup-go@v6 # for actionlint
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v2 # for a Python without the GIL
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: ${{ env.DUNLIN_CACHE }}
          key: dunlin-${{ github.sha }}
          restore-keys: dunlin-
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  # The other tests use calls that only Linux has, to inject faults and to watch processes.
  macos:
    runs-on: macos-15
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - run: brew install boost libsodium sqlite zstd abseil openssl@3 cli11
      - run: pip wheel --wheel-dir build/dist .
      - run: pip install build/dist/*.whl -r tests/python/requirements.txt
      - run: dunlin --version
      - run: pytest tests/python/test_manual.py tests/python/test_platform.py

  wheels:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        python: ["3.11", "3.12", "3.13", "3.14", "3.14t"]
    runs-on: ${{ matrix.runner }}
    container: python:${{ matrix.python == '3.14t' && '3.14' || matrix.python }}-bookworm
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - if: matrix.python == '3.14t' # the official images have no such Python
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - if: matrix.python == '3.14t'
        run: |
          micromamba create -y -q -p /opt/free --override-channels -c conda-forge python-freethreading=3.14
          ln -s /opt/free/bin/python3.14t /usr/local/bin/
      - run: bash tests/consumers/packages.sh wheel python${{ matrix.python }} # builds the wheel, installs it and tries it
      - uses: actions/upload-artifact@v4
        with:
          name: wheel-${{ matrix.python }}-${{ matrix.runner }}
          path: build/dist/*.whl
          if-no-files-found: error
