# shellcheck shell=bash disable=SC2086,SC2046
# test.sh: runs the kinds of tests and counts their cases. Sourced by test.

PASSED=0
FAILED=0
TRACEBACKS=
# What fits. The unit tests of whole clusters and of HTTP run on demand: asan groups http.
ASAN_TESTS="raft codec persistence actors processors nacos/state"
TSAN_TESTS="raft codec"

count() {
  PASSED=$((PASSED + $1))
  FAILED=$((FAILED + $2))
}

# The number in an attribute of the first line that has it: junit_number FILE ATTRIBUTE.
junit_number() { sed -n "s/.*[[:space:]]$2=\"\([0-9]*\)\".*/\1/p" "$1" | head -n 1; }

# run_ctest PRESET [CTEST ARGUMENT…]
run_ctest() {
  local preset=$1 results
  shift
  results=$TROUPE_ROOT/build/$preset/results.xml
  rm -f "$results"
  ctest --preset "$preset" -j 2 --timeout 300 --output-junit "$results" "$@" |
    grep -vE ' Passed |^ +Start '
  if [ ! -s "$results" ]; then
    say "ctest ($preset) gave no results"
    count 0 1
    return
  fi
  local all failed
  all=$(junit_number "$results" tests)
  failed=$(($(junit_number "$results" failures) + $(junit_number "$results" disabled)))
  failed=$((failed + $(junit_number "$results" skipped)))  # as when its program is missing
  count $((all - failed)) "$failed"
  [ "$all" -gt 0 ] || count 0 1
}

# try_build PRESET [TARGET…]: a build that fails is a test that failed.
try_build() {
  (build "$@") && return 0
  count 0 1
  return 1
}

test_unit() {
  try_build release || return
  run_ctest release
}

test_process() {
  local counts=$TROUPE_ROOT/build/process-counts
  install_packages packages-process.txt
  install_packages_for npm packages-npm.txt
  install_packages_for chromedriver packages-console.txt
  unpack_package_for promtool promtool prometheus
  try_build release || return
  rm -f "$counts"
  # Nodes mostly wait.
  python3 tests/process/run.py --counts "$counts" --tracebacks "$counts.tracebacks" --jobs 2
  [ ! -s "$counts.tracebacks" ] || TRACEBACKS=$(cat "$counts.tracebacks")$'\n'
  if [ -s "$counts" ]; then
    count $(cat "$counts")
  else
    count 0 1
  fi
}

# with_sanitizer PRESET FOLDER…: the tests of those folders, with raft also the interaction scripts.
# `routes` stands for the process tests that drive a server's HTTP routes at their limits.
with_sanitizer() {
  local preset=$1 folder targets=() pattern=
  shift
  for folder in "$@"; do
    if [ "$folder" = routes ]; then
      targets+=(limits_app)
      pattern+="${pattern:+|}^routes:"
    fi
    ls "tests/$folder"/*.cpp >/dev/null 2>&1 || continue
    targets+=("${folder//\//_}_tests")
    pattern+="${pattern:+|}^${folder//\//_}:"
    if [ "$folder" = raft ]; then
      targets+=(raft_script)
      pattern+="|^script:"
    fi
  done
  [ "${#targets[@]}" -gt 0 ] || return 0
  try_build "$preset" "${targets[@]}" || return
  run_ctest "$preset" -R "$pattern"
}

test_asan() {
  install_packages packages-sanitizers.txt
  with_sanitizer asan ${*:-$ASAN_TESTS routes}
}

test_tsan() { with_sanitizer tsan ${*:-$TSAN_TESTS}; }

# Whole clusters in virtual time; with --defect, of a core that has a planted defect.
test_simulate() {
  local program=troupe_simulate
  case " $* " in *" --defect "*) program=troupe_simulate_planted ;; esac
  try_build release "$program" || return
  if "build/release/tests/$program" "$@"; then count 1 0; else count 0 1; fi
}

# Which planted defects are found.
test_mutation() {
  local counts=$TROUPE_ROOT/build/mutation-counts
  try_build release troupe_simulate_planted raft_tests_planted || return
  rm -f "$counts"
  python3 tests/mutation/mutation.py build/release/tests --counts "$counts" "$@"
  if [ -s "$counts" ]; then
    count $(cat "$counts")
  else
    count 0 1
  fi
}

# The package as users of the library see it: installed, found, built against.
test_install() {
  local line
  install_packages packages-deb.txt
  install_packages_for chromedriver packages-console.txt
  try_build release || return
  while read -r line; do
    say "$line"
    case $line in
      "ok "*) count 1 0 ;;
      "failed "*) count 0 1 ;;
    esac
  done < <(
    for script in install_test.sh package_test.sh; do
      bash "tests/install/$script" build/release 2>&1 || echo "failed  $script"
    done
  )
}

# timed KIND: its tests, and how long they took.
timed() {
  local begin=$SECONDS
  "test_$1"
  say "$1 took $((SECONDS - begin)) s"
}

# Most tests wait for nodes and clients. This uses the processor time that they leave. A build that
# fails here fails again when its tests need it, and is reported there.
work_in_background() {
  chrt --idle -p 0 "$BASHPID"
  configure_and_build asan $(printf '%s_tests ' ${ASAN_TESTS//\//_}) raft_script limits_app
  configure_and_build fuzz
  run_lint >build/lint-output.log 2>&1
}

test_all() {
  local background
  GIBIBYTES_PER_JOB=$((2 * GIBIBYTES_PER_JOB))  # two builds run at a time
  # Before any build: a compiler may upgrade the system headers, which invalidates cached objects.
  install_packages packages-sanitizers.txt
  prepare_lint
  set -m  # in its own process group, so that it can be stopped with its children
  work_in_background </dev/null >build/background.log 2>&1 &
  background=$!
  set +m
  trap "kill -- -$background" EXIT
  timed site
  timed unit
  timed process
  timed sdk
  timed clients
  timed install
  say "waiting for the sanitizer builds and the linters, after $SECONDS s"
  wait "$background"
  trap - EXIT
  cat build/lint-output.log
  finish_lint
  timed asan
  timed fuzz
}

report() {
  # Last, because a truncated log keeps its end.
  printf '%s' "$TRACEBACKS"
  say "$PASSED passed, $FAILED failed"
  [ "$FAILED" -eq 0 ] && [ "$PASSED" -gt 0 ]
}
