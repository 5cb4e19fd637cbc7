#!/usr/bin/env bash
# build_releases: builds the programs and SDKs that the upgrade tests need, from the git history.
# Set TROUPE_RELEASED to FOLDER afterwards. A release that is already there is not built again.
#
#   tests/install/build_releases.sh FOLDER [COMMIT…]     default: those of released/commits.txt
set -euo pipefail
TROUPE_ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
FOLDER=$(realpath -m "${1:?usage: build_releases.sh FOLDER [COMMIT…]}")
cd "$TROUPE_ROOT"
. scripts/say.sh
. scripts/packages.sh
WORK=$(mktemp -d "${TMPDIR:-/tmp}/troupe-releases.XXXXXX")
trap 'rm -rf "$WORK"' EXIT
# Releases up to 0.6.0 are C++20, and their ./run installs Debian's compiler and CMake for that.
RELEASE_PATH=/usr/bin:$PATH

# pack_sdks SOURCES OUTPUT
pack_sdks() {
  python3 -m venv "$WORK/venv"
  "$WORK/venv/bin/pip" wheel --quiet --no-deps --wheel-dir "$2" "$1/sdk/python"
  (
    cd "$1/sdk/typescript"
    npm ci --include=dev --ignore-scripts --no-audit --no-fund
    npm pack --silent --pack-destination "$2"
  )
}

# pack_tenants SOURCES OUTPUT: a server with a kind, on the release's libraries.
pack_tenants() {
  local prefix=$1/prefix flags PATH=$RELEASE_PATH
  cmake --install "$1/build/release" --prefix "$prefix"
  flags=$(PKG_CONFIG_PATH=$(dirname "$(find "$prefix" -name troupe.pc)") \
    pkg-config --cflags --libs troupe-server-core)
  # shellcheck disable=SC2086  # a list of flags
  "${CXX:-g++}" -std=c++20 tests/process/notes_server.cpp -o "$prefix/tenants" $flags
  env -C "$prefix" python3 -m tarfile -c "$2/kinds-program.tar.xz" tenants
}

# build_release COMMIT: its folder appears only when it is complete.
build_release() {
  local sources=$WORK/$1 output=$WORK/packed
  mkdir "$sources" "$output"
  git archive "$1" | tar -x -C "$sources"
  PATH=$RELEASE_PATH "$sources/run" build
  # A minimal Debian has no xz for tar.
  env -C "$sources/build/release/apps" python3 -m tarfile -c "$output/programs.tar.xz" \
    trouped troupectl
  pack_tenants "$sources" "$output"
  pack_sdks "$sources" "$output"
  mv "$output" "$FOLDER/$1"
  rm -rf "$sources"
}

mapfile -t commits < <(grep -oE '^\w+' tests/install/released/commits.txt)
[ $# -eq 1 ] || commits=("${@:2}")
require_tools python3 node
mkdir -p "$FOLDER"
for commit in "${commits[@]}"; do
  [ ! -d "$FOLDER/$commit" ] || continue
  git cat-file -e "$commit^{commit}" 2>/dev/null ||
    die "git does not know the release $commit; use a clone with the whole history"
  build_release "$commit"
done
say "The releases are in $FOLDER"
