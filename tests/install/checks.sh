# shellcheck shell=bash
# checks.sh: sourced by scripts that continue after a failure. They set WORK to a temporary folder.

FAILED=0

# check NAME COMMAND…: prints one result line, and the command's output if it failed.
check() {
  local name=$1
  shift
  if "$@" >"$WORK/output" 2>&1; then
    echo "ok      $name"
  else
    FAILED=$((FAILED + 1))
    cat "$WORK/output"
    echo "failed  $name"
    return 1
  fi
}
