# Runs the gate for each change, and all tests every night. CONTRIBUTING.md describes both.
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: test-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # Tests create network and mount namespaces, and killed nodes need a process that reaps them.
      options: --privileged --init --shm-size 1g
    timeout-minutes: 360
    env:
      CCACHE_DIR: /var/cache/ccache
      RELEASES: /var/cache/troupe-releases
      RUNS_ALL: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    steps:
      # Without git, the checkout would be an archive, and every file would count as changed.
      - name: Install git
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git zstd
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: scripts/install_tools.sh
      - uses: actions/cache@v5
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ env.RUNS_ALL }}-${{ github.sha }}
          restore-keys: ccache-${{ env.RUNS_ALL }}-
      - if: env.RUNS_ALL == 'false'
        run: .ci/run
        timeout-minutes: 90
      # For the Nacos clients. conda-forge's Go and Maven are older than the clients require.
      - if: env.RUNS_ALL == 'true'
        uses: actions/setup-go@v6
        with:
          go-version-file: tests/clients/go/go.mod
          cache: false
      - if: env.RUNS_ALL == 'true'
        name: Install Java and Maven
        working-directory: /opt
        run: |
          micromamba create --yes --prefix "$PWD/java" --override-channels --channel conda-forge \
            openjdk=25 maven
          micromamba run --prefix "$PWD/java" mvn --batch-mode --quiet dependency:unpack \
            -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin -DoutputDirectory=.
          ln -s "$PWD"/java/bin/java "$PWD"/java/bin/javac "$PWD"/apache-maven-*/bin/mvn /usr/local/bin
      # For the upgrade tests. They are saved at once, so that a failed test does not lose them.
      - if: env.RUNS_ALL == 'true'
        id: releases
        uses: actions/cache/restore@v5
        with:
          path: ${{ env.RELEASES }}
          key: releases-${{ hashFiles('tests/install/released/commits.txt') }}
          restore-keys: releases-
      - if: env.RUNS_ALL == 'true'
        run: tests/install/build_releases.sh "$RELEASES"
      - if: env.RUNS_ALL == 'true' && steps.releases.outputs.cache-hit != 'true'
        uses: actions/cache/save@v5
        with:
          path: ${{ env.RELEASES }}
          key: ${{ steps.releases.outputs.cache-primary-key }}
      - if: env.RUNS_ALL == 'true'
        run: TROUPE_RELEASED="$RELEASES" ./test all
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs
          path: |
            build/*.log
            build/logs/
