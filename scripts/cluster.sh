# shellcheck shell=bash disable=SC2153
# cluster.sh: runs "troupectl local" in the background and reads what it prints. Sourced.
# The caller sets NODE_DIR and calls use_ports; node i listens on peer_port i and http_port i.

NODES=
LAUNCHER_PID=

# use_ports PEER_BASE HTTP_BASE: node i has base + i.
use_ports() {
  PEER_BASE=$1
  HTTP_BASE=$2
}

peer_port() { echo $((PEER_BASE + $1)); }
http_port() { echo $((HTTP_BASE + $1)); }
url() { echo "http://127.0.0.1:$(http_port "$1")"; }
node_log() { echo "$NODE_DIR/node-$1.log"; }

endpoints() {
  echo "127.0.0.1:$(http_port 1),127.0.0.1:$(http_port 2),127.0.0.1:$(http_port 3)"
}

# Returns when the nodes are ready, with their ids in NODES. No schema change deletes data here.
start_nodes() {
  local line
  # A session of its own: Ctrl-C reaches this script only, which then stops the nodes. Should the
  # script itself be killed, the kernel stops them.
  exec {LAUNCHER_OUTPUT}< <(
    export TROUPED TROUPE_DEVELOPMENT=${TROUPE_DEVELOPMENT:-false}
    unset TROUPE_ENDPOINTS TROUPE_TOKEN TROUPE_TOKEN_FILE
    exec setsid setpriv --pdeathsig TERM "$TROUPECTL" local --joined-nodes --data-dir "$NODE_DIR" \
      --http-port "$(http_port 1)" --peer-port "$(peer_port 1)" </dev/null 2>&1
  )
  LAUNCHER_PID=$!
  while read -r -u "$LAUNCHER_OUTPUT" line; do
    case $line in
      "" | "The cluster is ready"*) ;;
      "node "*) line=${line#node } && NODES+="${NODES:+ }${line%% *}" ;;
      "Data and logs"*) return ;;
      *) show_error "$line" ;;
    esac
  done
  LAUNCHER_PID=
  exit 1
}

# Shows the launcher's errors until it exits.
watch_nodes() {
  local line
  while read -r -u "$LAUNCHER_OUTPUT" line; do show_error "$line"; done
  LAUNCHER_PID=
}

show_error() {
  local text=${1#troupectl: }
  if [[ $text =~ ^node\ ([0-9]+)\ (exited|was\ killed) ]]; then
    show_end_of "${BASH_REMATCH[1]}"
  elif [[ $text =~ ^cannot\ listen\ on\ 127.0.0.1:([0-9]+) ]]; then
    say "${text%%;*}" >&2
    ! command -v ss >/dev/null || ss -Hltnp "sport = :${BASH_REMATCH[1]}" >&2
  else
    say "$text" >&2
  fi
}

show_end_of() {
  printf 'node %s exited; the last lines of %s:\n' "$1" "$(node_log "$1")" >&2
  tail -n 20 "$(node_log "$1")" >&2
}

# Whoever was removed says so, and does not become ready.
is_removed() {
  curl -sS --max-time 5 "$(url "$1")/health/ready" 2>/dev/null | grep -q ': removed"'
}

stop_nodes() {
  [ -n "$LAUNCHER_PID" ] || return 0
  kill "$LAUNCHER_PID" 2>/dev/null
  watch_nodes
}
