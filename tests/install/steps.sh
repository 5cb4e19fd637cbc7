# shellcheck shell=bash
# steps.sh: sourced by scripts that exit at their first failure. They write their output to
# $WORK/output and their results to descriptor 3.

step() {
  STEP=$1
  "${@:2}"
  echo "ok      $STEP" >&3
}

soon() {
  for _ in $(seq 120); do
    "$@" && return
    sleep 0.5
  done
  return 1
}

show_failure() {
  tail -n 70 "$WORK/output" >&3
  echo "failed  $STEP" >&3
}
