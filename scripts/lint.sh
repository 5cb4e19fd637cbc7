# shellcheck shell=bash
# lint.sh: lints the files that are not exempt, and installs the tools that they need. Sourced by
# test, after test.sh.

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
  install_packages packages-lint.txt git
  for tool in $(python3 scripts/lint/lint.py --tools); do
    prepare_tool "$tool"
  done
}

# run_lint [--changed]: also tests the lint scripts themselves.
run_lint() {
  GLIBC_TUNABLES=$HUGE_PAGES count_runner python3 scripts/lint/lint.py "$@"
  count_runner python3 tests/process/run.py --folder tests/lint
}

test_lint() {
  prepare_lint
  run_lint "$@"
}
