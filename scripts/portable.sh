# shellcheck shell=bash
# portable.sh: installs a compiler, tools and libraries into build/portable, without root. They come
# from conda-forge, except CAF, which is built from source. Sourced by packages.sh.

PORTABLE=$TROUPE_ROOT/build/portable
PORTABLE_PREFIX=$PORTABLE/env
CAF_URL=https://github.com/actor-framework/actor-framework/archive/0.17.6.tar.gz
# Debian's actor-framework_0.17.6.orig.tar.gz is the same file.
CAF_SHA256=e2bf5bd243f08bb7d8adde197cfe3e6d71314ed3378fe0692f8932f4c3b3928c
CAF_WAITS=$TROUPE_ROOT/scripts/monotonic_waits.h

is_portable() { [ -d "$PORTABLE" ]; }

# The Debian packages that packages-portable.txt replaces.
replaced_packages() {
  local list
  for list in packages{,-unit,-sdk,-deb}.txt; do package_names "$list"; done
  printf '%s\n' openssl procps
}

# jemalloc aborts if the kernel's pages are larger than it was built for. conda-forge's recipe does
# not raise that size, and ARM64 kernels have pages of up to 64 KiB.
uses_jemalloc() { [ "$(uname -m)" = x86_64 ]; }

conda_packages() {
  package_names packages-portable.txt | if uses_jemalloc; then cat; else grep -v ^jemalloc=; fi
}

# The system's libraries stay hidden, because they need a newer glibc than the sysroot has.
use_portable_tools() {
  export PATH=$PORTABLE_PREFIX/bin:$PATH CMAKE_PREFIX_PATH=$PORTABLE_PREFIX
  export CC=$PORTABLE_PREFIX/bin/gcc CXX=$PORTABLE_PREFIX/bin/g++
  # Not pkg-config itself, which is a script that adds the system's folders.
  export PKG_CONFIG=$PORTABLE_PREFIX/bin/pkg-config.bin
  unset PKG_CONFIG_PATH PKG_CONFIG_LIBDIR CFLAGS CXXFLAGS LDFLAGS
  uses_jemalloc || export CMAKE_TOOLCHAIN_FILE=$TROUPE_ROOT/scripts/without_jemalloc.cmake
}

portable_glibc() { package_names packages-portable.txt | sed -n 's/^sysroot_PLATFORM==//p'; }

check_portable_requirements() {
  local glibc oldest
  oldest="glibc $(portable_glibc)"
  glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null)
  printf '%s\n' "$oldest" "$glibc" | sort --version-sort --check=quiet ||
    die "the portable build needs $oldest or later, but this system has ${glibc:-no glibc}"
  command -v "${MAMBA_EXE:-micromamba}" >/dev/null ||
    die "the portable build needs micromamba on the PATH; see docs/how-to/deploy.md"
}

# conda-forge's jemalloc renames this function, so its free() would crash on blocks of glibc.
# The library is a hard link into the package cache, so it is replaced instead of edited.
export_aligned_alloc() {
  local library=$PORTABLE_PREFIX/lib/libjemalloc.so.2
  "$PORTABLE_PREFIX/bin/patchelf" --rename-dynamic-symbols <(say __aligned_alloc aligned_alloc) \
    --output "$library.new" "$library" && mv "$library.new" "$library"
}

