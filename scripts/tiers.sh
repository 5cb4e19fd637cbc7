# shellcheck shell=bash disable=SC2086,SC2034
# tiers.sh: the parts that ./test, the gate, ./test ci and ./test all run. A line `part ARGUMENT…`
# runs alone as ./test ARGUMENT…. Sourced by test, last.

QUICK_CLIENT="python 2"
# Only ./test all runs these.
SLOWEST_CLIENTS=("java 2" spring dubbo)
# Elapsed time, so that a slow machine runs fewer tests instead of exceeding the limit of its CI.
CHANGED_MINUTES=10

# in_background COMMAND…: in its own process group, so that it can be stopped with its children.
in_background() {
  set -m
  "$@" </dev/null &
  set +m
}

stop_background() {
  local job
  for job in $(jobs -pr); do kill -- "-$job"; done
}

# Two parts cannot install packages at the same time. Also, a compiler may upgrade the system
# headers, so it must be installed before the first build.
install_tools() {
  prepare_lint
  install_packages packages-site.txt
  install_packages packages-console.txt
}

# The quickest first, two at a time. False after a failure.
tier_checks() {
  in_background part docs
  part lint --except clang-tidy
  wait
  ! has_failed || return
  quiet_stage "install tools" install_tools
  in_background part site
  part sdk lint
  wait
  ! has_failed
}

# The parts run one after the other, so that no compiler makes a test's nodes time out.
tier_quick() {
  part unit --quick
  quiet_stage "build the server and its apps" \
    build_with_server shop trips trips_v2 troupe_check_history troupe-simulator
  part process $QUICK_PROCESS_TESTS
  part sdk apps
  part clients "$QUICK_CLIENT"
  LEFT_OUT="Not run: the slower tests of ./test ci and ./test all; see ./test --help."
}

changed_parts() (
  set -o pipefail
  python3 scripts/lint/changes.py | python3 scripts/select_tests.py parts $QUICK_PROCESS_TESTS
)

# tier_changed [--minutes N]: the linter always checks every changed file, and its time counts.
tier_changed() {
  local deadline=$((SECONDS + 60 * ${2:-$CHANGED_MINUTES})) chosen arguments
  chosen=$(changed_parts) || count 0 1
  part lint --changed clang-tidy
  while read -r arguments && [ -n "$arguments" ]; do
    if [ "$SECONDS" -lt "$deadline" ]; then
      part $arguments </dev/null
    else
      say "./test $arguments" >>"$RESULTS/late"
    fi
  done <<<"$chosen"
}

tier_gate() {
  LEFT_OUT="Not run: the tests, because a check failed."
  tier_checks || return
  tier_quick
  part unit --gate
  part sdk examples tests conformance
  part generated
  tier_changed --minutes "$CHANGED_MINUTES"
}

# ci_parts [--changed]: prints one part per line, quoted as for a shell.
ci_parts() (
  set -e -o pipefail
  printf '%s\n' docs "lint --except clang-tidy" site "sdk lint"
  python3 scripts/select_tests.py suites release | sed 's/^/unit /'
  basename -s _test.py tests/process/*_test.py | sed 's/^/process /'
  for check in ${SDK_CHECKS#lint}; do
    for language in python typescript; do
      ! declare -F "${language}_$check" >/dev/null || say "sdk $language $check"
    done
  done
  # Both reshard, erase and restore: the first after a rescue, the second on three nodes.
  printf '%s\n' generated "generated --language processes --seeds 1478" \
    "generated --language agent-processes --seeds 32"
  say "clients ${QUICK_CLIENT@Q}"
  say "clients --except ${QUICK_CLIENT@Q} ${SLOWEST_CLIENTS[*]@Q}"
  printf '%s\n' install "fuzz --link" linters
  python3 scripts/lint/lint.py "$@" --components | sed "s/^/lint ${*:+$* }clang-tidy --in /"
  python3 scripts/select_tests.py suites asan | sed 's/^/asan --fast /'
)

# run_ci_parts "LINT_OPTION" [--fresh]: false if a check failed.
run_ci_parts() {
  LEFT_OUT="Not run: the tests, because a check failed."
  quiet_stage "install tools" install_tools
  # A compiler may upgrade the system headers, so it must be installed before the first build.
  quiet_stage "install compilers" install_packages packages-sanitizers.txt
  ci_parts $1 >"$RESULTS/parts"
  # shellcheck disable=SC2181  # set -e has no effect inside a condition
  [ $? -eq 0 ] || die "the parts of ./test ci could not be listed"
  run_recorded "$RESULTS/parts" "${@:2}"
}

# Prints nothing if there are uncommitted changes.
clean_commit() { [ -z "$(git status --porcelain 2>&1)" ] && git rev-parse HEAD; }

# tier_ci [--fresh]
tier_ci() {
  local commit
  commit=$(clean_commit)
  run_ci_parts --changed "$@" || return
  LEFT_OUT="Not run: the slowest tests of ./test all; see ./test --help."
  ! has_failed || return
  if [ -n "$commit" ] && [ "$commit" = "$(clean_commit)" ]; then
    sed -i "\$s/.*/$commit/" .ci/passed
    say ".ci/passed now names this commit. Commit that file."
  else
    say ".ci/passed is unchanged, because the tested files were not those of one commit."
  fi
}

tier_all() {
  export TROUPE_NEEDS_RELEASES=1
  run_ci_parts "" --fresh || return
  LEFT_OUT=
  part asan --slow
  part unit --sanitized
  part clients "${SLOWEST_CLIENTS[@]}"
  part uptime
  part runtimes
  part stress
  part tsan
  part fuzz
  part mutation
  part debian13
  part portable
}
