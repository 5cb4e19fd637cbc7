#!/usr/bin/env bash
# package_test: makes the Debian packages and looks into them. Nothing is installed: they are
# unpacked into a directory, and the programs run from there.
#
#   tests/install/package_test.sh [BUILD DIRECTORY]     default: build/release, which must be built
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit 1
BUILD=$(realpath "${1:-build/release}")
WORK=$(mktemp -d "${TMPDIR:-/tmp}/troupe-package.XXXXXX")
ROOT=$WORK/root
FAILED=0
NODE=
finish() {
  [ -z "$NODE" ] || kill "$NODE" 2>/dev/null
  rm -rf "$WORK"
}
trap finish EXIT

# check NAME COMMAND…: one line, and everything the command said when it failed.
check() {
  local name=$1
  shift
  if "$@" >"$WORK/output" 2>&1; then
    echo "ok      $name"
  else
    FAILED=$((FAILED + 1))
    cat "$WORK/output"
    echo "failed  $name"
    return 1
  fi
}

pack() {
  (cd "$WORK" && cpack --config "$BUILD/CPackConfig.cmake" -B "$WORK/packages") &&
    ls "$WORK"/packages/troupe_*.deb "$WORK"/packages/troupe-dev_*.deb
}

unpack() {
  local package
  for package in "$WORK"/packages/*.deb; do dpkg-deb -x "$package" "$ROOT" || return 1; done
  dpkg-deb -e "$WORK"/packages/troupe_*.deb "$WORK/control"
}

has_files() {
  local file
  for file in "$@"; do
    [ -e "$ROOT/$file" ] || { echo "lacks $file"; return 1; }
  done
}

keeps_settings() {
  grep -qx /etc/troupe/node.toml "$WORK/control/conffiles" &&
    grep -qx /etc/logrotate.d/troupe "$WORK/control/conffiles"
}

# Libraries come from dpkg-shlibdeps: a program that needs one more has it named.
names_libraries() {
  grep '^Depends:' "$WORK/control/control" | grep librocksdb | grep -q adduser
}

has_sound_scripts() {
  local script
  for script in postinst prerm postrm; do
    [ -x "$WORK/control/$script" ] && sh -n "$WORK/control/$script" || return 1
  done
}

# It wants the program where the unit names it.
verify_unit() {
  sed "s|ExecStart=/usr|ExecStart=$ROOT/usr|; s|^User=.*|User=root|; s|^Group=.*|Group=root|" \
    "$ROOT/lib/systemd/system/troupe.service" >"$WORK/troupe.service"
  systemd-analyze verify --man=no "$WORK/troupe.service"
}

is_ready() {
  "$ROOT/usr/bin/troupectl" --endpoints "127.0.0.1:$1" --timeout 1 status | grep -q " ready"
}

# With the settings that come with it, but for ports and directory.
run_node() {
  local port=$((18000 + RANDOM % 10000)) tries
  sed "s|7101|$((port + 1))|; s|8101|$port|; s|/var/lib/troupe|$WORK|" \
    "$ROOT/etc/troupe/node.toml" >"$WORK/node.toml"
  "$ROOT/usr/bin/trouped" --config "$WORK/node.toml" &
  NODE=$!
  for tries in $(seq 100); do
    is_ready "$port" && break
    sleep 0.2
  done
  kill "$NODE" && wait "$NODE"
  local code=$?
  NODE=
  [ "$code" -eq 0 ] && [ "$tries" -lt 100 ]
}

check "cpack makes both packages" pack || exit 1
check "they can be unpacked" unpack || exit 1
check "the programs are a service with settings, logs that are rotated, and pages" \
  has_files usr/bin/trouped usr/bin/troupectl lib/systemd/system/troupe.service \
  lib/systemd/system/troupe-backup.{service,timer} etc/troupe/backup.env \
  etc/troupe/node.toml etc/logrotate.d/troupe usr/share/doc/troupe/operating.md \
  usr/share/troupe/prometheus/alerts.yml usr/share/troupe/grafana/troupe.json \
  usr/share/man/man1/troupectl.1 usr/share/man/man1/trouped.1 \
  usr/share/bash-completion/completions/troupectl
# Relative to the root: lib, or what the distribution calls it.
LIBRARIES=$(cd "$ROOT" && dirname "$(find usr -name pkgconfig)")
check "developers get headers, libraries and what finds them" \
  has_files usr/include/troupe/groups/node.hpp usr/include/troupe/raft/machine.hpp \
  "$LIBRARIES/libtroupe_raft.a" "$LIBRARIES/cmake/troupe/troupeConfig.cmake" \
  "$LIBRARIES/pkgconfig/troupe.pc"
check "changed settings survive an upgrade" keeps_settings
check "the libraries that the programs need are named" names_libraries
check "what runs at installation is sound" has_sound_scripts
command -v systemd-analyze >/dev/null && check "systemd takes the unit" verify_unit
check "a node runs with the settings that come with it, and stops on SIGTERM" run_node
check "the command of the StatefulSet forms a cluster" \
  env TROUPED="$ROOT/usr/bin/trouped" PYTHONPATH=tests/process \
  python3 tests/install/stateful_set_test.py
[ "$FAILED" -eq 0 ]
