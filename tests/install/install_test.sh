#!/usr/bin/env bash
# install_test: what a user of the installed package does: builds the examples on it, with CMake and
# with pkg-config, and runs them.
#
#   tests/install/install_test.sh [BUILD DIRECTORY]     default: build/release, which must be built
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit 1
ROOT=$PWD
BUILD=$(realpath "${1:-build/release}")
WORK=$(mktemp -d "${TMPDIR:-/tmp}/troupe-install.XXXXXX")
PREFIX=$WORK/prefix
APPS="shop bank lock trips lobby ticket_office tenants message_log leases sqlite"
EXAMPLES="counter tags three_types actor_processor kv_failover own_cluster $APPS"
PREVIOUS=$(grep -m 1 -oE '^\w+' tests/install/released/commits.txt)
JOBS=${JOBS:-2}
FAILED=0
trap 'rm -rf "$WORK"' EXIT

# check NAME COMMAND…: one line, and everything the command said when it failed.
check() {
  local name=$1
  shift
  if "$@" >"$WORK/output" 2>&1; then
    echo "ok      $name"
  else
    FAILED=$((FAILED + 1))
    cat "$WORK/output"
    echo "failed  $name"
    return 1
  fi
}

# Copied away, so that nothing but the installed package can be found.
build_with_cmake() {
  cp -r "$ROOT/examples/$1" "$WORK/$1" &&
    cmake -S "$WORK/$1" -B "$WORK/$1/build" -G Ninja -DCMAKE_PREFIX_PATH="$PREFIX" &&
    cmake --build "$WORK/$1/build" -j "$JOBS"
}

build_with_pkg_config() {
  local pc
  pc=$(find "$PREFIX" -name troupe.pc -printf '%h')
  # shellcheck disable=SC2046
  g++ -std=c++23 -O1 "$WORK/counter/main.cpp" -o "$WORK/counter_pc" \
    $(PKG_CONFIG_PATH=$pc pkg-config --cflags --libs troupe-replication)
}

# The manual of 0.6.0 gives a command with -std=c++20, so the public headers must stay valid C++20.
build_as_cpp20() {
  local pc
  pc=$(find "$PREFIX" -name troupe.pc -printf '%h')
  (cd "$PREFIX/include" && printf '#include <%s>\n' troupe/*.hpp) >"$WORK/headers.cpp"
  # shellcheck disable=SC2046
  g++ -std=c++20 "$WORK/headers.cpp" "$WORK/counter/main.cpp" -o "$WORK/counter_cpp20" \
    $(PKG_CONFIG_PATH=$pc pkg-config --cflags --libs troupe) && timeout 60 "$WORK/counter_cpp20"
}

# link_server_with_pkg_config PACKAGE SOURCE
link_server_with_pkg_config() {
  local pc
  pc=$(find "$PREFIX" -name troupe.pc -printf '%h')
  # shellcheck disable=SC2046
  g++ -std=c++23 "$2" -o "$WORK/server_pc" \
    $(PKG_CONFIG_PATH=$pc pkg-config --cflags --libs "$1") && "$WORK/server_pc" --version
}

# No example links troupe::server.
link_server_with_cmake() {
  mkdir "$WORK/server" &&
    printf '%s\n' '#include <troupe/server.hpp>' \
      'int main(int argc, char** argv) { return troupe::server().run(argc, argv); }' \
      >"$WORK/server/main.cpp" &&
    printf '%s\n' 'cmake_minimum_required(VERSION 4.4)' 'project(server LANGUAGES CXX)' \
      'find_package(troupe 0.1 REQUIRED COMPONENTS server)' \
      'add_executable(server main.cpp)' \
      'target_link_libraries(server PRIVATE troupe::server)' >"$WORK/server/CMakeLists.txt" &&
    cmake -S "$WORK/server" -B "$WORK/server/build" -G Ninja -DCMAKE_PREFIX_PATH="$PREFIX" &&
    cmake --build "$WORK/server/build" && "$WORK/server/build/server" --help | grep -i nacos
}

# The compiler, with the installed package's flags.
compile() {
  local pc
  pc=$(find "$PREFIX" -name troupe.pc -printf '%h')
  # shellcheck disable=SC2046
  g++ -std=c++23 "$@" $(PKG_CONFIG_PATH=$pc pkg-config --cflags troupe)
}

# The whole example is in the library, even its main().
run_from_shared_library() {
  local pc
  pc=$(find "$PREFIX" -name troupe.pc -printf '%h')
  # shellcheck disable=SC2046
  compile -fPIC -shared "$WORK/counter/main.cpp" -o "$WORK/libcounter.so" -Wl,-z,defs \
    $(PKG_CONFIG_PATH=$pc pkg-config --libs troupe) &&
    g++ "$WORK/libcounter.so" -o "$WORK/counter_shared" && timeout 60 "$WORK/counter_shared"
}

own_caf_messages_compile() {
  compile -fsyntax-only -x c++ - <<'END'
#include <troupe/caf.hpp>
struct order {};
CAF_BEGIN_TYPE_ID_BLOCK(own, first_custom_type_id)
CAF_ADD_TYPE_ID(own, (order))
CAF_END_TYPE_ID_BLOCK(own)
const auto without_id = caf::make_message(std::vector<int>{1});
static_assert(caf::id_block::troupe_handles::end <= 47500);
END
}

# Whatever a public header includes is installed too, so one new include can bring in hundreds.
few_headers_are_installed() {
  local count
  count=$(find "$PREFIX/include" -type f | wc -l)
  echo "$count files are installed in include/"
  [ "$count" -le 200 ]
}

# Each compiles alone, and only caf.hpp reaches CAF, Boost or RocksDB.
public_headers_are_light() {
  local header heavy=
  for header in "$PREFIX"/include/troupe/*.hpp; do
    echo "#include <troupe/${header##*/}>" >"$WORK/one.cpp"
    compile -fsyntax-only -MD -MF "$WORK/one.d" "$WORK/one.cpp" || return 1
    grep -qE '/(caf|boost|rocksdb)/' "$WORK/one.d" && heavy+="${header##*/} "
  done
  echo "headers that include CAF, Boost or RocksDB: $heavy"
  [ "$heavy" = "caf.hpp " ]
}

