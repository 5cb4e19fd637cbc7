#!/usr/bin/env bash
# server_packages_test: builds the packages of ./run package, and uses those for pip and npm in a
# new environment and a new project. Then it runs package_test.sh on the Debian packages.
#
#   tests/install/server_packages_test.sh [BUILD DIRECTORY [PACKAGES]]
#
# The default is build/release, which must be built. PACKAGES is a folder of finished packages.
set -u
TROUPE_ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cd "$TROUPE_ROOT" || exit 1
. scripts/say.sh
. scripts/packages.sh
. tests/install/checks.sh
BUILD=$(realpath "${1:-build/release}")
WORK=$(realpath "$(mktemp -d "${TMPDIR:-/tmp}/troupe-server-packages.XXXXXX")")
PACKAGES=$(realpath "${2:-$WORK/packages}")
trap 'rm -rf "$WORK"' EXIT
unset TROUPED TROUPECTL
VENV=$WORK/venv
PROJECT=$WORK/project
KIT_TIMEOUT_S=300

pip_install() { "$VENV/bin/pip" install --no-compile "$@"; }
npm_install() { npm install --prefix "$1" --prefer-offline --no-audit --no-fund "${@:2}"; }

write_project() {
  mkdir "$PROJECT"
  cat >"$PROJECT/worker.mjs" <<'JS'
import { actor, App } from "troupe";
import * as z from "zod";

const guest = z.object({ guest: z.string() });
const Seat = actor("Seat", { state: guest, api: { hold: { params: guest, result: z.string() } } });
const app = new App("theatre");
app.actor(Seat, { hold: (c) => `${c.key} is yours` });
await app.run();
JS
  cat >"$PROJECT/kit.mjs" <<'JS'
import { TestCluster } from "troupe/testing";

const cluster = await TestCluster.start({ nodes: 1 });
try {
  await cluster.startWorker(new URL("worker.mjs", import.meta.url));
  await cluster.leader("theatre");
} finally {
  await cluster.stop();
}
JS
}

install_sdks() {
  write_project && python3 -m venv "$VENV" && pip_install "$PACKAGES"/troupe_sdk-*.whl &&
    npm_install "$PROJECT" "$PACKAGES"/troupe-[0-9]*.tgz zod
}

install_servers() {
  pip_install "$PACKAGES"/troupe_server-*.whl &&
    npm_install "$PROJECT" "$PACKAGES"/troupe-server-*.tgz
}

# Without a PATH, so the environment is not activated, and no other trouped is found.
python_kit() {
  timeout "$KIT_TIMEOUT_S" env PATH=/nonexistent "$VENV/bin/python" -c '
from troupe.testing import Cluster
with Cluster(nodes=1) as cluster:
    cluster.start_worker("examples/python/theatre.py")
    cluster.leader("theatre")'
}

typescript_kit() {
  timeout "$KIT_TIMEOUT_S" env PATH=/nonexistent "$(node -p process.execPath)" "$PROJECT/kit.mjs"
}

# fails_with TEXT COMMAND…
fails_with() {
  local output
  output=$("${@:2}" 2>&1) && return 1
  echo "$output"
  [[ $output == *"$1"* ]]
}

# kit_runs_named_server KIT
kit_runs_named_server() { TROUPED=/bin/false fails_with "has exited" "$1"; }

