# shellcheck shell=bash disable=SC2153,SC2086
# demo.sh: one walk through what a cluster is for. Sourced by run.

DEMO_GROUP=naming_persistent_service_v2
DEMO_SERVICE=orders

step() { printf '\n== %s\n' "$*"; }

# A directory and ports of its own, so that it can run beside another cluster.
choose_place() {
  NODE_DIR=$(mktemp -d "${TMPDIR:-/tmp}/troupe-demo.XXXXXX")
  local base=20000
  while ports_taken "$base"; do base=$((base + 20)); done
  use_ports "$base" $((base + 10))
}

ports_taken() {
  local port
  for port in $(seq $(($1 + 1)) $(($1 + 3))) $(seq $(($1 + 11)) $(($1 + 14))); do
    (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null && return 0
  done
  return 1
}

leave_place() {
  stop_nodes
  rm -rf "$NODE_DIR"
}

# naming_url NODE PATH PARAMETERS
naming_url() { echo "$(url "$1")/nacos/v1/ns/$2?serviceName=$DEMO_SERVICE&$3"; }

# The nodes connect to what is registered, to see whether it lives. So instance N is the HTTP port
# of node N; nobody listens at the fourth.
instance_address() { echo "127.0.0.1:$(http_port "$1")"; }

# post_instance NODE INSTANCE. Registering it again changes nothing: repeated until it succeeds.
post_instance() {
  local where="ip=127.0.0.1&port=$(http_port "$2")"
  get -X POST "$(naming_url "$1" instance "$where&ephemeral=false")"
}

register_instance() {
  local answer
  answer=$(post_instance "$1" "$2")
  [ "$answer" = ok ] || die "registering $(instance_address "$2") through node $1 failed: $answer"
  say "registered $(instance_address "$2") through node $1"
}

# The addresses that a node shows, sorted, on one line.
instances_of() {
  get "$(naming_url "$1" catalog/instances "clusterName=DEFAULT&pageNo=1&pageSize=100")" |
    python3 -c 'import json,sys
print(*sorted("{ip}:{port}".format(**h) for h in json.load(sys.stdin)["list"]))'
}

has_instances() { [ "$(instances_of "$1" | wc -w)" -eq "$2" ]; }

show_instances() {
  local id count=$1
  shift
  for id in "$@"; do
    wait_until 10 has_instances "$id" "$count" || die "node $id does not list all $count instances"
    say "node $id lists $(instances_of "$id")"
  done
}

says_leader() { grep -q '"role":"leader"'; }

# The node that says of itself that it leads the group; empty when there is none.
leader() {
  local id
  for id in $NODES; do
    is_running "$id" || continue
    get "$(url "$id")/admin/v1/groups/$DEMO_GROUP" | says_leader && echo "$id" && return
  done
}

has_leader() { [ -n "$(leader)" ]; }

accepts_instance() { post_instance "$1" "$2" >/dev/null; }

kill_leader() {
  local old=$1 begin gap
  begin=$(now_ms)
  kill -9 "${NODE_PID[$old]}"
  wait "${NODE_PID[$old]}" 2>/dev/null
  unset "NODE_PID[$old]"
  # The node holds the write until there is a leader, so no polling interval adds to the gap.
  wait_until 10 accepts_instance "$2" 4 || die "no write succeeded within 10 s"
  gap=$(($(now_ms) - begin))
  say "registered $(instance_address 4) through node $2, $gap ms after the kill"
  wait_until 10 has_leader || die "no new leader within 10 s"
  say "node $(leader) is the new leader"
}

survivors_of() {
  case $1 in
    1) echo 2 3 ;;
    2) echo 1 3 ;;
    3) echo 1 2 ;;
  esac
}

demo() {
  choose_place
  trap 'leave_place' EXIT
  trap 'exit 130' INT TERM HUP
  step "three nodes on $(endpoints)"
  start_nodes
  wait_all_ready
  demo_walk
  step "done: no write was lost"
}

demo_walk() {
  local old survivors
  step "register an instance through each node, then list them on each"
  local id
  for id in $NODES; do register_instance "$id" "$id"; done
  show_instances 3 $NODES

  old=$(leader)
  survivors=$(survivors_of "$old")
  step "kill -9 node $old, the leader of $DEMO_GROUP"
  kill_leader "$old" ${survivors##* }
  show_instances 4 $survivors

  step "restart node $old and wait until it has caught up"
  start_node "$old"
  wait_all_ready
  show_instances 4 "$old"
  step "troupectl status"
  "$TROUPECTL" --endpoints "$(endpoints)" status
}