install_conda_packages() {
  local platform packages
  platform=linux-$(uname -m | sed s/x86_64/64/)
  mapfile -t packages < <(conda_packages | sed "s/PLATFORM/$platform/")
  rm -rf "$PORTABLE_PREFIX"
  # Ninja would not notice the new headers, which keep the times of their packages.
  rm -f "$TROUPE_ROOT"/build/*/{CMakeCache.txt,.ninja_log}
  # The override selects libraries for the sysroot's glibc, not for this system's.
  CONDA_OVERRIDE_GLIBC=$(portable_glibc) CONDA_PKGS_DIRS=$PORTABLE/mamba/pkgs \
    "${MAMBA_EXE:-micromamba}" create --yes --root-prefix "$PORTABLE/mamba" \
    --prefix "$PORTABLE_PREFIX" --override-channels --channel conda-forge "${packages[@]}" &&
    if uses_jemalloc; then export_aligned_alloc; fi
}

is_caf_archive() { [ -f "$1" ] && [ "$(sha256sum <"$1")" = "$CAF_SHA256  -" ]; }

# fetch_caf FILE
fetch_caf() {
  ! is_caf_archive "$1" || return 0
  rm -f "$1"
  if [ -n "${TROUPE_CAF_ARCHIVE:-}" ]; then
    cp "$TROUPE_CAF_ARCHIVE" "$1" || die "cannot read the file that TROUPE_CAF_ARCHIVE names"
  else
    curl --fail --silent --show-error --location --connect-timeout 30 --output "$1" "$CAF_URL" ||
      die "cannot download $CAF_URL; set TROUPE_CAF_ARCHIVE to a local copy"
  fi
  is_caf_archive "$1" ||
    die "${TROUPE_CAF_ARCHIVE:-$CAF_URL} is not CAF 0.17.6: its SHA-256 must be $CAF_SHA256"
}

# A unity build, which parses CAF's headers 3 times instead of 130.
install_caf() {
  local work=$PORTABLE/caf source=$PORTABLE/caf/actor-framework-0.17.6
  fetch_caf "$PORTABLE/caf.tar.gz"
  rm -rf "$work" && mkdir "$work" && cmake -E chdir "$work" cmake -E tar xf ../caf.tar.gz || return
  # This source defines macros with one-letter names.
  say 'set_property(SOURCE src/ripemd_160.cpp PROPERTY SKIP_UNITY_BUILD_INCLUSION ON)' \
    >>"$source/libcaf_core/CMakeLists.txt"
  # With hidden inline functions, a program's own copy of a wait cannot replace that of CAF.
  local flags="-std=c++14 -O2 -w -fvisibility-inlines-hidden -include '$CAF_WAITS'"
  cmake -S "$source" -B "$work/build" -G Ninja -DCMAKE_POLICY_VERSION_MINIMUM=3.5 \
    -DCMAKE_BUILD_TYPE=None -DCMAKE_CXX_FLAGS="$flags" \
    -DCMAKE_CXX_COMPILER_LAUNCHER=ccache -DCMAKE_UNITY_BUILD=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=48 \
    -DCMAKE_INSTALL_PREFIX="$PORTABLE_PREFIX" -DCMAKE_INSTALL_LIBDIR=lib \
    -DCAF_NO_{EXAMPLES,IO,OPENCL,OPENSSL,PYTHON,TOOLS,UNIT_TESTS}=ON &&
    cmake --build "$work/build" -j "$(job_count)" --target install &&
    install -D -m 644 "$source/LICENSE" "$PORTABLE_PREFIX/share/licenses/caf/LICENSE" &&
    rm -rf "$work"
}

# portable_step DESCRIPTION FUNCTION INPUT: skipped if it has completed with the same input.
portable_step() {
  local stamp=$PORTABLE_PREFIX/.$2 log=$PORTABLE.log
  [ "$(cat "$stamp" 2>/dev/null)" != "$3" ] || return 0
  check_portable_requirements
  say "$1; the output is in build/portable.log"
  mkdir -p "$PORTABLE"
  ("$2") >"$log" 2>&1 || { tail -n 30 "$log" >&2 && die "$1 failed"; }
  say "$3" >"$stamp"
}

install_portable() {
  local lock
  mkdir -p "$TROUPE_ROOT/build"
  exec {lock}>>"$PORTABLE.log"
  flock "$lock"
  # The installed files contain their own path, so a moved checkout needs them again.
  portable_step "installing a compiler and libraries from conda-forge" install_conda_packages \
    "$PORTABLE_PREFIX $(conda_packages)"
  use_portable_tools
  portable_step "building CAF" install_caf "$CAF_SHA256 $(sha256sum <"$CAF_WAITS")"
  exec {lock}>&-
}
