name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  executable:
    strategy:
      matrix:
        include:
          - { os: ubuntu-latest, name: linux-x64 }
          - { os: ubuntu-24.04-arm, name: linux-arm64 }
          - { os: macos-latest, name: macos-arm64 }
          - { os: windows-latest, name: windows-x64.exe }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: "26"
      - run: npm run executable -- --output release/valkey-ts-${{ matrix.name }}
        shell: bash
      - name: It serves
        shell: bash
        run: |
          program=release/valkey-ts-${{ matrix.name }}
          "$program" --save '' &
          for _ in $(seq 30); do "$program" --ping && break; sleep 1; done
          "$program" --ping
          kill $!
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.name }}
          path: release/

  tarball:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: "20"
      - run: mkdir release && npm pack --pack-destination release
      - name: It works in an empty project
        run: |
          mkdir "$RUNNER_TEMP/project" && cd "$RUNNER_TEMP/project"
          npm init --yes
          npm install "$GITHUB_WORKSPACE/release/valkey-ts-${GITHUB_REF_NAME#v}.tgz"
          node --input-type=module -e "import { createServer } from 'valkey-ts'; await (await createServer()).close()"
          node_modules/.bin/valkey-ts exec -- node_modules/.bin/valkey-ts cli eval 'return 6 * 7' 0 | grep -x 42
      - uses: actions/upload-artifact@v4
        with:
          name: tarball
          path: release/

  publish:
    needs: [executable, tarball]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: sha256sum valkey-ts-* > SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --repo "$GITHUB_REPOSITORY" valkey-ts-* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
