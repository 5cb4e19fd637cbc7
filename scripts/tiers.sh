# shellcheck shell=bash disable=SC2086,SC2034
# tiers.sh: what ./test, .ci/run and ./test all run. Each tier starts with the one before, and adds
# only what that has left out. Sourced by test, last.

QUICK_PROCESS_TESTS="failover shop trips"
QUICK_CLIENT="python 2"
# Only ./test all runs these.
SLOWEST_CLIENTS=("java 2" spring dubbo)

# Catch2 2 drops the space after a test's prefix, and Catch2 3 keeps it.
slow_patterns() { sed '/^#/d; s/^/^/; s/: /: ?/' tests/sanitizers/slow.txt; }
slow_with_sanitizers() { slow_patterns | paste -sd '|'; }

# The listed tests must exist in the tier of ./test, or CI would not run them at all.
check_slow_list() {
  local names pattern result=0
  names=$(ctest --preset release -N -L quick | sed -n 's/^ *Test *#[0-9]*: //p')
  while read -r pattern; do
    grep -qE "$pattern" <<<"$names" && continue
    say "tests/sanitizers/slow.txt: no test of ./test matches $pattern"
    result=1
  done < <(slow_patterns)
  return "$result"
}

# run_tier TARGET CTEST ARGUMENT…
run_tier() {
  try_build release "$1"
  run_ctest release "${@:2}"
}

# in_background COMMAND…: most tests wait for nodes and clients, and this uses the processor time
# that they leave. It gets its own process group, so that it can be stopped with its children.
in_background() {
  set -m
  (chrt --idle -p 0 "$BASHPID"; "$@") </dev/null &
  set +m
}

stop_background() {
  local job
  for job in $(jobs -pr); do kill -- "-$job"; done
}

quick_process_tests() {
  install_packages packages-process.txt
  build_with_server && run_process_tests $QUICK_PROCESS_TESTS
}

quick_stages() {
  stage "build the server and its apps" build_with_server shop trips trips_v2 troupe_check_history
  in_background stage "build the unit tests (background)" try_build release quick
  stage "failover, C++ apps" quick_process_tests
  stage "Python and TypeScript apps" run_sdks apps
  stage "one Nacos client" test_python_client "$QUICK_CLIENT"
  wait
  stage "core, storage, durable actors" run_ctest release -L quick
}

# build_and_lint [LINT OPTION]
build_and_lint() {
  stage "sanitizer build (background)" try_build asan sanitized
  stage "linters (background)" run_lint "$@"
} >build/background.log 2>&1

prepare_ci() {
  # Before any build: a compiler may upgrade the system headers, which invalidates cached objects.
  install_packages packages-sanitizers.txt
  prepare_lint
}

# ci_stages [LINT OPTION]
ci_stages() {
  GIBIBYTES_PER_JOB=$((2 * GIBIBYTES_PER_JOB))  # two builds run at a time
  stage "install compilers and linters" prepare_ci
  quick_stages
  count_command check_slow_list
  in_background build_and_lint "$@"
  stage "other process tests" test_process --except $QUICK_PROCESS_TESTS
  stage "SDKs" run_sdks checks
  stage "clients" test_clients --except "$QUICK_CLIENT" "${SLOWEST_CLIENTS[@]}"
  stage "simulations, manual" run_tier unsanitized -LE '^(quick|sanitized)$'
  stage "site" test_site
  stage "installation" test_install
  say "waiting for the sanitizer build and the linters, after $SECONDS s"
  wait
  cat build/background.log
  EXCLUDED=$(slow_with_sanitizers) stage "unit tests with sanitizers" test_asan
}

tier_quick() {
  quick_stages
  LEFT_OUT="Not run: the slower tests of .ci/run and ./test all; see ./test --help."
}

tier_ci() {
  ci_stages --changed
  LEFT_OUT="Not run: the slowest tests of ./test all; see ./test --help."
}

tier_all() {
  ci_stages
  stage "long tests with sanitizers" run_ctest asan -R "$(slow_with_sanitizers)"
  stage "unit tests without sanitizers" run_tier sanitized -L ^sanitized
  stage "other clients" test_clients "${SLOWEST_CLIENTS[@]}"
  stage "a bank behind nginx" test_uptime
  stage "SDKs on other runtimes" test_runtimes
  stage "threads under load" test_stress
  stage "thread sanitizer" test_tsan
  stage "fuzzing" test_fuzz
  stage "mutation tests" test_mutation
  stage "Debian 13" test_debian13
}
