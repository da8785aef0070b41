name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  # release.yml publishes nothing unless this workflow passes.
  workflow_call:

permissions:
  contents: read

jobs:
  # A pull request that changes only the manual gets fewer tests. Its merge, like a release, gets them all.
  changes:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      only-manual: ${{ steps.compare.outputs.only-manual }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 2
      # HEAD merges the pull request into its base.
      - id: compare
        if: github.event_name == 'pull_request'
        shell: bash
        run: |
          others=$(git diff --name-only --no-renames HEAD^ HEAD -- ':(glob,exclude)*.md' ':(glob,exclude)docs/*.md' ':(glob,exclude)docs/development/*.md' ':!tests/README.md')
          if [ -z "$others" ]; then echo only-manual=yes >>"$GITHUB_OUTPUT"; fi

  # Debian, because .ci/run takes Valkey from its packages.
  all:
    needs: changes
    runs-on: ubuntu-latest
    container:
      image: node:26-trixie
      # Tests create namespaces and mounts, and run servers as other users.
      options: --init --privileged
    strategy:
      fail-fast: false
      matrix:
        # Once a day, each part of the full run gets a job.
        part: ${{ fromJSON(github.event_name == 'schedule' && '["package","programs","data","disk","simulations","migrations","faults","server","portable"]' || '[""]') }}
    timeout-minutes: 90
    env:
      REQUIRE_PEERS: "1"
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      # The checkout belongs to the host's user, and the container runs as root.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Redis, older versions of Valkey, and other builds of Node come from conda-forge.
      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3.2.1
        with:
          init-shell: none
      - if: needs.changes.outputs.only-manual
        run: .ci/run --manual
      - if: github.event_name != 'schedule' && !needs.changes.outputs.only-manual
        run: .ci/run
      # The number of the day, spaced like the seeds of --seeds, so that no two days simulate the same ones.
      - if: github.event_name == 'schedule'
        run: |
          day=$(($(date +%s) / 86400))
          TREE_SEED=$((day * 10001)) .ci/run --full ${{ matrix.part }}

  # The bundled packages are among the root's devDependencies.
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: npm audit --audit-level=moderate

  # The tests of the program need POSIX and, in places, Linux. The library and exec run everywhere.
  library:
    needs: changes
    if: ${{ !needs.changes.outputs.only-manual }}
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version: "26"
          cache: npm
      - run: npm ci
      - run: npm run check
      - run: npm start -- --version
      - name: exec, without and with a report
        shell: bash
        working-directory: tests/fixtures/hosted
        run: |
          # Runs a suite that exits with $1, and checks the exit code and output of exec.
          suite() {
            local status=0 output
            output=$(node ../../../dist/bundle/main.js exec -- npm test -- "$1") || status=$?
            echo "$output"
            test "$status" = "$1"
            grep -q '^visits: 1' <<<"$output"
          }
          suite 0
          suite 3
          export VALKEY_TS_REPORT=$RUNNER_TEMP/reports
          suite 0
          test ! -e "$VALKEY_TS_REPORT"
          suite 3
          grep -q '</html>' "$VALKEY_TS_REPORT"/*.html
      - if: runner.os == 'Linux'
        run: npm run test:file -- tests/in-process tests/testkit
      # Only the quick tier is portable.
      - if: runner.os != 'Linux'
        shell: bash
        run: git ls-files 'tests/in-process/*.test.ts' 'tests/testkit/*.test.ts' ':!*.system.test.ts' | xargs node scripts/test.mjs
