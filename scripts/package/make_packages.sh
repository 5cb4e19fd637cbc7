#!/usr/bin/env bash
# make_packages: packs a finished build as Debian, Python and npm packages. ./run package calls it.
#
#   scripts/package/make_packages.sh BUILD OUTPUT      replaces the packages in the folder OUTPUT
set -euo pipefail
TROUPE_ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
BUILD=$(realpath "$1")
OUTPUT=$(realpath -m "$2")
cd "$TROUPE_ROOT"
. scripts/say.sh
. scripts/packages.sh

TOOLS=$TROUPE_ROOT/build/package-tools
WORK=$(mktemp -d "${TMPDIR:-/tmp}/troupe-packages.XXXXXX")
trap 'rm -rf "$WORK"' EXIT
mkdir "$WORK/packages"

# stage DESCRIPTION COMMAND…: shows the command's output only if it fails.
stage() {
  say "$1"
  "${@:2}" >"$WORK/output" 2>&1 && return
  cat "$WORK/output" >&2
  die "$1 failed"
}

install_tools() {
  { [ -x "$TOOLS/bin/pip" ] || python3 -m venv "$TOOLS"; } &&
    "$TOOLS/bin/pip" install --requirement scripts/package/requirements.txt
}

pack_debian() {
  cpack --config "$BUILD/CPackConfig.cmake" -B "$WORK/cpack" &&
    mv "$WORK"/cpack/*.deb "$WORK/packages"
}

pack_server() {
  local built=("$WORK"/packages/troupe_*.deb)
  ! is_portable || built=("$BUILD" "$PORTABLE_PREFIX")
  PATH=$TOOLS/bin:$PATH python3 scripts/package/server_packages.py "${built[@]}" "$WORK/packages"
}

pack_python_sdk() (
  cd sdk/python && "$TOOLS/bin/hatchling" build --target wheel --directory "$WORK/packages"
)

# In a copy, so that no stale output is packed, and running tests keep their node_modules.
pack_typescript_sdk() (
  mkdir "$WORK/typescript" &&
    tar -C sdk/typescript --exclude=./node_modules --exclude=./build -c . |
    tar -C "$WORK/typescript" -x &&
    cd "$WORK/typescript" &&
    npm ci --include=dev --ignore-scripts --no-audit --no-fund &&
    npm run prepare &&
    npm pkg delete scripts.prepare && # or npm asks users to approve a script that never runs
    npm pack --pack-destination "$WORK/packages"
)

require_tools python3 node
install_packages packages-deb.txt
stage "installing the packaging tools" install_tools
is_portable || stage "packing the Debian packages" pack_debian
stage "packing the server for pip and npm" pack_server
stage "packing the Python SDK" pack_python_sdk
stage "packing the TypeScript SDK" pack_typescript_sdk
mkdir -p "$OUTPUT"
rm -f "$OUTPUT"/troupe*.{deb,whl,tgz}
mv "$WORK"/packages/* "$OUTPUT"
say "The packages are in $2:"
(cd "$OUTPUT" && du -h troupe*)
