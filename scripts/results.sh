# shellcheck shell=bash
# results.sh: records the counts, the skipped tests and the times of a run's stages, and reports
# them. They are kept in files, because stages run in subshells, some in the background. Sourced by
# test.

begin_results() {
  RESULTS=$(mktemp -d "${TMPDIR:-/tmp}/troupe-results.XXXXXX") || exit 1
  touch "$RESULTS"/{counts,reruns,skipped,stages,tracebacks,unbuilt}
  # The test runners append one line "NAME: REASON" for each test that they skip.
  export TROUPE_SKIPPED=$RESULTS/skipped
  # For each test that fails, they append the command that runs it alone.
  export TROUPE_RERUNS=$RESULTS/reruns
}

# count PASSED FAILED
count() { echo "$1 $2" >>"$RESULTS/counts" && { [ "$2" -eq 0 ] || fail_stage; }; }

fail_stage() { touch "$RESULTS/failed" "${STAGE:-$RESULTS}/failed"; }

has_failed() { [ -e "$RESULTS/failed" ]; }

# note_rerun ARGUMENT…: ./test runs a failed test alone with these arguments.
note_rerun() {
  local word command=./test
  for word in "$@"; do
    [[ $word =~ ^[[:alnum:]_./=-]+$ ]] || word=${word@Q}
    command+=" $word"
  done
  say "$command" >>"$TROUPE_RERUNS"
}

# skip NAME REASON
skip() { say "$1: $2" >>"$TROUPE_SKIPPED"; }

# count_command COMMAND…: counts as one test.
count_command() { if "$@"; then count 1 0; else count 0 1; fi; }

# count_runner COMMAND…: for a runner that takes --counts FILE, and writes "PASSED FAILED" there.
count_runner() {
  local counts passed failed
  counts=$(mktemp -p "$RESULTS")
  "$@" --counts "$counts"
  read -r passed failed <"$counts"
  count "${passed:-0}" "${failed:-1}"
}

# Copies its input, and counts the lines "ok NAME", "failed NAME" and "skipped NAME: REASON".
count_lines() {
  local line
  while IFS= read -r line; do
    say "$line"
    case $line in
      "ok "*) count 1 0 ;;
      "failed "*) count 0 1 ;;
      "skipped "*) say "${line#skipped }" >>"$TROUPE_SKIPPED" ;;
    esac
  done
}

# stage NAME COMMAND…: records the time of the command and of the processes that it waits for. A
# stage that exits, as `die` does, is a failed test, and the run continues.
stage() {
  local TIMEFORMAT="%0R %0U %0S $1"
  { time ("${@:2}" 2>&3 3>&-; true) || count 0 1; } 3>&2 2>>"$RESULTS/stages"
}

# quiet_stage NAME COMMAND…: a stage that writes to a log, and prints its end only after a failure.
quiet_stage() {
  local STAGE PROGRESS_DESCRIPTOR log=build/logs/${1//[^[:alnum:]_]/-}.log
  STAGE=$(mktemp -d -p "$RESULTS")
  mkdir -p build/logs
  clear_progress
  say "$1"
  exec {PROGRESS_DESCRIPTOR}>&1
  stage "$@" >"$log" 2>&1
  exec {PROGRESS_DESCRIPTOR}>&-
  [ -e "$STAGE/failed" ] || return 0
  clear_progress
  grep -avE '^ok |\.\.\. ok$|^ +[0-9.]+ s$' "$log" | tail -n 200
  say "FAILED: $1; the whole output is in $log"
  return 1
}

# part NAME [ARGUMENT…]: runs what ./test runs for these arguments, as a quiet stage. If it fails
# without naming a test, the whole part is the test to run again. False if it fails.
part() {
  local -x TROUPE_RERUNS
  local failed=0
  TROUPE_RERUNS=$(mktemp -p "$RESULTS")
  quiet_stage "$*" "test_$1" "${@:2}" || failed=1
  [ "$failed" -eq 0 ] || [ -s "$TROUPE_RERUNS" ] || note_rerun "$@"
  cat "$TROUPE_RERUNS" >>"$RESULTS/reruns"
  return "$failed"
}

show_times() {
  awk -v elapsed="$SECONDS" '
    function clock(seconds) { return sprintf("%d:%02d", seconds / 60, seconds % 60) }
    function row(name, real, cpu) { printf "%7s %7s  %s\n", real, cpu, name }
    BEGIN { print ""; row("stage (minutes:seconds)", "elapsed", "CPU") }
    /^[0-9]+ [0-9]+ [0-9]+ / {
      name = $0
      sub(/^[0-9]+ [0-9]+ [0-9]+ /, "", name)
      row(name, clock($1), clock($2 + $3))
      total += $2 + $3
    }
    END { row("total", clock(elapsed), clock(total)); print "" }' "$RESULTS/stages"
}

# show_list TITLE FILE
show_list() {
  [ -s "$2" ] || return 0
  say "$1"
  sort -u "$2" | sed 's/^/  /'
}

# The failures come last but for the summary, because a truncated log keeps its end.
report() {
  local passed failed
  read -r passed failed < <(awk '{ p += $1; f += $2 } END { print p + 0, f + 0 }' "$RESULTS/counts")
  # Several stages may need the same file, but it fails once.
  failed=$((failed + $(sort -u "$RESULTS/unbuilt" | wc -l)))
  cat "$RESULTS/tracebacks"
  show_list "Could not be built:" "$RESULTS/unbuilt"
  show_times
  [ ! -s "$RESULTS/remembered" ] || cat "$RESULTS/remembered"
  [ -s "$RESULTS/skipped" ] || say "No test was skipped."
  show_list "Skipped:" "$RESULTS/skipped"
  show_list "Left out for lack of time:" "$RESULTS/late"
  [ -z "${LEFT_OUT:-}" ] || say "$LEFT_OUT"
  show_list "Failed. These commands run each alone:" "$RESULTS/reruns"
  say "$passed passed, $failed failed"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
}
