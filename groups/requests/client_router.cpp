#include "groups/requests/client_router.hpp"

#include <algorithm>
#include <map>
#include <unordered_map>

#include "actors/alarm.hpp"
#include "actors/deadline.hpp"
#include "groups/requests/next_hop.hpp"

namespace troupe::groups {

using actors::send;

namespace {

constexpr std::chrono::milliseconds router_pause{20};
/// Nodes that do not serve a shard may name each other.
constexpr std::uint64_t hints_per_pause = 4;
/// Groups come and go, so their leaders are forgotten when this many are known.
constexpr std::size_t leaders_max = 32'768;

/// A node that was not given, but learnt of, is let go when it has not been asked for so long. The
/// few that were asked last stay: they may be all that is left when the given ones are replaced.
constexpr std::chrono::minutes idle_max{1};
constexpr std::size_t idle_kept = 4;

struct known_node {
  std::string address;
  actors::peer_link_actor link;
  bool is_given = false;
  clock::time_point asked{};
  /// Held by each request that it has not answered.
  std::shared_ptr<const bool> under_way = std::make_shared<const bool>(true);

  [[nodiscard]] bool is_idle(clock::time_point now) const {
    return under_way.use_count() == 1 && now - asked >= idle_max;
  }
};

struct router_state {
  static inline const char* name = "client_router";
  router_state() = default;
  client_router_options options;
  std::map<std::size_t, known_node> nodes;
  std::size_t next_node = 0;
  std::unordered_map<std::string, std::size_t> leaders;  ///< group → node that leads, as last heard
  std::size_t turn = 0;
  std::multimap<clock::time_point, client_request> waiting;
  actors::alarm next;
};

using router_self = client_router_actor::stateful_pointer<router_state>;

/// A node that declines a command for a kind's group gives that group's ID. Later attempts use it,
/// so they cannot reach a successor of the group. Nor may a query that waits.
bool wants_group_id(const codec::request& r) {
  return r.group_id.is_none() && (codec::is_command(r) || r.after) && r.group.contains(':');
}

std::size_t node_at(router_state& state, const std::string& address) {
  const auto known = std::find_if(state.nodes.begin(), state.nodes.end(),
                                  [&](const auto& n) { return n.second.address == address; });
  if (known != state.nodes.end()) return known->first;
  const auto node = state.next_node++;
  state.nodes.emplace(node, known_node{address, state.options.make_link(node, address)});
  return node;
}

std::size_t target_for(router_state& state, const std::string& group) {
  const auto leader = state.leaders.find(group);
  if (leader != state.leaders.end()) return leader->second;
  const auto turn = static_cast<std::ptrdiff_t>(state.turn % state.nodes.size());
  return std::next(state.nodes.begin(), turn)->first;
}

void let_go(router_state& state, std::size_t node) {
  actors::stop(state.nodes.at(node).link);
  state.nodes.erase(node);
  std::erase_if(state.leaders, [node](const auto& l) { return l.second == node; });
}

void let_idle_nodes_go(router_self self) {
  auto& state = self->state;
  const auto now = self->clock().now();
  std::multimap<clock::time_point, std::size_t> learnt;
  for (const auto& [node, known] : state.nodes) {
    if (!known.is_given) learnt.emplace(known.asked, node);
  }
  const auto last = learnt.size() <= idle_kept
                        ? learnt.begin()
                        : std::prev(learnt.end(), static_cast<std::ptrdiff_t>(idle_kept));
  for (auto it = learnt.begin(); it != last; ++it) {
    if (state.nodes.at(it->second).is_idle(now)) let_go(state, it->second);
  }
  if (last != learnt.begin()) state.next.set(self, state.options.ticker, now + idle_max);
}

void give_up(const router_state& state, const client_request& r) {
  auto why = "no node of the cluster could accept the request for group '" + r.request.group + "'";
  const auto refusal = state.options.refusal();
  if (!refusal.message.empty()) why += ": " + refusal.message;
  if (refusal.code != error_code::refused) return r.done->fail(error_code::no_leader, why);
  r.done->fail(error{error_code::refused, why, {}, error_reason::access_denied});
}

/// What the caller hears of a request that a link takes to its end.
const actors::shared_error& lost(bool changes) {
  const auto stopped = [](error_code code) {
    return std::make_shared<const error>(error{code, "the client was stopped", {}});
  };
  static const auto change = stopped(error_code::outcome_unknown);
  static const auto query = stopped(error_code::read_timed_out);
  return changes ? change : query;
}

void ask(router_self self, client_request& r) {
  auto& state = self->state;
  const auto left_ms = milliseconds_left(self->clock().now(), r.deadline);
  if (left_ms == 0) return give_up(state, r);
  const auto node = target_for(state, r.request.group);
  auto& known = state.nodes.at(node);
  known.asked = self->clock().now();
  auto request = r.request;
  request.timeout_ms = left_ms;
  request.forwarded = true;  // we follow "not leader" ourselves: one hop less from then on
  const auto deadline = request.after ? deadline_after(r.deadline, wait_reply_margin) : r.deadline;
  const bool changes = codec::changes_state(request);
  auto group_id = wants_group_id(request) ? std::make_shared<raft::group_id>() : nullptr;
  auto done = [me = client_router_actor(self), asked = std::move(r), node, group_id,
               under_way = known.under_way](result answered) mutable {
    if (answered || !is_retriable(answered.error().code) || is_full(answered.error().code)) {
      return asked.done->answer(std::move(answered));
    }
    if (group_id) asked.request.group_id = *group_id;
    send(me, client_answer{std::move(asked), node, answered.error()});
  };
  send(known.link,
       actors::forward_request{std::move(request), deadline,
                               std::make_shared<actors::promise>(std::move(done), lost(changes)),
                               std::move(group_id)});
}

void wait(router_self self, client_request r) {
  auto& state = self->state;
  const auto again = self->clock().now() + router_pause;
  if (r.deadline <= again) return give_up(state, r);
  state.waiting.emplace(again, std::move(r));
  state.next.set(self, state.options.ticker, again);
}

void try_elsewhere(router_self self, client_answer& a) {
  auto& state = self->state;
  const bool is_late = a.asked.deadline <= self->clock().now() + router_pause;
  if (a.asked.request.after && a.why.code == error_code::read_timed_out && is_late) {
    return a.asked.done->fail(a.why);  // it has waited in vain, which does not mean that none leads
  }
  auto& leaders = state.leaders;
  const auto group = a.asked.request.group;
  if (a.why.code == error_code::not_leader && !a.why.leader.empty()) {
    if (leaders.size() >= leaders_max) leaders.clear();
    leaders[group] = node_at(state, a.why.leader);
    // The link numbers its own copy of the request, so `id` is free to count the hints.
    ++a.asked.request.id % hints_per_pause == 0 ? wait(self, std::move(a.asked))
                                                : ask(self, a.asked);
    return let_idle_nodes_go(self);
  }
  // Nobody knows better: go round, with a pause so that an election can end.
  const auto believed = leaders.find(group);
  if (believed != leaders.end() && believed->second == a.node) leaders.erase(believed);
  if (target_for(state, group) == a.node) ++state.turn;
  wait(self, std::move(a.asked));
}

void wake(router_self self) {
  auto& state = self->state;
  state.next.rang();
  const auto now = self->clock().now();
  while (!state.waiting.empty() && state.waiting.begin()->first <= now) {
    auto due = state.waiting.extract(state.waiting.begin());
    ask(self, due.mapped());
  }
  let_idle_nodes_go(self);
  if (state.waiting.empty()) return;
  state.next.set(self, state.options.ticker, state.waiting.begin()->first);
}

client_router_actor::behavior_type make_router(router_self self, client_router_options options) {
  self->state.options = std::move(options);
  for (const auto& address : self->state.options.endpoints) {
    self->state.nodes.at(node_at(self->state, address)).is_given = true;
  }
  return {
      [=](client_request& r) { ask(self, r); },
      [=](client_answer& a) { try_elsewhere(self, a); },
      [=](actors::woken) { wake(self); },
  };
}

}  // namespace

client_router_actor spawn_client_router(caf::actor_system& system, client_router_options options) {
  return system.spawn(make_router, std::move(options));
}

}  // namespace troupe::groups
