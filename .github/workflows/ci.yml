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
          fetch-depth: 0 # the earlier releases are built from the history
          persist-credentials: false
      - uses: actions/setup-go@v6 # for actionlint
        with:
          go-version: stable
          cache: false
      - uses: actions/cache@v4
        with:
          path: ${{ env.DUNLIN_CACHE }}
          key: dunlin-${{ github.sha }}
          restore-keys: dunlin-
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