# A program's own client.hpp must be found before the package's, whatever the order of the flags.
own_headers_win() {
  local pc
  pc=$(find "$PREFIX" -name troupe.pc -printf '%h')
  mkdir "$WORK/own" && echo 'struct own {};' >"$WORK/own/client.hpp"
  printf '#include "client.hpp"\nown found;\n' >"$WORK/own.cpp"
  # shellcheck disable=SC2046
  g++ -std=c++23 -fsyntax-only "$WORK/own.cpp" $(PKG_CONFIG_PATH=$pc pkg-config --cflags troupe) \
    -I"$WORK/own"
}

# Users' handlers run on every replica, so they must not depend on the processor's instructions.
multiplication_is_not_fused() {
  local fma=()
  [ "$(uname -m)" != x86_64 ] || fma=(-mfma)
  echo 'double f(double a, double b, double c) { return a * b + c; }' >"$WORK/fused.cpp"
  compile -O2 "${fma[@]}" -S "$WORK/fused.cpp" -o "$WORK/fused.s" &&
    ! grep fmadd "$WORK/fused.s" &&
    ninja -C "$WORK/counter/build" -t commands counter | grep -e '-ffp-contract=off.*main.cpp' &&
    ninja -C "$WORK/shop/build" -t commands shop | grep -e '-ffp-contract=off.*main.cpp'
}

