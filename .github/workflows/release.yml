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

  publish:
    needs: executable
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
