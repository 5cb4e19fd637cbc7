# shellcheck shell=bash
# build.sh: configures and builds a preset. Sourced.

# A translation unit over CAF or Beast takes more than a gigabyte.
GIBIBYTES_PER_JOB=2
# With these in its heap a compiler takes some 7% less time.
HUGE_PAGES=glibc.malloc.hugetlb=1

job_count() {
  local processors gibibytes
  processors=${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}
  gibibytes=$(awk '/MemAvailable/ {print int($2 / 1048576)}' /proc/meminfo)
  local fitting=$((gibibytes / GIBIBYTES_PER_JOB))
  [ "$fitting" -ge 1 ] || fitting=1
  [ "$processors" -le "$fitting" ] && echo "$processors" || echo "$fitting"
}

# build PRESET [TARGET…]: says how far it is; shows what was printed when it fails. It waits for any
# other build of the preset, because the two would write the same objects and the same log.
build() {
  local preset=$1 watcher built=0 lock progress=${PROGRESS_DESCRIPTOR:-1}
  shift
  local log=$TROUPE_ROOT/build/$preset.log
  mkdir -p "$TROUPE_ROOT/build"
  exec {lock}>>"$log"
  flock -n "$lock" || { say "waiting for another $preset build" && flock "$lock"; }
  say "building ${*:-everything} ($preset); the output is in build/$preset.log"
  : >"$log"
  show_progress "$log" >&"$progress" {lock}>&- &
  watcher=$!
  (cd "$TROUPE_ROOT" && configure_and_build "$preset" "$@") >"$log" 2>&1 || built=1
  kill "$watcher" 2>/dev/null
  wait "$watcher" 2>/dev/null
  clear_progress >&"$progress"
  [ "$built" -eq 0 ] || { tail -n 60 "$log" >&2 && die "the build failed"; }
  exec {lock}>&-
}

clear_progress() { [ ! -t 1 ] || printf '\r\033[K'; }

# How long the rest takes if it goes on as before: time_left SECONDS DONE ALL
time_left() {
  local seconds=$(($1 * ($3 - $2) / $2))
  if [ "$seconds" -lt 90 ]; then echo "$seconds s"; else echo "$(((seconds + 30) / 60)) minutes"; fi
}

# show_progress LOG: ninja's count of steps, on one line of a terminal, else a line every five
# minutes. Ends with this script.
show_progress() {
  local log=$1 begin=$SECONDS pause=300 ticks=0 step text
  [ ! -t 1 ] || pause=1
  while sleep 1 >/dev/null 2>&1 && kill -0 $$ 2>/dev/null; do
    ((++ticks % pause == 0)) || continue
    step=$(grep -ao '^\[[1-9][0-9]*/[0-9]*\]' "$log" | tail -n 1 | tr -d '[]')
    [ -n "$step" ] || continue
    text="  ${step%/*} of ${step#*/} steps, about"
    text+=" $(time_left $((SECONDS - begin)) "${step%/*}" "${step#*/}") left"
    if [ -t 1 ]; then printf '\r\033[K%s' "$text"; else say "$text"; fi
  done
}

configure_and_build() {
  local preset=$1 targets=()
  shift
  [ $# -eq 0 ] || targets=(--target "$@")
  cmake --preset "$preset" &&
    GLIBC_TUNABLES=$HUGE_PAGES cmake --build --preset "$preset" -j "$(job_count)" "${targets[@]}" \
      -- -k "${BUILD_FAILURES_MAX:-1}"
}
