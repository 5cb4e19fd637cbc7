# Builds and tests the packages for x86-64 and ARM64. A version tag also gets a draft release.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  package:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        # A Debian package depends on the libraries of the release that built it, so each release
        # gets its own. The other packages come from the portable build.
        debian: [12, 13]
        portable: [0, 1]
        exclude:
          - {debian: 13, portable: 1}
    runs-on: ${{ matrix.runner }}
    container: debian:${{ matrix.debian }}
    timeout-minutes: 90
    env:
      TROUPE_COMMIT: ${{ github.sha }}
      TROUPE_PORTABLE: ${{ matrix.portable }}
    steps:
      - uses: actions/checkout@v5
      - run: apt-get update -qq && apt-get install -y -qq ca-certificates
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - if: matrix.portable == 0
        run: scripts/install_tools.sh
      - run: ./run package
      - run: tests/install/server_packages_test.sh build/release build/packages
      - name: Add the Debian release to the file names
        if: matrix.portable == 0
        run: for file in build/packages/*.deb; do mv "$file" "${file%.deb}_debian${{ matrix.debian }}.deb"; done
      - uses: actions/upload-artifact@v6
        with:
          name: packages-${{ runner.arch }}-${{ matrix.debian }}-${{ matrix.portable }}
          path: build/packages/${{ matrix.portable == 1 && '*' || '*.deb' }}
          if-no-files-found: error

  release:
    if: github.ref_type == 'tag'
    needs: package
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          # Both portable builds contain the SDKs, which do not depend on the processor.
          mkdir files
          for build in packages-*; do cp "$build"/* files; done
          (cd files && sha256sum troupe* > SHA256SUMS)
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes files/*
