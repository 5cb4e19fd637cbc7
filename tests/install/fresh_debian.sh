#!/usr/bin/env bash
# fresh_debian: tests the package from installation to purge on three fresh Debian 12 systems. Each
# runs systemd in its own namespaces, and they share a private loopback network. Takes a few minutes
# and is not part of ./test. Requires root, cgroup2, a Debian mirror, mmdebstrap, bubblewrap and
# micromamba. troupe-dev must be in the same directory as PACKAGE.deb, where cpack puts it.
#
#   tests/install/fresh_debian.sh PACKAGE.deb [ROOT.tar]     ROOT.tar is created if it is missing
set -euo pipefail
PACKAGE=$(realpath "${1:?usage: fresh_debian.sh PACKAGE.deb [ROOT.tar]}")
SOURCES=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
# shellcheck source=tests/install/steps.sh
. "$SOURCES/tests/install/steps.sh"
WORK=$(mktemp -d "${TMPDIR:-/tmp}/troupe-fresh.XXXXXX")
TARBALL=${2:-$WORK/root.tar}
CGROUP=$(findmnt -fnt cgroup2 -o TARGET)$(sed -n 's/^0:://p' /proc/self/cgroup)/${WORK##*/}
ENDPOINTS=127.0.0.1:8101,127.0.0.2:8101,127.0.0.3:8101
INIT=()
TOKEN=
exec 3>&1 >"$WORK/output" 2>&1

finish() {
  local code=$?
  set +e
  if [ "$code" -ne 0 ]; then
    [ "${#INIT[@]}" -eq 0 ] || on 1 journalctl --no-pager -n 20
    show_failure
  fi
  kill -KILL "${INIT[@]}"
  wait
  find "$CGROUP" -depth -type d -delete
  rm -rf --one-file-system "$WORK"
}
trap finish EXIT

CLEAN=(env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive container=bwrap)
# Kernel settings are read-only.
WALLS=(--dev /dev --proc /proc --ro-bind /proc/sys /proc/sys --ro-bind /sys /sys --tmpfs /run
  --unshare-pid --unshare-ipc --unshare-uts --die-with-parent --chdir /)
for name in CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP SYS_ADMIN \
  SYS_CHROOT SYS_PTRACE MKNOD AUDIT_WRITE; do
  WALLS+=(--cap-add "CAP_$name")
done

# inside ROOT COMMAND…: runs the command without systemd, on the host's network.
inside() {
  bwrap --cap-drop ALL --bind "$WORK/$1" / "${WALLS[@]}" --ro-bind /etc/hosts /etc/hosts \
    "${CLEAN[@]}" "${@:2}"
}

on() { nsenter --target "${INIT[$1]}" -m -u -i -n -p -r -w "${CLEAN[@]}" "${@:2}"; }

ctl() {
  on 1 TROUPE_PASSWORD='open sesame' TROUPE_TOKEN="$TOKEN" troupectl --endpoints "$ENDPOINTS" \
    --tls-authority /etc/troupe/authority.pem "$@"
}

each() { for node in 1 2 3; do "$1" "$node" "${@:2}"; done; }

prepare() {
  [ -f "$TARBALL" ] || unshare --mount mmdebstrap --mode=root --variant=minbase \
    --include=systemd,systemd-sysv,dbus bookworm "$TARBALL"
  mkdir "$WORK/image"
  tar -C "$WORK/image" -xf "$TARBALL"
  cp "$PACKAGE" "$WORK/image/opt/package.deb"
  cp "${PACKAGE%/*}/troupe-dev_${PACKAGE##*/troupe_}" "$WORK/image/opt/dev.deb"
  inside image apt-get update
  inside image apt-get install -y --no-install-recommends --download-only /opt/package.deb
}

boot() {
  local network=(bwrap --unshare-net)
  [ "$1" -eq 1 ] || network=(nsenter --target "${INIT[1]}" --net bwrap)
  cp -a "$WORK/image" "$WORK/$1"
  mkdir -p "$CGROUP/$1"
  (
    echo 0 >"$CGROUP/$1/cgroup.procs"
    exec "${network[@]}" --cap-drop ALL --bind "$WORK/$1" / "${WALLS[@]}" --unshare-cgroup \
      --bind "$CGROUP/$1" /sys/fs/cgroup --as-pid-1 "${CLEAN[@]}" /lib/systemd/systemd
  ) &
  INIT[$1]=$(soon pgrep -P $!)
  soon grep -qx systemd "/proc/${INIT[$1]}/comm"
  soon on "$1" systemctl is-active --quiet multi-user.target
}

configure() {
  cp "$WORK"/1/root/tls/{authority.pem,node-"$1".*} "$WORK/$1/etc/troupe"
  on "$1" chown troupe "/etc/troupe/node-$1.key"
  sed -i '/^node-id\|^members\|^http/d' "$WORK/$1/etc/troupe/node.toml"
  cat >>"$WORK/$1/etc/troupe/node.toml" <<END
node-id = $1
members = "1=127.0.0.1:7101,2=127.0.0.2:7101,3=127.0.0.3:7101"
http = "127.0.0.$1:8101"
tls-authority = "/etc/troupe/authority.pem"
tls-certificate = "/etc/troupe/node-$1.pem"
tls-key = "/etc/troupe/node-$1.key"
auth = true
auth-token-key = "$(printf '%032d' 0 | base64)"
auth-identity-key = "Troupe-Server"
auth-identity-value = "swordfish"
END
}

form() {
  each on systemctl enable --now troupe
  TOKEN=
  ctl --timeout 60 user first-admin
  TOKEN=$(soon ctl login nacos)
}

first_start() {
  on 1 troupectl certificates /root/tls 1=127.0.0.1 2=127.0.0.2 3=127.0.0.3
  each configure
  form
  ctl kv put greeting hello
}

main_pid() { on 1 systemctl show --value -p MainPID troupe; }

is_confined() {
  on 1 grep -q '^Seccomp:.2' "/proc/$(main_pid)/status"
  on 1 grep -q '^CapBnd:.0*$' "/proc/$(main_pid)/status"
  on 1 findmnt --task "$(main_pid)" --options ro /
}

upgrade() {
  local before
  before=$(main_pid)
  on 1 dpkg -i /opt/package.deb
  [ "$(main_pid)" = "$before" ]
  on 1 systemctl stop troupe
  [ "$(on 1 systemctl show --value -p Result troupe)" = success ]
  on 1 systemctl start troupe
  on 1 systemctl kill --signal KILL troupe
  soon ctl doctor
}

back_up() {
  if on 1 systemctl start troupe-backup; then return 1; fi
  on 1 test -s /var/backups/troupe/FAILED
  printf '%s\n' "TROUPE_ENDPOINTS=$ENDPOINTS" TROUPE_TLS_AUTHORITY=/etc/troupe/authority.pem \
    TROUPE_BACKUP_USER=nacos "TROUPE_PASSWORD='open sesame'" KEEP=1 \
    >>"$WORK/1/etc/troupe/backup.env"
  on 1 systemctl start troupe-backup
  on 1 systemctl start troupe-backup
  BACKUP=/var/backups/troupe/$(on 1 ls /var/backups/troupe)
  [[ $BACKUP == */000002-*.backup ]]
}

# The second system keeps backups on a separate disk, mounted before the installation.
install_package() {
  on 2 mkdir /var/backups/troupe
  on 2 mount -t tmpfs -o mode=755 tmpfs /var/backups/troupe
  each on apt-get install -y --no-install-recommends /opt/package.deb
}

timer() {
  local settings=$WORK/2/etc/systemd/system/troupe-backup.timer.d
  cp "$WORK/1/etc/troupe/backup.env" "$WORK/2/etc/troupe"
  if on 2 systemctl start troupe-backup; then return 1; fi
  soon on 2 journalctl --no-pager --grep '/var/backups/troupe cannot be written'
  on 2 chown troupe /var/backups/troupe
  on 2 systemctl enable --now troupe-backup.timer
  on 2 systemctl show -p NextElapseUSecRealtime troupe-backup.timer | grep ':00:00 '
  mkdir "$settings"
  printf '%s\n' '[Timer]' 'OnCalendar=*:*:0/5' AccuracySec=1s >"$settings/often.conf"
  on 2 systemctl daemon-reload
  on 2 systemctl restart troupe-backup.timer
  soon on 2 sh -c 'ls /var/backups/troupe/00000[2-9]-*.backup'
  on 2 systemctl stop troupe-backup.timer
  rm -r "$settings"
  on 2 systemctl daemon-reload
}

restore() {
  each on systemctl stop troupe
  each on rm -r /var/lib/troupe/node
  form
  ctl restore --user nacos --replace "$BACKUP" | grep 'every endpoint has these hashes'
  TOKEN=$(ctl login nacos)
  [ "$(ctl kv get greeting)" = hello ]
}

purge() {
  on "$1" systemctl enable --now troupe-backup.timer
  on "$1" sh -c 'rm /etc/troupe/*.pem /etc/troupe/*.key'
  on "$1" apt-get purge -y troupe
  if [ "$1" -eq 1 ]; then
    [ "$(on 1 stat -c %U "$BACKUP")" = root ]
    on 1 rm -r /var/backups/troupe
  elif [ "$1" -eq 2 ]; then
    on 2 sh -c 'ls /var/backups/troupe/*.backup'
    on 2 umount /var/backups/troupe
    on 2 rmdir /var/backups/troupe
  fi
  on "$1" sh -c 'find / -xdev -iname "*troupe*" -o -nouser -o -nogroup
    grep -s troupe /etc/passwd /etc/group /proc/[0-9]*/comm
    systemctl list-units --all --no-legend "troupe*"' | tee "$WORK/left"
  [ ! -s "$WORK/left" ]
}

# build_example NAME MODULE ARGUMENT…: builds with CMake and with pkg-config, and runs both.
build_example() {
  inside image sh -ec "cd /opt/examples/$1
    cmake -B build -G Ninja
    cmake --build build --target $1
    g++ -std=c++23 main.cpp -o by_pkg_config \$(pkg-config --cflags --libs $2)
    timeout 60 build/$1 ${*:3}
    timeout 60 ./by_pkg_config ${*:3}"
}

library() {
  cp -r "$SOURCES"/{examples,scripts/install_tools.sh,scripts/packages-portable.txt} \
    "$WORK/image/opt"
  cp -r /usr/local/share/ca-certificates "$WORK/image/usr/local/share"
  install "$(command -v micromamba)" "$WORK/image/usr/bin"
  inside image /opt/install_tools.sh
  inside image apt-get install -y --no-install-recommends /opt/dev.deb ninja-build
  build_example counter troupe 3
}

server() {
  inside image apt-get satisfy -y --no-install-recommends \
    "$(dpkg-deb --field "$WORK/image/opt/dev.deb" Recommends)"
  build_example own_cluster troupe-server-core --version
}

purge_library() {
  inside image apt-get purge -y troupe-dev
  inside image find / -xdev -iname '*troupe*' | tee "$WORK/left"
  [ ! -s "$WORK/left" ]
}

step "the package's dependencies are available on a fresh Debian" prepare
step "three systems boot" each boot
step "apt installs the package" install_package
step "three services form a cluster with TLS and authentication" first_start
step "the service is confined" is_confined
step "doctor finds no problem" soon ctl doctor
step "a node survives an upgrade, stops cleanly, and is restarted after a crash" upgrade
step "the backup service fails visibly until it is configured, then keeps the newest" back_up
step "the timer writes to a mounted directory once the service user owns it" timer
step "a backup is restored on empty nodes" restore
step "a purge leaves nothing but backups" each purge
step "troupe-dev builds an example, with find_package and with pkg-config" library
step "with its recommended packages, troupe-dev builds a server" server
step "purging troupe-dev leaves nothing" purge_library
