# shellcheck shell=bash disable=SC2046
# lint.sh: lints the files that are not exempt, and installs the tools that they need. Sourced by
# test, after test.sh.

LINT_COUNTS=$TROUPE_ROOT/build/lint-counts

prepare_tool() {
  case $1 in
    eslint | typescript) install_packages_for npm packages-npm.txt ;;
    clang-tidy-22)
      install_packages packages-lint.txt "$1"
      # It needs the flags of the build, not the build.
      [ -s build/release/compile_commands.json ] || cmake --preset release >build/lint.log 2>&1 ||
        say "cmake failed: see build/lint.log"
      ;;
    *) install_packages packages-lint.txt "$1" ;;
  esac
}

prepare_lint() {
  local tool
  mkdir -p build
  rm -f "$LINT_COUNTS" build/lint-output.log
  for tool in $(python3 scripts/lint/lint.py --tools); do
    prepare_tool "$tool"
  done
}

run_lint() { GLIBC_TUNABLES=$HUGE_PAGES python3 scripts/lint/lint.py --counts "$LINT_COUNTS"; }

# Counts the results of run_lint, and tests the lint scripts themselves.
finish_lint() {
  if [ -s "$LINT_COUNTS" ]; then
    count $(cat "$LINT_COUNTS")
  else
    count 0 1
  fi
  if python3 tests/lint/lint_test.py; then count 1 0; else count 0 1; fi
}

test_lint() {
  prepare_lint
  run_lint
  finish_lint
}