# Builds every C++ example of the previous release, unchanged.
build_released() {
  local project
  mkdir "$WORK/released" &&
    tar -xzf "$ROOT/tests/install/released/$PREVIOUS.tar.gz" -C "$WORK/released" || return 1
  for project in "$WORK"/released/examples/{*,starter/*}/CMakeLists.txt; do
    project=${project%/*}
    cmake -S "$project" -B "$project/build" -G Ninja -DCMAKE_PREFIX_PATH="$PREFIX" &&
      cmake --build "$project/build" -j 1 || return 1
  done
}

released_are_built() {
  wait "$RELEASED" || { cat "$WORK/released.log"; return 1; }
}

# server_test PROGRAM CLASS
server_test() {
  TROUPED=$WORK/$1 TROUPE_BUILD=$BUILD PYTHONPATH=tests/process \
    timeout 120 python3 tests/install/servers_test.py "$2"
}

# Building the programs would compile Troupe again, so only their link commands are checked.
embed() {
  cmake -S "$ROOT/tests/install/embedding" -B "$WORK/embedding" -G Ninja -DTROUPE_SOURCE="$ROOT" &&
    cmake --build "$WORK/embedding" --target paths &&
    ninja -C "$WORK/embedding" -t commands -s three_types | grep libtroupe_nacos_state.a &&
    ninja -C "$WORK/embedding" -t commands -s server | grep libtroupe_grpc.a
}

embed_only_processors() {
  cmake -S "$ROOT/tests/install/only_processors" -B "$WORK/only_processors" -G Ninja \
    -DTROUPE_SOURCE="$ROOT" &&
    ninja -C "$WORK/only_processors" -t commands all >"$WORK/commands" &&
    grep -q troupe_node.dir "$WORK/commands" &&
    ! grep -E 'troupe_(durable|testing|backup|processors|nacos_state)\.' "$WORK/commands"
}

# Likewise for the shop as a template, from this repository's last commit.
embed_from_git() {
  cmake -S "$WORK/shop" -B "$WORK/shop_from_git" -G Ninja -DTROUPE_GIT="file://$ROOT" \
    -DTROUPE_COMMIT="$(git rev-parse HEAD)" &&
    ninja -C "$WORK/shop_from_git" CMakeFiles/shop.dir/main.cpp.o &&
    ninja -C "$WORK/shop_from_git" -t commands -s failover_test | grep libtroupe_testing.a
}

check "install" cmake --install "$BUILD" --prefix "$PREFIX" || exit 1
# In the background, because the other builds mostly use one core.
build_released >"$WORK/released.log" 2>&1 &
RELEASED=$!
for example in $EXAMPLES; do
  check "build $example with find_package" build_with_cmake "$example"
done
check "build a server with find_package" link_server_with_cmake
check "build counter with pkg-config" build_with_pkg_config
check "the public headers and counter also build as C++20" build_as_cpp20
check "build a server with pkg-config" \
  link_server_with_pkg_config troupe-server "$WORK/server/main.cpp"
check "build a server without Nacos with pkg-config" \
  link_server_with_pkg_config troupe-server-core "$WORK/tags/main.cpp"
check "only caf.hpp of the public headers includes CAF, Boost or RocksDB" public_headers_are_light
check "a program's own CAF messages compile, with and without type IDs" own_caf_messages_compile
check "at most 200 files are installed in include/" few_headers_are_installed
check "the public headers do not hide a program's own" own_headers_win
check "users' code is compiled without fused multiply-add" multiplication_is_not_fused
check "build the examples of $PREVIOUS" released_are_built
check "counter, as a shared library" run_from_shared_library
check "counter, one node" timeout 60 "$WORK/counter/build/counter"
check "counter, three nodes" timeout 60 "$WORK/counter/build/counter" 3
check "counter_test" timeout 60 "$WORK/counter/build/counter_test"
check "tags_test" timeout 60 "$WORK/tags/build/tags_test"
for example in $APPS; do
  check "the tests of $example" \
    ctest --test-dir "$WORK/$example/build" --no-tests=error --timeout 300 --output-on-failure
done
check "tags as a server" server_test tags/build/tags TagsTest
check "lobby as a server" server_test lobby/build/lobby LobbyTest
check "trips as a server" server_test trips/build/trips TripsTest
check "counter, built with pkg-config" timeout 60 "$WORK/counter_pc"
check "three_types" timeout 60 "$WORK/three_types/build/three_types"
check "actor_processor" timeout 60 "$WORK/actor_processor/build/actor_processor"
check "kv_failover" timeout 120 "$WORK/kv_failover/build/kv_failover"
check "own_cluster, through troupectl and the console" \
  env TROUPED="$WORK/own_cluster/build/own_cluster" TROUPE_BUILD="$BUILD" PYTHONPATH=tests/process \
  timeout 300 python3 tests/install/own_cluster_test.py
for example in counter three_types actor_processor kv_failover; do
  check "$example of $PREVIOUS" timeout 120 "$WORK/released/examples/$example/build/$example"
done
check "an embedding project gets the same headers and libraries" embed
check "a project with only processors compiles only the libraries it links" embed_only_processors
if [ -e .git ] && git rev-parse HEAD >/dev/null 2>&1; then
  check "the shop can fetch Troupe from a git URL" embed_from_git
else
  echo "skipped the shop can fetch Troupe from a git URL: these sources are not a git checkout"
fi
[ "$FAILED" -eq 0 ]
