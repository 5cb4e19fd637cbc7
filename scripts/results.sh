# shellcheck shell=bash
# results.sh: records the counts, the skipped tests and the times of a run's stages, and reports
# them. They are kept in files, because stages run in subshells, some in the background. Sourced by
# test.

begin_results() {
  RESULTS=$(mktemp -d "${TMPDIR:-/tmp}/troupe-results.XXXXXX") || exit 1
  touch "$RESULTS"/{counts,skipped,stages,tracebacks,unbuilt}
  # The test runners append one line "NAME: REASON" for each test that they skip.
  export TROUPE_SKIPPED=$RESULTS/skipped
}

# count PASSED FAILED
count() { echo "$1 $2" >>"$RESULTS/counts"; }

# skip NAME REASON
skip() { say "$1: $2" >>"$RESULTS/skipped"; }

# count_command COMMAND…: counts as one test.
count_command() { if "$@"; then count 1 0; else count 0 1; fi; }

# count_runner COMMAND…: for a runner that takes --counts FILE, and writes "PASSED FAILED" there.
count_runner() {
  local counts
  counts=$(mktemp -p "$RESULTS")
  "$@" --counts "$counts"
  if [ -s "$counts" ]; then cat "$counts" >>"$RESULTS/counts"; else count 0 1; fi
}

# Copies its input, and counts the lines "ok NAME", "failed NAME" and "skipped NAME: REASON".
count_lines() {
  local line
  while IFS= read -r line; do
    say "$line"
    case $line in
      "ok "*) count 1 0 ;;
      "failed "*) count 0 1 ;;
      "skipped "*) say "${line#skipped }" >>"$RESULTS/skipped" ;;
    esac
  done
}

# stage NAME COMMAND…: records the time of the command and of the processes that it waits for. A
# stage that exits, as `die` does, is a failed test, and the run continues.
stage() {
  local TIMEFORMAT="%0R %0U %0S $1"
  { time ("${@:2}" 2>&3 3>&-; true) || count 0 1; } 3>&2 2>>"$RESULTS/stages"
}

show_times() {
  awk -v elapsed="$SECONDS" '
    function clock(seconds) { return sprintf("%d:%02d", seconds / 60, seconds % 60) }
    function row(name, real, cpu) { printf "%-36s %8s %8s\n", name, real, cpu }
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
  [ -s "$RESULTS/skipped" ] || say "No test was skipped."
  show_list "Skipped:" "$RESULTS/skipped"
  [ -z "${LEFT_OUT:-}" ] || say "$LEFT_OUT"
  say "$passed passed, $failed failed"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
}
