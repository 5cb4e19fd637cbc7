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

# when_idle COMMAND…: most tests wait for nodes and clients, and this uses only the processor time
# that they leave.
when_idle() {
  chrt --idle -p 0 "$BASHPID"
  "$@"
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

# The listed tests must exist in the tier of ./test, or ./test ci would not run them at all.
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

tier_quick() {
  # All that the next parts need, or they would wait for the build in the background.
  quiet_stage "build the server and its apps" \
    build_with_server shop trips trips_v2 troupe_check_history troupe-simulator
  in_background when_idle quiet_stage "build the unit tests (background)" try_build release quick
  part process $QUICK_PROCESS_TESTS
  part sdk apps
  part clients "$QUICK_CLIENT"
  wait
  part unit --quick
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

# build_and_lint [--changed]
build_and_lint() {
  quiet_stage "build with sanitizers (background)" try_build asan sanitized
  part fuzz --link
  part lint "$@" clang-tidy
  part linters
}

# ci_parts [--changed]: false if a check failed.
ci_parts() {
  LEFT_OUT="Not run: the tests, because a check failed."
  tier_checks || return
  GIBIBYTES_PER_JOB=$((2 * GIBIBYTES_PER_JOB))  # two builds run at a time
  quiet_stage "install compilers" install_packages packages-sanitizers.txt
  tier_quick
  count_command check_slow_list
  in_background when_idle build_and_lint "$@"
  part process --except $QUICK_PROCESS_TESTS
  part sdk ${SDK_CHECKS#lint apps}
  part generated
  part generated --language processes --seeds 1478
  part generated --language agent-processes --seeds 1478
  part clients --except "$QUICK_CLIENT" "${SLOWEST_CLIENTS[@]}"
  part unit --unsanitized
  part install
  wait
  part asan --fast
}

# Prints nothing if there are uncommitted changes.
clean_commit() { [ -z "$(git status --porcelain 2>&1)" ] && git rev-parse HEAD; }

tier_ci() {
  local commit
  commit=$(clean_commit)
  ci_parts --changed || return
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
  ci_parts || return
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
