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
  install_toolchain
  build release shop
}

disturb() { "$TROUPECTL" --timeout "$DEMO_WAIT_SECONDS" local "$@" --data-dir "$NODE_DIR"; }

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
  kill -0 "$CUSTOMERS_PID" 2>/dev/null || die "the customers failed"
  [ "$(order_count)" -ge "$1" ]
}

wait_for_orders() {
  wait_until "$DEMO_WAIT_SECONDS" has_orders $(($(order_count) + DEMO_ORDERS_PER_STEP)) ||
    die "fewer than $DEMO_ORDERS_PER_STEP orders completed within $DEMO_WAIT_SECONDS s"
}

# Sets KILLED to the node's id.
kill_leader() {
  local report
  local pattern='^killed node ([0-9]+)[^;]*: (node [0-9]+ is the new leader)[^0-9]*([0-9]+) ms'
  report=$(disturb kill "leader:$DEMO_GROUP" 2>&1) || die "$report"
  [[ $report =~ $pattern ]] || die "$report"
  KILLED=${BASH_REMATCH[1]}
  step "kill -9 node $KILLED, the leader of $DEMO_GROUP"
  say "${BASH_REMATCH[2]}; writes paused for ${BASH_REMATCH[3]} ms"
}

demo() {
  prepare_shop
  TROUPED=$SHOP
  choose_place
  trap 'leave_place' EXIT
  trap 'exit 130' INT TERM HUP
  step "the shop (examples/shop) on three nodes: $(endpoints)"
  start_nodes
  demo_walk
  step "done: no write was lost"
}

demo_walk() {
  start_customers
  wait_for_orders
  say "customers are placing and paying orders: $(order_count) so far"

  for _ in $(seq "$DEMO_KILLS"); do
    kill_leader
    wait_for_orders
    disturb restart "$KILLED" >/dev/null || exit 1
    say "node $KILLED has restarted and caught up; $(order_count) orders so far"
  done
  stop_customers

  step "troupectl status"
  "$TROUPECTL" --endpoints "$(endpoints)" status
  step "compare the customers' ledger with the stock and the receipts"
  python3 scripts/demo_shop.py audit "$(endpoints)" "$NODE_DIR/ledger" "$NODE_DIR"/node-*.log ||
    die "the stock and the receipts do not add up"
}
