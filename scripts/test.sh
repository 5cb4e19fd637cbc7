# shellcheck shell=bash disable=SC2086,SC2046,SC2048,SC2153
# test.sh: builds and runs the unit, process and installation tests. Sourced by test, after
# results.sh.

TSAN_TESTS="raft codec"
# The unit tests that start threads.
THREADED_TESTS="actors backup groups durable/host http nacos/naming nacos/http nacos/grpc"
STRESS_ROUNDS=3
STRESS_SECONDS_MAX=7200
# shellcheck disable=SC2034  # for build.sh: build all that can be built
BUILD_FAILURES_MAX=0

# The number in an attribute of the first line that has it: junit_number FILE ATTRIBUTE.
junit_number() { sed -n "s/.*[[:space:]]$2=\"\([0-9]*\)\".*/\1/p" "$1" | head -n 1; }

# failed_assertions CTEST_LOG: the first ones, each with its test, file, line and expression.
failed_assertions() {
  awk '/^[0-9]+\/[0-9]+ Test: / { name = $0 }
       /^[^ ]+:[0-9]+: FAILED:$/ { print name; left = 6 }
       /^$/ { left = 0 }
       left-- > 0 { print substr($0, 1, 300) }' "$1" | head -n 40
}

# run_ctest PRESET [CTEST ARGUMENT…]: leaves out the tests that match EXCLUDED, and the programs
# that are not built, which try_build has counted.
run_ctest() {
  local preset=$1 results
  shift
  results=$TROUPE_ROOT/build/$preset/results.xml
  rm -f "$results"
  ctest --preset "$preset" -j 2 --timeout 300 --output-junit "$results" \
    -E "_NOT_BUILT${EXCLUDED:+|$EXCLUDED}" "$@" | grep -vE ' Passed |^ +Start '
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
  [ "$failed" -eq 0 ] ||
    failed_assertions "${results%/*}/Testing/Temporary/LastTest.log" >>"$RESULTS/tracebacks"
  [ "$all" -gt 0 ] || [ -s "$RESULTS/unbuilt" ] || count 0 1
}

# try_build PRESET [TARGET…]: each file that cannot be built is a failed test. The other targets are
# still built, so callers go on unless they need all of them. A run builds a target only once, so a
# stage whose targets are done can run beside another build in the same folder.
try_build() {
  local preset=$1 target result=ok is_done=true
  shift
  for target in "${@:-all}"; do
    [ -e "$RESULTS/built-$preset-$target" ] || is_done=false
    ! grep -qs failed "$RESULTS/built-$preset-$target" || result=failed
  done
  if ! "$is_done"; then
    if (build "$preset" "$@"); then result=ok; else result=failed && note_unbuilt "$preset"; fi
    for target in "${@:-all}"; do say "$result" >"$RESULTS/built-$preset-$target"; done
  fi
  [ "$result" = ok ]
}

# note_unbuilt PRESET
note_unbuilt() {
  grep -oP '^FAILED: (\[code=\d+\] )?\K\S+' "$TROUPE_ROOT/build/$1.log" >>"$RESULTS/unbuilt" ||
    say "the $1 preset" >>"$RESULTS/unbuilt"
}