# first_call COMMANDS WORKER…: starts a local cluster and the worker, and calls an actor.
first_call() (
  local http peer cluster
  read -r http peer < <(PYTHONPATH=tests/process python3 -c \
    'import ctl_local_test; print(*ctl_local_test.cluster_ports())')
  export TROUPE_ENDPOINTS=127.0.0.1:$http
  cd "$(mktemp -d -p "$WORK")" || return
  trap 'jobs -p | xargs -r kill' EXIT
  "$1/troupectl" local --http-port "$http" --peer-port "$peer" >cluster.log &
  cluster=$!
  wait_until 60 grep -qs "console is at http://127.0.0.1:$http/" cluster.log || return
  # No wrapper stands between a signal and the program.
  [[ $(readlink "/proc/$cluster/exe") == "$WORK"/*/bin/troupectl ]] || return
  TROUPE_READY_FILE=ready "${@:2}" &
  wait_until 60 test -e ready &&
    "$1/troupectl" actor call theatre Seat a1 hold '{"guest":"Ann"}' | grep "a1 is yours" &&
    kill "$cluster" && wait "$cluster"
)

# passes_exit_code COMMANDS
passes_exit_code() {
  "$1/trouped" --no-such-flag
  [ $? -eq 2 ]
}

# is_self_contained FOLDER: takes only glibc from the system. It checks the loader's choice,
# because a program also starts here with the libstdc++ of the installed compiler.
is_self_contained() {
  local needed
  needed=$(ldd "$1"/bin/* "$1"/lib/troupe-mariadb/*) &&
    grep -F "libstdc++.so.6 => $1/" <<<"$needed" &&
    ! grep '=>' <<<"$needed" | grep -vF "=> $1/" |
    grep -vE '^\s(lib(c|m|dl|rt|pthread|resolv)\.so|/\S*/ld-linux)'
}

# has_licences FOLDER: of Troupe, of a header-only library, and of libraries under four licences.
has_licences() {
  if is_portable; then
    ls "$1"/{LICENSE,NOTICE} "$1"/{caf,nlohmann_json,mariadb-connector-c,rocksdb,openssl}/* \
      "$1"/{libstdcxx,libgcc}/*
    return
  fi
  ls "$1"/{LICENSE,NOTICE,nlohmann-json3-dev,libmariadb3,gcc-runtime} "$1"/{librocksdb,libssl}* \
    "$1"/common-licenses/{Apache-2.0,GPL-3,LGPL-2*}
}

# names_its_systems FOLDER: the wheel's tag covers the newest glibc symbol, and npm's fields are
# those of this system.
names_its_systems() {
  local used tag
  used=$(objdump -T "$1"/bin/* "$1"/lib/*.so* | grep -oP 'GLIBC_2\.\K\d+' | sort -n | tail -n 1)
  tag=$(basename "$PACKAGES"/troupe_server-*.whl | grep -oP "manylinux_2_\K\d+(?=_$(uname -m))" |
    sort -n | head -n 1)
  [ "$used" -le "$tag" ] && node -e 'const { os, cpu, libc } = require(process.argv[1]);
    assert.deepEqual([os, cpu, libc], [["linux"], [process.arch], ["glibc"]])' "$1/package.json"
}

installs_from_git() {
  local git=(git -C "$WORK/repository" -c user.name=test -c user.email=test@localhost)
  mkdir "$WORK/repository" "$WORK/from-git" &&
    tar -C sdk/typescript --exclude=./node_modules --exclude=./build -c . |
    tar -C "$WORK/repository" -x &&
    "${git[@]}" init && "${git[@]}" add . && "${git[@]}" commit -m SDK &&
    echo allow-git=root >"$WORK/from-git/.npmrc" &&
    npm_install "$WORK/from-git" "git+file://$WORK/repository" zod &&
    (cd "$WORK/from-git" && node --input-type=module -e 'import { App } from "troupe"')
}

# new_project LANGUAGE: the portable build makes no Debian packages, so C++ gets a prefix there.
new_project() {
  local prefix=()
  if [[ $1 = cpp || $1 = processor ]] && is_portable; then
    prefix=("$WORK/prefix")
    cmake --install "$BUILD" --prefix "$WORK/prefix" || return
  fi
  python3 tests/install/new_project_test.py "$1" "$PACKAGES" "${prefix[@]}"
}

require_tools python3 node
install_packages packages-deb.txt
install_packages packages-sdk.txt
if [ $# -lt 2 ]; then
  check "the packages are built" scripts/package/make_packages.sh "$BUILD" "$PACKAGES" || exit 1
fi
check "pip and npm install the SDKs" install_sdks || exit 1
check "without a server, the Python test kit names the wheel" \
  fails_with "install the wheel troupe_server" python_kit
check "without a server, the TypeScript test kit names the npm package" \
  fails_with "install the npm package troupe-server" typescript_kit
check "pip and npm install the server" install_servers || exit 1
IN_VENV=$(echo "$VENV"/lib/python*/site-packages/troupe_server)
IN_PROJECT=$PROJECT/node_modules/troupe-server

check "pip: a local cluster serves a Python actor, and stops on SIGTERM" \
  first_call "$VENV/bin" "$VENV/bin/python" "$TROUPE_ROOT/examples/python/theatre.py"
check "pip: exit codes pass through" passes_exit_code "$VENV/bin"
check "pip: the test kit finds the server" python_kit
check "pip: TROUPED takes precedence" kit_runs_named_server python_kit
check "pip: the server brings its libraries" is_self_contained "$IN_VENV"
check "pip: the server brings their licences" has_licences "$IN_VENV"-*.dist-info/licenses

check "npm: a local cluster serves a TypeScript actor, and stops on SIGTERM" \
  first_call "$PROJECT/node_modules/.bin" node "$PROJECT/worker.mjs"
check "npm: exit codes pass through" passes_exit_code "$PROJECT/node_modules/.bin"
check "npm: the test kit finds the server" typescript_kit
check "npm: TROUPED takes precedence" kit_runs_named_server typescript_kit
check "npm: the server brings its libraries" is_self_contained "$IN_PROJECT"
check "npm: the server brings their licences" has_licences "$IN_PROJECT/licenses"
check "npm: the SDK installs from a git URL" installs_from_git

for language in python typescript cpp processor; do
  NAME="troupectl new $language: the printed commands install, run, call and test the project"
  if unshare --map-root-user --net ip link set lo up 2>/dev/null; then
    check "$NAME" new_project "$language" && tail -n 1 "$WORK/output"
  else
    echo "skipped $NAME: it needs ip and a private network namespace"
  fi
done

check "the server's packages name the systems that they run on" names_its_systems "$IN_PROJECT"
if [ "$(uname -m)" = aarch64 ]; then
  check "the server supports pages of 64 KiB" python3 tests/install/page_size.py "$IN_PROJECT" 65536
fi
if is_portable; then
  check "the server needs at most glibc 2.28" \
    grep -E 'manylinux_2_(1[0-9]|2[0-8])_' <(ls "$PACKAGES")
elif grep -qx VERSION_CODENAME=bookworm "$OS_RELEASE"; then
  check "the server needs at most glibc 2.35" ls "$PACKAGES"/troupe_server-*manylinux_2_3[0-5]_*
  check "packaging rejects a server that needs a later glibc" \
    env PYTHONPATH=scripts/package python3 tests/install/oldest_glibc_test.py
fi
BUNDLED=(env TROUPED="$IN_VENV/bin/trouped" TROUPECTL="$IN_VENV/bin/troupectl"
  PYTHONPATH=tests/process python3 tests/install/bundled_libraries_test.py)
check "a MySQL health check loads the bundled plugins" "${BUNDLED[@]}" PluginTest
check "the bundled libcrypt checks passwords" "${BUNDLED[@]}" PasswordTest
NAME="the bundled OpenSSL finds the CAs of other distributions"
if unshare --map-root-user --mount true 2>/dev/null; then
  check "$NAME" "${BUNDLED[@]}" AuthorityTest
else
  echo "skipped $NAME: no private mount namespace"
fi

{ is_portable || tests/install/package_test.sh "$BUILD" "$PACKAGES"; } && [ "$FAILED" -eq 0 ]
