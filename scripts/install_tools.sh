#!/usr/bin/env bash
# install_tools: gives Debian 12 or 13 the compiler, CMake, Python and Node.js that Troupe requires,
# so that ./run builds with Debian's libraries. They come from conda-forge, in the versions of
# packages-portable.txt, and their commands go to /usr/local/bin. Requires root and micromamba.
#
#   scripts/install_tools.sh
set -euo pipefail
VERSIONS=$(dirname "${BASH_SOURCE[0]}")/packages-portable.txt
TOOLS=/usr/local/lib/conda-tools
BIN=/usr/local/bin

version_of() { grep -oP "^$1==\K\S+" "$VERSIONS"; }

# create NAME PACKAGE…
create() {
  micromamba create --quiet --yes --root-prefix "$TOOLS" --prefix "$TOOLS/$1" \
    --override-channels --channel conda-forge "${@:2}"
}

apt-get update -qq
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
  binutils ca-certificates libc6-dev make >/dev/null

# The compiler has its own folder, because programs search that folder for their libraries.
create gcc "gxx_impl_linux-$(uname -m | sed s/x86_64/64/)==$(version_of gxx)"
for name in cc c++ gcc g++; do
  # With its own sysroot, it would not see Debian's headers and libraries.
  compiler=$TOOLS/gcc/bin/$(uname -m)-conda-linux-gnu-$name
  printf '#!/bin/sh\nexec %s --sysroot=/ "$@"\n' "$compiler" | install /dev/stdin "$BIN/$name"
done

# Not on the PATH, where CMake would prefer the libraries of these tools to Debian's.
create others "cmake==$(version_of cmake)" "nodejs==$(version_of nodejs)" \
  "python==$(version_of python)"
ln -sf "$TOOLS"/others/bin/{cmake,cpack,ctest,node,npm,npx,python3} "$BIN"
