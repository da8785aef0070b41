name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"

permissions:
  contents: read

jobs:
  # Debian, because .ci/run takes Valkey from its packages.
  all:
    runs-on: ubuntu-latest
    container:
      image: node:20-bookworm
      options: --init
    timeout-minutes: ${{ github.event_name == 'schedule' && 300 || 90 }}
    env:
      REQUIRE_PEERS: "1"
    steps:
      - uses: actions/checkout@v4
      # The checkout belongs to the host's user, and the container runs as root.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Redis, older versions of Valkey, and other builds of Node come from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: github.event_name != 'schedule'
        run: .ci/run
      # The number of the day, spaced like the seeds of --seeds, so that no two days simulate the same ones.
      - if: github.event_name == 'schedule'
        run: |
          day=$(($(date +%s) / 86400))
          TREE_SEED=$((day * 10001)) .ci/run --full

  # The tests of the program need POSIX and, in places, Linux. The library runs everywhere.
  library:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        node: ["20", "lts/*"]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: npm ci
      - run: npm run check
      - run: npm start -- --version
      - if: runner.os == 'Linux'
        run: npm run test:file -- tests/server/in-process tests/server/testing
      # Only the quick tier is portable.
      - if: runner.os != 'Linux'
        shell: bash
        run: git ls-files 'tests/server/in-process/*.test.ts' 'tests/server/testing/*.test.ts' ':!*.system.test.ts' | xargs node scripts/test.mjs
