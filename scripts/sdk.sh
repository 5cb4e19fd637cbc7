# shellcheck shell=bash
# sdk.sh: checks the SDKs for Python and TypeScript. Sourced by test, after test.sh.

SDK_BIN=$TROUPE_ROOT/build/sdk/venv/bin
# The first of each is the oldest that the SDK's package accepts; the second means the newest.
RUNTIMES="python=3.10 python nodejs=18.19 nodejs"

# sdk_check NAME FOLDER COMMAND…: counts as one test, and shows its output only if it fails.
sdk_check() {
  local output begin=$SECONDS
  if output=$(cd "$2" && "${@:3}" 2>&1); then
    say "ok $1, $((SECONDS - begin)) s"
    # As pytest, Node's runner and unittest report them.
    grep -E "^SKIPPED |# SKIP|\.\.\. skipped " <<<"$output" | sed "s|^ *|skipped $1: |"
  else
    say "  ${output//$'\n'/$'\n'  }"$'\n'"failed $1"
    return 1
  fi
  return 0
}

run_pytest() { "$SDK_BIN/pytest" -q -rfEs -p no:cacheprovider; }

install_python_sdk() {
  local install=("$SDK_BIN/pip" install --quiet --no-index --find-links build/sdk/wheels)
  python3 tests/sdk/wheels.py && "${install[@]}" -r tests/sdk/requirements.txt ./sdk/python
}

# The functions named …_apps install an SDK, and run an actor and a workflow on real nodes. Those
# named …_checks follow them with everything else.

python_apps() {
  sdk_check "python: install" . install_python_sdk &&
    sdk_check "python: examples" examples/python run_pytest
}

# python_tests NAME
python_tests() {
  sdk_check "$1: tests" sdk/python run_pytest
  sdk_check "$1: conformance" . \
    python3 tests/sdk/conformance.py -- "$SDK_BIN/python" sdk/python/tests/conformance_app.py
}

python_checks() {
  sdk_check "python: flake8" . flake8 --isolated --max-line-length=100 sdk/python examples/python
  sdk_check "python: mypy" sdk/python "$SDK_BIN/mypy" --cache-dir ../../build/sdk/mypy
  sdk_check "python: three ways to install" . python3 tests/sdk/install_test.py
  python_tests python
  sdk_check "python: the agent example" examples/agent run_pytest
  sdk_check "python: bank" . "$SDK_BIN/python" tests/sdk/bank_test.py
  sdk_check "python: operations" . "$SDK_BIN/python" tests/sdk/operations_test.py
}

build_typescript_sdk() { npm ci --ignore-scripts --no-audit --no-fund && npm run build; }

typescript_apps() {
  sdk_check "typescript: build" sdk/typescript build_typescript_sdk &&
    sdk_check "typescript: cluster" sdk/typescript npm run test:cluster
}

# typescript_tests NAME
typescript_tests() {
  sdk_check "$1: tests" sdk/typescript npm test
  sdk_check "$1: conformance" . python3 tests/sdk/conformance.py -- \
    node --enable-source-maps sdk/typescript/build/test/conformance/app.js
}

test_board() { npm ci --ignore-scripts --no-audit --no-fund && npm test; }

typescript_checks() {
  sdk_check "typescript: eslint" sdk/typescript npm run lint
  typescript_tests typescript
  sdk_check "typescript: the board example" examples/board test_board
}

# Programs named by TROUPED, TROUPECTL and SHOP are taken as they are.
prepare_sdks() {
  local built=$TROUPE_ROOT/build/release
  install_packages packages-sdk.txt
  install_packages_for npm packages-npm.txt
  [ -z "${TROUPED:-}" ] || return 0
  build_with_server shop troupe-simulator || return
  export TROUPED=$built/apps/trouped TROUPECTL=$built/apps/troupectl SHOP=$built/tests/shop
}

# run_sdks PARTS [LANGUAGE…]: PARTS is apps, checks or both.
run_sdks() {
  local language part parts=$1
  shift
  prepare_sdks || return
  if [ "$parts" != apps ]; then
    install_packages packages-lint.txt flake8
    install_packages_for chromium packages-console.txt
  fi
  # Side by side, because nodes and workers mostly wait.
  {
    # shellcheck disable=SC2048
    for language in ${*:-python typescript}; do
      if declare -F "${language}_apps" >/dev/null; then
        for part in $parts; do "${language}_$part"; done &
      else
        say "failed $language: there is no such SDK"
      fi
    done
    wait
  } | count_lines
}

test_sdk() { run_sdks "apps checks" "$@"; }

# After test_sdk and test_clients.
test_uptime() {
  local language
  if [ "$(id -u)" -ne 0 ] || [ ! -d build/nginx/usr ]; then
    skip "a bank behind nginx" "it needs root and nginx"
    return
  fi
  for language in python typescript; do
    sdk_check "$language: uptime" . "$SDK_BIN/python" tests/sdk/uptime_test.py "$language"
  done | count_lines
}

# on_runtime PACKAGE: the tests of an SDK with that Python or Node.js from conda-forge.
on_runtime() {
  local prefix=$TROUPE_ROOT/build/runtimes/${1/=/-} name
  rm -rf "$prefix"
  sdk_check "$1: install" . micromamba create --yes --prefix "$prefix" --channel conda-forge "$1" ||
    return
  if [[ $1 == python* ]]; then
    local SDK_BIN=$prefix/bin
    name=$("$SDK_BIN/python" --version)
    sdk_check "$name: install the SDK" . \
      "$SDK_BIN/python" -m pip install hypothesis openai opentelemetry-sdk pytest ./sdk/python ||
      return
    sdk_check "$name: examples" examples/python run_pytest
    python_tests "$name"
  else
    local PATH=$prefix/bin:$PATH
    name="Node.js $(node --version)"
    sdk_check "$name: build" sdk/typescript build_typescript_sdk || return
    sdk_check "$name: cluster" sdk/typescript npm run test:cluster
    typescript_tests "$name"
  fi
}

# test_runtimes [PACKAGE…]
test_runtimes() {
  local runtime
  if ! command -v micromamba >/dev/null; then
    skip "the SDKs on other versions of Python and Node.js" "micromamba is not installed"
    return
  fi
  prepare_sdks || return
  # shellcheck disable=SC2048
  for runtime in ${*:-$RUNTIMES}; do on_runtime "$runtime"; done | count_lines
}
