# shellcheck shell=bash
# sdk.sh: checks the SDKs for Python and TypeScript. Sourced by test, after test.sh.

SDK_BIN=$TROUPE_ROOT/build/sdk/venv/bin

# sdk_check NAME FOLDER COMMAND…: counts as one test, and shows its output only if it fails.
sdk_check() {
  local output begin=$SECONDS
  if output=$(cd "$2" && "${@:3}" 2>&1); then
    say "ok $1, $((SECONDS - begin)) s"
  else
    say "  ${output//$'\n'/$'\n'  }"$'\n'"failed $1"
    return 1
  fi
}

install_python_sdk() {
  local install=("$SDK_BIN/pip" install --quiet --no-index --find-links build/sdk/wheels)
  python3 tests/sdk/wheels.py && "${install[@]}" -r tests/sdk/requirements.txt ./sdk/python
}

test_sdk_python() {
  sdk_check "python: install" . install_python_sdk || return
  sdk_check "python: flake8" . flake8 --isolated --max-line-length=100 sdk/python examples/python
  sdk_check "python: mypy" sdk/python "$SDK_BIN/mypy" --cache-dir ../../build/sdk/mypy
  sdk_check "python: three ways to install" . python3 tests/sdk/install_test.py
  sdk_check "python: tests" sdk/python "$SDK_BIN/pytest" -q -p no:cacheprovider
  sdk_check "python: examples" examples/python "$SDK_BIN/pytest" -q -p no:cacheprovider
  sdk_check "python: conformance" . \
    python3 tests/sdk/conformance.py -- "$SDK_BIN/python" sdk/python/tests/conformance_app.py
  sdk_check "python: bank" . "$SDK_BIN/python" tests/sdk/bank_test.py
}

# Its tests with a cluster and a browser are among the process tests.
test_sdk_typescript() {
  sdk_check "typescript: install" sdk/typescript npm ci --ignore-scripts --no-audit --no-fund &&
    sdk_check "typescript: build" sdk/typescript npm run build || return
  sdk_check "typescript: eslint" sdk/typescript npm run lint
  sdk_check "typescript: tests" sdk/typescript npm test
  sdk_check "typescript: conformance" . python3 tests/sdk/conformance.py -- \
    node --enable-source-maps sdk/typescript/build/test/conformance/app.js
}

# test_sdk [LANGUAGE…]. Programs named by TROUPED, TROUPECTL and SHOP are taken as they are.
test_sdk() {
  local language line built=$TROUPE_ROOT/build/release
  if [ -z "${TROUPED:-}" ]; then
    try_build release trouped troupectl shop || return
    local -x TROUPED=$built/apps/trouped TROUPECTL=$built/apps/troupectl
    local -x SHOP=$built/tests/shop
  fi
  install_packages packages-sdk.txt
  install_packages packages-lint.txt flake8
  install_packages_for npm packages-npm.txt
  while IFS= read -r line; do
    say "$line"
    case $line in
      "ok "*) count 1 0 ;;
      "failed "*) count 0 1 ;;
    esac
  done < <(
    # Side by side, because nodes and workers mostly wait.
    # shellcheck disable=SC2048
    for language in ${*:-python typescript}; do
      declare -F "test_sdk_$language" >/dev/null || say "failed $language: there is no such SDK"
      "test_sdk_$language" &
    done
  )
}
