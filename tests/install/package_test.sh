#!/usr/bin/env bash
# package_test: builds the Debian packages and checks their contents. Nothing is installed: they are
# unpacked into a directory, and the programs run from there.
#
#   tests/install/package_test.sh [BUILD DIRECTORY [PACKAGES]]
#
# The default is build/release, which must be built. PACKAGES is a folder of finished packages.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit 1
. tests/install/checks.sh
BUILD=$(realpath "${1:-build/release}")
WORK=$(realpath "$(mktemp -d "${TMPDIR:-/tmp}/troupe-package.XXXXXX")")
ROOT=$WORK/root
PACKAGES=$(realpath "${2:-$WORK/packages}")
NODE=
finish() {
  [ -z "$NODE" ] || kill "$NODE" 2>/dev/null
  rm -rf "$WORK"
}
trap finish EXIT

pack() {
  (cd "$WORK" && cpack --config "$BUILD/CPackConfig.cmake" -B "$PACKAGES") &&
    ls "$PACKAGES"/troupe_*.deb "$PACKAGES"/troupe-dev_*.deb
}

unpack() {
  local package
  for package in "$PACKAGES"/*.deb; do dpkg-deb -x "$package" "$ROOT" || return 1; done
  dpkg-deb -e "$PACKAGES"/troupe_*.deb "$WORK/control"
}

has_files() {
  local file
  for file in "$@"; do
    [ -e "$ROOT/$file" ] || { echo "$file is missing"; return 1; }
  done
}

cited_pages_exist() {
  local pages
  mapfile -t pages < <(grep -rhoE '(usr/)?share/doc/troupe[a-zA-Z/-]*\.md' "$ROOT/etc" "$ROOT/lib" \
    "$ROOT/usr/include/troupe/README.md" | sed 's|^share|usr/share|' | sort -u)
  [ "${#pages[@]}" -gt 0 ] && has_files "${pages[@]}"
}

keeps_settings() {
  grep -qx /etc/troupe/node.toml "$WORK/control/conffiles" &&
    grep -qx /etc/logrotate.d/troupe "$WORK/control/conffiles"
}

# dpkg-shlibdeps generates the library dependencies.
names_libraries() {
  grep '^Depends:' "$WORK/control/control" | grep librocksdb | grep adduser | grep -vF libstdc++
}

# A program also starts here with the libraries of the installed compiler, so this checks which
# ones the loader chooses. With -r, it also resolves every symbol.
uses_own_runtime() {
  local program loaded
  for program in "$ROOT"/usr/bin/*; do
    loaded=$(ldd -r "$program" 2>&1) || return
    echo "$loaded"
    grep -qF "libstdc++.so.6 => $ROOT/" <<<"$loaded" &&
      grep -qF "libgcc_s.so.1 => $ROOT/" <<<"$loaded" &&
      ! grep -E 'not found|undefined symbol' <<<"$loaded" || return
  done
}

has_sound_scripts() {
  local script
  for script in postinst prerm postrm; do
    [ -x "$WORK/control/$script" ] && sh -n "$WORK/control/$script" || return 1
  done
}

# systemd-analyze requires the program to exist at the unit's path.
verify_unit() {
  sed "s|ExecStart=/usr|ExecStart=$ROOT/usr|; s|^User=.*|User=root|; s|^Group=.*|Group=root|" \
    "$ROOT/lib/systemd/system/troupe.service" >"$WORK/troupe.service"
  systemd-analyze verify --man=no "$WORK/troupe.service"
}

# An unknown setting is only a warning, so any line about this unit counts as a failure.
verify_worker_unit() {
  local report
  sed -n '/^.\{3\}ini$/,/^.\{3\}$/p' docs/how-to/deploy.md |
    sed '1d; $d; s|^ExecStart=[^ ]*|ExecStart=/bin/true|' >"$WORK/worker.service"
  report=$(systemd-analyze verify --man=no "$WORK/worker.service" 2>&1) &&
    [[ $report != *worker.service* ]] && return
  echo "$report"
  return 1
}

is_ready() {
  "$ROOT/usr/bin/troupectl" --endpoints "127.0.0.1:$1" --timeout 1 status | grep -q " ready"
}

# Uses the packaged settings, except for the ports and the directory.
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

# The manual installs and packages after ./run build, which does not build every target.
run_builds_installed_libraries() {
  local targets inputs library
  read -ra targets < <(sed -n 's/^INSTALLED=(\(.*\))$/\1/p' run)
  inputs=$(ninja -C "$BUILD" -t commands "${targets[@]}") || return
  while read -r library; do
    grep -qF " qc ${library#"$BUILD"/} " <<<"$inputs" || { echo "not built: $library" && return 1; }
  done < <(grep -oE "$BUILD/[^\"]*\.a" "$BUILD/cmake_install.cmake")
}

check "./run build builds every installed library" run_builds_installed_libraries
[ $# -ge 2 ] || check "cpack builds both packages" pack || exit 1
check "the Debian packages can be unpacked" unpack || exit 1
check "they install only into /etc, /lib and /usr" diff <(ls "$ROOT") <(printf '%s\n' etc lib usr)
check "troupe has the programs, services, settings, log rotation and documentation" \
  has_files usr/bin/trouped usr/bin/troupectl usr/bin/troupe-simulator \
  lib/systemd/system/troupe.service \
  lib/systemd/system/troupe-{backup.service,backup.timer,restart.service} etc/troupe/backup.env \
  etc/troupe/node.toml etc/logrotate.d/troupe usr/share/doc/troupe/README.md \
  usr/share/troupe/prometheus/alerts.yml usr/share/troupe/grafana/troupe.json \
  usr/share/man/man1/troupectl.1 usr/share/man/man1/trouped.1 \
  usr/share/bash-completion/completions/troupectl
# The library directory, relative to the root; its name depends on the distribution.
LIBRARIES=$(cd "$ROOT" && dirname "$(find usr -name pkgconfig)")
check "troupe-dev has headers, libraries, package files, the manual and examples" \
  has_files usr/include/troupe/{README.md,processor.hpp,node.hpp,raft/types.hpp} \
  usr/share/doc/troupe-dev/{docs/reference/{cpp,errors}.md,examples/tags/tags.hpp} \
  "$LIBRARIES/libtroupe_raft.a" "$LIBRARIES/cmake/troupe/troupeConfig.cmake" \
  "$LIBRARIES/pkgconfig/troupe.pc"
check "both have the licences of the libraries that are compiled in" \
  has_files usr/share/doc/troupe{,-dev}/licenses/{libcli11-dev,nlohmann-json3-dev}
check "the pages that settings and services refer to are in the packages" cited_pages_exist
check "changed settings survive an upgrade" keeps_settings
check "the package depends on the programs' libraries, except libstdc++" names_libraries
check "the programs load libstdc++ and libgcc_s from the package" uses_own_runtime
check "troupe has the licence of those libraries" \
  grep "GCC RUNTIME LIBRARY EXCEPTION" "$ROOT/usr/share/doc/troupe/licenses/gcc-runtime"
check "the maintainer scripts are executable and parse" has_sound_scripts
command -v systemd-analyze >/dev/null && check "systemd takes the unit" verify_unit
command -v systemd-analyze >/dev/null && check "systemd takes the worker unit" verify_worker_unit
check "a node runs with the settings from the package, and stops on SIGTERM" run_node
check "the command of the StatefulSet forms a cluster" \
  env TROUPED="$ROOT/usr/bin/trouped" TROUPECTL="$ROOT/usr/bin/troupectl" \
  PYTHONPATH=tests/process python3 tests/install/stateful_set_test.py
[ "$FAILED" -eq 0 ]