# build_with_server [TARGET…]: false if trouped or troupectl is missing.
build_with_server() {
  try_build release trouped troupectl || return
  [ $# -eq 0 ] || try_build release "$@"
  return 0
}

test_unit() {
  try_build release
  run_ctest release
}

# run_process_tests [NAME… | --except NAME…]
run_process_tests() {
  # Nodes mostly wait.
  count_runner python3 tests/process/run.py --tracebacks "$RESULTS/new-tracebacks" --jobs 2 "$@"
  cat "$RESULTS/new-tracebacks" >>"$RESULTS/tracebacks"
}

build_for_process_tests() {
  build_with_server test_servers troupe-simulator troupe-bench troupe-bench-nacos
}

test_process() {
  install_packages packages-process.txt
  install_packages_for npm packages-npm.txt
  install_packages_for chromedriver packages-console.txt
  unpack_package_for promtool promtool prometheus
  build_for_process_tests && run_process_tests "$@"
}

# select_tests FOLDER…: sets TARGETS and PATTERN to the tests of those folders and their subfolders,
# with raft also the interaction scripts. `routes` stands for the process tests that drive a
# server's HTTP routes at their limits.
select_tests() {
  local folder found name
  TARGETS=() PATTERN=
  for folder in "$@"; do
    found=$(grep -oP "troupe_tests\(\K\Q${folder%/}\E(/\S+)?(?= )" tests/CMakeLists.txt | tr / _)
    for name in $found; do
      TARGETS+=("${name}_tests")
      PATTERN+="|^$name:"
    done
    case $folder in
      routes) TARGETS+=(limits_app) PATTERN+="|^routes:" ;;
      raft) TARGETS+=(raft_script) PATTERN+="|^script:" ;;
      linearizability) TARGETS+=(linearizability_tests) PATTERN+="|^linearizability:" ;;
      *) [ -n "$found" ] || die "tests/$folder has no unit tests" ;;
    esac
  done
  PATTERN=${PATTERN#|}
}

# run_selected PRESET FOLDER…
run_selected() {
  select_tests "${@:2}"
  try_build "$1" "${TARGETS[@]}"
  run_ctest "$1" -R "$PATTERN"
}

test_asan() {
  install_packages packages-sanitizers.txt
  [ $# -eq 0 ] || { run_selected asan "$@"; return; }
  try_build asan sanitized
  run_ctest asan -L ^sanitized
}

test_tsan() { run_selected tsan ${*:-$TSAN_TESTS}; }

# Busy loops take the processors away at random moments, which finds tests that depend on timing.
test_stress() {
  local loops=()
  select_tests ${*:-$THREADED_TESTS}
  try_build release "${TARGETS[@]}"
  for _ in $(seq "$(nproc)"); do
    timeout --foreground "$STRESS_SECONDS_MAX" sha256sum /dev/zero &
    loops+=($!)
  done
  # shellcheck disable=SC2064  # a background job ignores Ctrl-C
  trap "kill ${loops[*]}" EXIT
  run_ctest release -R "$PATTERN" --repeat "until-fail:$STRESS_ROUNDS"
  trap - EXIT
  kill "${loops[@]}"
  wait
}

# Whole clusters in virtual time; with --defect, of a core that has a planted defect.
test_simulate() {
  local program=troupe_simulate
  case " $* " in *" --defect "*) program=troupe_simulate_planted ;; esac
  try_build release "$program" && count_command "build/release/tests/$program" "$@"
}

# Which planted defects are found.
test_mutation() {
  try_build release troupe_simulate_planted raft_tests_planted &&
    count_runner python3 tests/mutation/mutation.py build/release/tests "$@"
}

# The package as users of the library see it: installed, found, built against.
test_install() {
  local script
  install_packages packages-deb.txt
  install_packages_for chromedriver packages-console.txt
  try_build release trouped troupectl troupe-simulator troupe_testing || return
  for script in install_test.sh server_packages_test.sh; do
    run_script "tests/install/$script" build/release
  done
}

# run_script SCRIPT ARGUMENT…: for one that prints what count_lines reads. It may also fail without
# naming a test.
run_script() {
  local output
  output=$(mktemp -p "$RESULTS")
  bash "$@" 2>&1 | tee "$output" | count_lines
  [ "${PIPESTATUS[0]}" -eq 0 ] || grep -q '^failed ' "$output" || say "failed  $1" | count_lines
}

test_debian13() {
  if [ "$(id -u)" -ne 0 ]; then
    skip "Debian 13" "creating its tree needs root"
    return
  fi
  install_packages packages-debian13.txt
  count_command tests/install/debian13.sh "$@"
}
