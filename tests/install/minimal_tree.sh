#!/usr/bin/env bash
# minimal_tree: runs a command in a clone of the last commit, in a new minimal Debian 13 tree, which
# has no compiler. It finds missing packages, and code that fails with newer libraries. Requires
# root, debootstrap and micromamba. The tree shares this machine's network, Debian mirror, CA
# certificates and micromamba. Only its compiler cache is kept, in build/KIND-tree.
#
#   tests/install/minimal_tree.sh KIND [COMMAND…]     default: ./run build && ./test
#
# With the KIND debian13, the command runs as root, after scripts/install_tools.sh. With portable,
# it runs as a user without sudo, with CAF's source from TROUPE_CAF_ARCHIVE or else from Debian.
set -euo pipefail
SOURCES=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
KIND=$1
shift
CACHE=$SOURCES/build/$KIND-tree
TREE=$(mktemp -d "/var/tmp/troupe-$KIND.XXXXXX")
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
mkdir -p "$CACHE" "$TREE/ccache" "$TREE/host"
install "$(command -v micromamba)" "$TREE/usr/bin"

ACCOUNT=root ARCHIVE='' SET_UP=scripts/install_tools.sh
if [ "$KIND" = portable ]; then
  ACCOUNT=builder SET_UP=true
  echo "$ACCOUNT:x:1000:1000::/home/$ACCOUNT:/bin/bash" >>"$TREE/etc/passwd"
  echo "$ACCOUNT:x:1000:" >>"$TREE/etc/group"
  mkdir "$TREE/home/$ACCOUNT"
  chown -R 1000:1000 "$TREE/home/$ACCOUNT" "$TREE/troupe" "$CACHE"
  ARCHIVE=/opt/caf.tar.gz
  if [ -n "${TROUPE_CAF_ARCHIVE:-}" ]; then
    install -m 644 "$TROUPE_CAF_ARCHIVE" "$TREE$ARCHIVE"
  else
    read -r _ mirror _ <"$TREE/etc/apt/sources.list"
    /usr/lib/apt/apt-helper -qq download-file \
      "${mirror%/}/pool/main/a/actor-framework/actor-framework_0.17.6.orig.tar.gz" "$TREE$ARCHIVE"
  fi
fi

# The mounts end with their namespace. A chroot would keep tests from creating user namespaces.
enter() {
  mount --bind "$TREE" "$TREE"
  mount --bind "$CACHE" "$TREE/ccache"
  mount -t proc proc "$TREE/proc"
  mount --rbind /dev "$TREE/dev"
  mount --rbind /sys "$TREE/sys"
  cd "$TREE"
  pivot_root . host
  hash -r
  umount --lazy /host
  cd /troupe
  local certificates=/etc/ssl/certs/ca-certificates.crt
  export PATH=/usr/sbin:/usr/bin
  env -i PATH="$PATH" update-ca-certificates >/dev/null
  exec setpriv --reuid "$ACCOUNT" --regid "$ACCOUNT" --clear-groups --reset-env \
    env CI="${CI:-}" CCACHE_DIR=/ccache TROUPE_CAF_ARCHIVE="$ARCHIVE" \
    {PIP_CERT,NODE_EXTRA_CA_CERTS,SSL_CERT_FILE,CURL_CA_BUNDLE}="$certificates" bash -c "$1"
}
export -f enter
export TREE CACHE ACCOUNT ARCHIVE
# shellcheck disable=SC2016  # for the inner shell
unshare --mount bash -ec 'enter "$0"' "$SET_UP || exit; ${*:-./run build && ./test}" 2>&1 |
  sed -u 's/^/  /'
