# shellcheck shell=bash disable=SC2046,SC2086
# records.sh: runs the parts that records.py plans, and has it record each outcome at once, so that
# an interrupted run loses only the parts in progress. Sourced by test, after sdk.sh.

records() { python3 scripts/records.py "$1" "$RESULTS" "${@:2}"; }

# recorded_part ARGUMENT…: a part that skipped a test has not shown everything, so it runs again.
recorded_part() {
  local -x TROUPE_SKIPPED
  local outcome=passed
  TROUPE_SKIPPED=$(mktemp -p "$RESULTS")
  if ! part "$@"; then
    outcome=failed
    touch "$BATCH.failed"
  elif [ -s "$TROUPE_SKIPPED" ]; then
    outcome=incomplete
  fi
  cat "$TROUPE_SKIPPED" >>"$RESULTS/skipped"
  records "$outcome" "$@" && say "$*" >>"$BATCH.done"
}

# take_parts GREP_ARGUMENT…: runs the matching parts of the batch that no other lane has taken.
take_parts() {
  local line
  while read -r line; do
    mkdir "$BATCH.taken-${line%%:*}" 2>/dev/null || continue
    eval "recorded_part ${line#*:}" </dev/null
  done < <(grep -n "$@" "$BATCH")
}

# in_two_lanes GREP_ARGUMENT…: most tests wait for their nodes. Each lane has its own ports.
in_two_lanes() {
  TROUPE_PORTS_SHARE=0/2 in_background take_parts "$@"
  TROUPE_PORTS_SHARE=1/2 in_background take_parts "$@"
  wait
}

last_words() { awk '{ print $NF }' "$BATCH"; }

build_suites() {
  select_tests $(last_words)
  try_build "$1" "${TARGETS[@]}"
}

# The second call marks each program as built, so that no part starts a build.
prepare_process_batch() { prepare_process_tests && build_for_process_tests $(last_words); }

# run_batch KIND: first builds for all parts of the batch, so that no compiler runs beside them.
# False if the run should end.
run_batch() {
  # shellcheck disable=SC2034  # for run_process_tests: a part is one file
  local PROCESS_JOBS=1
  touch "$BATCH.done"
  case $1 in
    checks) in_two_lanes . ;;
    unit) quiet_stage "build the unit tests" build_suites release ;;
    asan) quiet_stage "build with sanitizers" build_suites asan ;;
    process)
      quiet_stage "build the servers" prepare_process_batch
      in_two_lanes -vxE "process (${COMPILING_PROCESS_TESTS// /|})"
      ;;
    sdk)
      quiet_stage "install the SDKs" prepare_sdks "python typescript" $SDK_CHECKS
      # The checks of one SDK share its folders.
      in_background take_parts '^sdk python '
      in_background take_parts '^sdk typescript '
      wait
      ;;
  esac
  take_parts .
  if [ "$(wc -l <"$BATCH.done")" -ne "$(wc -l <"$BATCH")" ]; then
    say "FAILED: a part of $1 ended without a result"
    count 0 1
  fi
  [ "$1" != checks ] || [ ! -e "$BATCH.failed" ]
}

# run_recorded PARTS_FILE [--fresh]: false if a check failed.
run_recorded() {
  local BATCH
  # The plan counts as a test, so that a run with nothing left to do passes.
  records plan "${@:2}" <"$1" || { count 0 1 && return 1; }
  count 1 0
  for BATCH in "$RESULTS"/*.batch; do
    [ ! -e "$BATCH" ] || run_batch "$(basename -s .batch "${BATCH##*-}")" || return
  done
}
