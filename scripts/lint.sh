# shellcheck shell=bash
# lint.sh: lints the files that are not exempt, and installs the tools that they need. Sourced by
# test, after test.sh.

prepare_tool() {
  case $1 in
    flake8 | mypy)
      [ -x build/lint/venv/bin/pip ] || python3 -m venv build/lint/venv
      build/lint/venv/bin/pip install --quiet --disable-pip-version-check \
        --requirement scripts/lint/requirements.txt || die "$1 could not be installed"
      ;;
    eslint | typescript) ;;
    clang-tidy)
      install_packages packages-lint.txt clang-tidy-22
      [ -s build/release/compile_commands.json ] || configure_release
      ;;
    *) install_packages packages-lint.txt "$1" ;;
  esac
}

# prepare_lint [[--except] TOOL…]
prepare_lint() {
  local tool
  mkdir -p build
  install_packages packages-lint.txt git
  for tool in $(python3 scripts/lint/lint.py --tools "$@"); do
    prepare_tool "$tool"
  done
}

# test_lint [--changed] [[--except] TOOL…]
test_lint() {
  prepare_lint "$@"
  GLIBC_TUNABLES=$HUGE_PAGES count_runner python3 scripts/lint/lint.py "$@"
}

# The tests of the lint scripts themselves.
test_linters() {
  prepare_lint
  count_runner python3 tests/process/run.py --folder tests/lint
}
