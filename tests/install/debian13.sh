#!/usr/bin/env bash
# debian13: runs a command in a clone of the last commit, in a new minimal Debian 13 tree. It finds
# missing packages, and code that fails with newer compilers and libraries. Requires root and
# debootstrap. The tree shares this machine's network, Debian mirror and CA certificates. Only its
# compiler cache is kept, in build/debian13.
#
#   tests/install/debian13.sh [COMMAND…]     default: ./run build && ./test
set -euo pipefail
SOURCES=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
CACHE=$SOURCES/build/debian13/ccache
TREE=$(mktemp -d /var/tmp/troupe-debian13.XXXXXX)
trap 'rm -rf --one-file-system "$TREE"' EXIT
chmod 755 "$TREE"

# shellcheck disable=SC2016  # a field of apt
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p)
[[ $mirror == http* ]] || mirror=  # debootstrap has a default
echo "creating a Debian 13 tree in $TREE"
debootstrap --variant=minbase --include=ca-certificates trixie "$TREE" ${mirror:+"$mirror"} |
  sed '/^I: /d'
cp /etc/resolv.conf /etc/hosts "$TREE/etc"
cp -r /usr/local/share/ca-certificates "$TREE/usr/local/share"
git clone --quiet --no-hardlinks "$SOURCES" "$TREE/troupe"
mkdir -p "$CACHE" "$TREE/root/.cache/ccache" "$TREE/host"

# The mounts end with their namespace. A chroot would keep tests from creating user namespaces.
enter() {
  mount --bind "$TREE" "$TREE"
  mount --bind "$CACHE" "$TREE/root/.cache/ccache"
  mount -t proc proc "$TREE/proc"
  mount --rbind /dev "$TREE/dev"
  mount --rbind /sys "$TREE/sys"
  cd "$TREE"
  pivot_root . host
  hash -r
  umount --lazy /host
  cd /troupe
  local certificates=/etc/ssl/certs/ca-certificates.crt
  exec env -i HOME=/root PATH=/usr/sbin:/usr/bin CI="${CI:-}" PIP_CERT="$certificates" \
    NODE_EXTRA_CA_CERTS="$certificates" bash -c "update-ca-certificates >/dev/null && $1"
}
export -f enter
export TREE CACHE
# shellcheck disable=SC2016  # for the inner shell
unshare --mount bash -ec 'enter "$0"' "${*:-./run build && ./test}" 2>&1 | sed -u 's/^/  /'
