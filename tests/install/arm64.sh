#!/usr/bin/env bash
# arm64: cross-compiles for ARM64 with Clang and static RocksDB, and tests the result under QEMU.
# Requires Debian on x86-64, clang-22, lld-22, micromamba and ./run build. It installs nothing:
# Debian's ARM64 packages, QEMU and conda-forge's libstdc++ are unpacked in build/arm64. No tier of
# ./test runs it.
#
#   tests/install/arm64.sh [STEP…]     default: download build core cluster
#
# core runs the tests of Raft, the codec and persistence, the Raft scripts and three simulations.
# cluster checks that one ARM64 node and two native ones have equal data, while the first follows,
# leads, is killed, and receives and sends snapshots. It needs the Python SDK's dependencies.
#
# Both have passed on Debian 12 with the libstdc++ of GCC 12, core without its slow tests. With that
# of GCC 16, only some Raft scripts have run.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
WORK=$PWD/build/arm64
SYSROOT=$WORK/sysroot
GCC_VERSION=$(grep -oP '^gxx==\K\S+' scripts/packages-portable.txt)
GCC=$WORK/gcc/lib/gcc/aarch64-conda-linux-gnu/$GCC_VERSION
SUITES=(raft_tests codec_tests persistence_tests)
export QEMU=$SYSROOT/usr/bin/qemu-aarch64-static QEMU_LD_PREFIX=$SYSROOT
export QEMU_CPU=neoverse-n1  # the default has pointer authentication, which is slow to emulate

download() {
  local apt=$WORK/apt packages file
  rm -rf "$SYSROOT" "$apt" "$WORK/gcc"
  mkdir -p "$apt"/{lists,archives}/partial
  touch "$apt/status"
  # The system's package sources, without its state, locks and hooks.
  cat >"$apt/config" <<END
#clear APT::Update;
#clear APT::Architectures;
APT { Architecture "arm64"; Architectures { "arm64"; "amd64"; }; Install-Recommends "false"; };
Dir { State "$apt"; State::status "$apt/status"; Cache "$apt"; Log "$apt"; };
END
  mapfile -t packages < <(grep -o '^[^ #]*-dev' scripts/packages.txt)
  apt-get -qq -c "$apt/config" update
  apt-get -qq -c "$apt/config" install --download-only "${packages[@]}" catch2 \
    qemu-user-static:amd64
  for file in "$apt"/archives/*.deb; do dpkg-deb --extract "$file" "$SYSROOT"; done
  # Absolute paths would lead out of the sysroot.
  find "$SYSROOT" -lname '/*' | while read -r file; do
    ln -sfn "$SYSROOT$(readlink "$file")" "$file"
  done
  sed -Ei "s|([\";])/usr|\1$SYSROOT/usr|g" "$SYSROOT"/usr/lib/*/cmake/*/*Targets*.cmake
  micromamba create --quiet --yes --prefix "$WORK/gcc" --platform linux-aarch64 \
    --override-channels --channel conda-forge {libgcc,libstdcxx}-devel_linux-aarch64=="$GCC_VERSION"
  cp --remove-destination "$GCC/libstdc++.so.6" "$SYSROOT/usr/lib/aarch64-linux-gnu"
  cp --remove-destination "$GCC/libgcc_s.so.1" "$SYSROOT/lib/aarch64-linux-gnu"
}

build() {
  export PKG_CONFIG_SYSROOT_DIR=$SYSROOT
  export PKG_CONFIG_LIBDIR=$SYSROOT/usr/lib/aarch64-linux-gnu/pkgconfig:$SYSROOT/usr/share/pkgconfig
  cmake --preset release -B "$WORK" -DCMAKE_PROJECT_INCLUDE="$PWD/tests/install/arm64.cmake" \
    -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 -DCMAKE_SYSROOT="$SYSROOT" \
    -DCMAKE_FIND_ROOT_PATH_MODE_{LIBRARY,INCLUDE,PACKAGE}=ONLY \
    -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER \
    -DCMAKE_CXX_COMPILER=clang++-22 -DCMAKE_CXX_COMPILER_TARGET=aarch64-linux-gnu \
    -DCMAKE_CXX_FLAGS="--gcc-install-dir=$GCC" \
    -DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=lld -DTROUPE_STATIC_ROCKSDB=ON
  cmake --build "$WORK" --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" \
    --target trouped raft_script troupe_simulate "${SUITES[@]}"
}

core() {
  local name
  for name in "${SUITES[@]}"; do "$QEMU" "$WORK/tests/$name"; done
  for name in tests/raft/scripts/*.txt; do "$QEMU" "$WORK/tests/raft_script" --check "$name"; done
  # Under emulation, a seed of the usual length exceeds the time limit of the simulation.
  "$QEMU" "$WORK/tests/troupe_simulate" --seeds 1..3 --steps 10000
}

cluster() {
  PYTHONPATH=$PWD/tests/process:$PWD/sdk/python/src${PYTHONPATH:+:$PYTHONPATH} \
    TROUPED_ARM64=$WORK/apps/trouped python3 tests/install/arm64_cluster.py
}

[ $# -gt 0 ] || set -- download build core cluster
for step; do
  case $step in
    download | build | core | cluster) "$step" ;;
    *) echo "unknown step '$step'; use download, build, core or cluster" >&2 && exit 2 ;;
  esac
done
