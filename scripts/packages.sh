# shellcheck shell=bash disable=SC2086
# packages.sh: installs what a list of packages names and this machine lacks. Sourced.

# package_names LIST
package_names() {
  sed -e 's/#.*//' -e '/^[[:space:]]*$/d' "$TROUPE_ROOT/scripts/$1" | tr -d ' \t'
}

is_installed() {
  [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]
}

# missing_packages LIST [NAME…]: of the whole list, or only of those names.
missing_packages() {
  local name
  for name in $(package_names "$1"); do
    [[ $# -eq 1 || " ${*:2} " == *" $name "* ]] || continue
    is_installed "$name" || printf '%s\n' "$name"
  done
}

as_root() {
  if [ "$(id -u)" -eq 0 ]; then
    "$@"
  elif command -v sudo >/dev/null; then
    sudo "$@"
  else
    die "packages are missing ($*), and installing them needs root or sudo"
  fi
}

# install_packages [LIST [NAME…]]: of packages.txt when no list is named.
install_packages() {
  local missing
  missing=$(missing_packages "${1:-packages.txt}" "${@:2}")
  [ -n "$missing" ] || return 0
  command -v apt-get >/dev/null || die "apt-get not found; install these manually:" $missing
  say "installing" $missing
  as_root env DEBIAN_FRONTEND=noninteractive apt-get update -qq
  # A fresh machine may be installing its updates: wait for it.
  as_root env DEBIAN_FRONTEND=noninteractive \
    apt-get -o DPkg::Lock::Timeout=600 install -y -qq --no-install-recommends $missing
}

# install_packages_for COMMAND LIST: when there is no such command yet, from wherever.
install_packages_for() {
  command -v "$1" >/dev/null || install_packages "$2"
}

# unpack_package_for COMMAND PACKAGE: into build/tools, for a package that would start a service if
# it were installed.
unpack_package_for() {
  local tools=$TROUPE_ROOT/build/tools
  command -v "$1" >/dev/null || [ -x "$tools/usr/bin/$1" ] && return
  mkdir -p "$tools"
  as_root apt-get update -qq
  (cd "$tools" && apt-get download -qq "$2" && dpkg-deb -x "$2"_*.deb . && rm "$2"_*.deb)
}
