# shellcheck shell=bash disable=SC2153,SC2086,SC2034
# demo.sh: one walk through what a cluster is for. Sourced by run.

DEMO_GROUP=shop
DEMO_KILLS=3
DEMO_ORDERS_PER_STEP=100
DEMO_WAIT_SECONDS=60
CUSTOMERS_PID=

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
  [ -z "$CUSTOMERS_PID" ] || { kill -9 "$CUSTOMERS_PID" && wait "$CUSTOMERS_PID"; } 2>/dev/null
  stop_nodes
  rm -rf "$NODE_DIR"
}

# Only the demo needs the shop, so ./run build leaves it out. It is taken as it is if SHOP names it,
# or if it exists and TROUPED turns building off.
prepare_shop() {
  [ -z "${SHOP:-}" ] || return 0
  SHOP=$TROUPE_ROOT/build/release/tests/shop
  [ "$TROUPED" != "$BIN/trouped" ] && [ -x "$SHOP" ] && return 0
  install_packages
  build release shop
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

find_leader() { LEADER=$(leader) && [ -n "$LEADER" ]; }

start_customers() {
  : >"$NODE_DIR/ledger"
  setsid setpriv --pdeathsig KILL python3 scripts/demo_shop.py buy "$(endpoints)" \
    </dev/null >>"$NODE_DIR/ledger" &
  CUSTOMERS_PID=$!
}

# The customers finish their current orders first, so that the ledger is complete.
stop_customers() {
  local pid=$CUSTOMERS_PID
  kill "$pid" 2>/dev/null
  wait "$pid" || die "the customers failed"
  CUSTOMERS_PID=
}

order_count() { grep -cv ' delivered$' "$NODE_DIR/ledger"; }

has_orders() {
  ! pid_gone "$CUSTOMERS_PID" || die "the customers failed"
  [ "$(order_count)" -ge "$1" ]
}

wait_for_orders() {
  wait_until "$DEMO_WAIT_SECONDS" has_orders $(($(order_count) + DEMO_ORDERS_PER_STEP)) ||
    die "fewer than $DEMO_ORDERS_PER_STEP orders completed within $DEMO_WAIT_SECONDS s"
}

# Adds nothing, so it is safe to repeat.
accepts_command() {
  get -o /dev/null -d '{"count":0}' "$(url "$1")/actors/v1/shop/stock/nut/restock"
}

kill_leader() {
  local old=$1 begin gap
  begin=$(now_ms)
  kill -9 "${NODE_PID[$old]}"
  wait "${NODE_PID[$old]}" 2>/dev/null
  unset "NODE_PID[$old]"
  # The node holds the write until there is a leader, so no polling interval adds to the gap.
  wait_until "$DEMO_WAIT_SECONDS" accepts_command $((old % 3 + 1)) ||
    die "no write succeeded within $DEMO_WAIT_SECONDS s"
  gap=$(($(now_ms) - begin))
  wait_until "$DEMO_WAIT_SECONDS" find_leader || die "no new leader within $DEMO_WAIT_SECONDS s"
  say "node $LEADER is the new leader; a write succeeded $gap ms after the kill"
}

demo() {
  prepare_shop
  TROUPED=$SHOP
  READY_SECONDS=$DEMO_WAIT_SECONDS
  choose_place
  trap 'leave_place' EXIT
  trap 'exit 130' INT TERM HUP
  step "the shop (examples/shop) on three nodes: $(endpoints)"
  start_nodes
  wait_all_ready
  demo_walk
  step "done: no write was lost"
}

demo_walk() {
  local old
  start_customers
  wait_for_orders
  say "customers are placing and paying orders: $(order_count) so far"

  for _ in $(seq "$DEMO_KILLS"); do
    wait_until "$DEMO_WAIT_SECONDS" find_leader || die "no leader within $DEMO_WAIT_SECONDS s"
    old=$LEADER
    step "kill -9 node $old, the leader of $DEMO_GROUP"
    kill_leader "$old"
    wait_for_orders
    start_node "$old"
    wait_all_ready
    say "node $old has restarted and caught up; $(order_count) orders so far"
  done
  stop_customers

  step "troupectl status"
  "$TROUPECTL" --endpoints "$(endpoints)" status
  step "compare the customers' ledger with the stock and the receipts"
  python3 scripts/demo_shop.py audit "$(endpoints)" "$NODE_DIR/ledger" "$NODE_DIR"/node-*.log ||
    die "the stock and the receipts do not add up"
}
