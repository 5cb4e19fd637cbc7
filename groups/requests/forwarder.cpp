#include "groups/requests/forwarder.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/alarm.hpp"
#include "actors/deadline.hpp"
#include "codec/feature.hpp"
#include "codec/group_name.hpp"
#include "groups/group_placement.hpp"
#include "groups/requests/asked_leaders.hpp"
#include "groups/requests/routed_request.hpp"
#include "groups/requests/write_trace.hpp"

namespace troupe::groups {

using actors::send;

namespace {

using routed_ptr = std::shared_ptr<routed_request>;

/// Groups come and go, so what is known of them is dropped when it reaches this many.
constexpr std::size_t known_groups_max = 32'768;

/// Short against an election, and longer for a shard that seems to have no quorum.
constexpr std::chrono::milliseconds pause_after(std::uint32_t pauses) {
  return std::chrono::milliseconds{pauses < 50 ? 20 : 200};
}

/// A node accepts 16,384 pending requests on a connection. The rest is for clock samples and the
/// other requests between nodes that pass no forwarder.
constexpr request_places::amount hop_places{.requests = 15'000};
constexpr request_places::amount hop_reserve{.requests = 1'000};

/// Lets the link cancel the query of a wait that has ended.
class forwarded_promise final : public actors::promise {
 public:
  /// `wait` may be null.
  forwarded_promise(completion done, actors::shared_error lost, wait_ptr wait)
      : promise(std::move(done), std::move(lost)), wait_(std::move(wait)) {}

  [[nodiscard]] bool is_abandoned() const override { return wait_ && wait_->is_ended(); }
  void on_abandoned(const std::function<void()>& notify) override {
    if (wait_) wait_->on_end(notify);
  }

 private:
  const wait_ptr wait_;
};

/// The requests that pause, by the end of their pause and by group. Both orders are the same within
/// a group, and equal times keep the order of arrival.
class paused_requests {
 public:
  void add(clock::time_point until, routed_ptr p) {
    const position at{until, arrivals_++};
    const auto& added = by_time_.emplace(at, std::move(p)).first->second;
    by_group_.emplace(added->request.group, at);
  }
  /// The maximum if there is no request.
  [[nodiscard]] clock::time_point first_end() const {
    return by_time_.empty() ? clock::time_point::max() : by_time_.begin()->first.first;
  }
  routed_ptr take_first() { return take(by_time_.begin()->first); }
  std::vector<routed_ptr> take_all_of(std::string_view group) {
    std::vector<routed_ptr> taken;
    auto next = by_group_.lower_bound({group, position{clock::time_point::min(), 0}});
    while (next != by_group_.end() && next->first == group) taken.push_back(take((next++)->second));
    return taken;
  }

 private:
  using position = std::pair<clock::time_point, std::uint64_t>;

  routed_ptr take(position at) {
    auto p = std::move(by_time_.extract(at).mapped());
    by_group_.erase({p->request.group, at});
    return p;
  }

  std::map<position, routed_ptr> by_time_;
  std::set<std::pair<std::string_view, position>> by_group_;  ///< the requests own the names
  std::uint64_t arrivals_ = 0;
};

/// Writes up to `newest` that another node than `leader` was asked for.
struct doubt {
  std::string group;
  raft::node_id leader;
  std::uint64_t newest;
};

struct known_group {
  raft::node_id leader;  ///< or a follower that has served a query; none after a failure
  std::size_t turn = 0;  ///< rises with each node that is chosen
  std::optional<clock::time_point> leaderless_since;  ///< as the local replica sees it
  clock::time_point relayed_until;                    ///< because the leader was unreachable
};

struct forwarder_state {
  static inline const char* name = "forwarder";
  forwarder_state() = default;
  forwarder_options options;
  paused_requests waiting;
  std::unordered_map<std::string, known_group> known;  ///< only names of groups that existed
  std::map<raft::node_id, std::shared_ptr<request_places>> places;
  std::shared_ptr<asked_leaders> asked = std::make_shared<asked_leaders>();
  std::multimap<clock::time_point, doubt> doubts;
  actors::alarm next;
};

using self_pointer = forwarder_actor::stateful_pointer<forwarder_state>;

known_group& known_of(forwarder_state& state, const std::string& group) {
  if (state.known.size() >= known_groups_max) state.known.clear();
  return state.known[group];
}

bool is_own(const routed_request& p) {
  return p.facts.from == request_source::program;
}

/// The name for messages. Only a client needs the exact one, to address its next attempt.
std::string shown_name(const routed_request& p) {
  return codec::quoted_group(is_own(p) ? p.request.group : codec::exact_name_of(p.request));
}

raft::node_id other_node_at(const node_facts& facts, const std::string& wanted) {
  if (wanted.empty()) return {};
  for (const auto& [node, address] : facts.nodes->addresses()) {
    if (address == wanted && node != facts.self) return node;
  }
  return {};
}

void send_over_link(const forwarder_options& options, const routed_request& p,
                    clock::time_point now, completion done) {
  // A link that is restarted may have sent the request.
  static const auto lost_write = std::make_shared<const error>(
      error{error_code::outcome_unknown, "the link to the leader was restarted", {}});
  static const auto lost_read = std::make_shared<const error>(
      error{error_code::read_timed_out, "the link to the leader was restarted", {}});
  const auto next = p.facts.last;
  auto r = p.request;
  r.timeout_ms = milliseconds_left(now, p.deadline);
  r.forwarded = !next.is_relay;
  const auto link = options.links->find(next.to);
  if (!link || r.timeout_ms == 0) {
    return done(raft::unexpected(error{
        error_code::unreachable, "node " + to_string(next.to) + " was not reached in time", {}}));
  }
  const auto& facts = *options.facts;
  const auto peers_support = [&facts](codec::feature wanted) {
    return codec::supports(facts.nodes->connected_level(facts.level_max), wanted);
  };
  // No group records a caller until all nodes can read it.
  if (!r.caller.empty() && !peers_support(codec::feature::channels)) r.caller.clear();
  const bool can_cancel = p.wait && peers_support(codec::feature::cancelled_waits);
  auto promised = std::make_shared<forwarded_promise>(
      std::move(done), codec::changes_state(r) ? lost_write : lost_read,
      can_cancel ? p.wait : nullptr);
  const auto deadline = r.after ? deadline_after(p.deadline, wait_reply_margin) : p.deadline;
  send(*link, actors::forward_request{std::move(r), deadline, std::move(promised)});
}

// ---- waiting -----------------------------------------------------------------------------------

void wake_by(self_pointer self, clock::time_point when) {
  self->state.next.set(self, self->state.options.ticker, when);
}

void give_up(routed_request& p, const std::string& why = {}) {
  const bool has_cause = !p.is_named && !why.empty();
  p.fail(error_code::no_leader,
         "group " + shown_name(p) + " has no leader" + (has_cause ? ": " + why : ""));
}

/// Puts the request aside. After a pause, the local replica or the directory knows more.
void wait(self_pointer self, routed_ptr p, const std::string& why = {}) {
  const auto now = self->clock().now();
  const auto again = now + pause_after(p->pauses++);
  const auto election_timeout = self->state.options.facts->election_timeout();
  if (p->deadline <= again || (p->wait && p->search.is_over(p->facts, now, election_timeout))) {
    return give_up(*p, why);
  }
  p->facts.stage = request_stage::due;
  p->facts.hops = 0;
  self->state.waiting.add(again, std::move(p));
  wake_by(self, again);
}

void give_up(const forwarder_state& state, const doubt& d) {
  for (const auto& done : state.asked->take_others(d.group, d.leader, d.newest)) {
    done->fail(
        error_code::outcome_unknown,
        "the request went to a node that is no longer the leader of group '" + d.group + "'");
  }
}

void follow(self_pointer self, const leader_changed& news) {
  auto& state = self->state;
  state.known.erase(news.group);
  const doubt d{news.group, news.leader, state.asked->newest(news.group)};
  if (d.newest == 0) return;
  if (news.former_is_gone) return give_up(state, d);
  const auto until = self->clock().now() + state.options.facts->election_timeout();
  state.doubts.emplace(until, d);
  wake_by(self, until);
}

// ---- asking another node -----------------------------------------------------------------------

hop choose(forwarder_state& state, const std::string& group, known_way way) {
  if (!way.is_direct()) {
    const auto& o = state.options;
    const auto& nodes = *o.facts->nodes;
    // Their replicas have another history, and so another leader.
    const auto entry = o.groups->find(group);
    const auto apart = entry ? nodes.other_foundings_of(entry->id()) : std::vector<raft::node_id>{};
    for (const auto& [node, address] : nodes.addresses()) {
      const bool is_other = node != o.facts->self && std::ranges::count(apart, node) == 0;
      if (is_other && nodes.is_connected(node)) way.connected.push_back(node);
    }
    if (auto placed = o.placement ? o.placement->route(group) : std::nullopt) {
      way.holders = std::move(placed->nodes);
      const bool is_holder = std::ranges::count(way.holders, o.facts->self) > 0;
      if (is_holder && !entry) o.groups->awaited().add(placed->id);
    }
    way.turn = known_of(state, group).turn++;
  }
  return next_hop(std::move(way));
}

/// A replica that is cut off from its leader alone forgets it, and cannot win an election. So this
/// is the likely cause if no leader has appeared in the time of an election, while a link is down.
bool seems_cut_off(self_pointer self, const std::string& group) {
  const auto& facts = *self->state.options.facts;
  const auto now = self->clock().now();
  auto& since = known_of(self->state, group).leaderless_since;
  if (!since) since = now;
  return now - *since >= facts.election_timeout() &&
         std::ranges::any_of(facts.nodes->addresses(), [&facts](const auto& node) {
           return node.first != facts.self && !facts.nodes->is_connected(node.first);
         });
}

/// `leader` is the one that the replica has named when it declined the request.
known_way named_way(self_pointer self, const routed_request& p, raft::node_id leader) {
  auto& state = self->state;
  if (leader == state.options.facts->self || is_query(p.facts.type)) return {};
  if (!is_own(p)) return {leader};
  const auto group = codec::exact_name_of(p.request);
  if (leader.is_none()) return {.is_cut_off = seems_cut_off(self, group)};
  const auto known = state.known.find(group);
  if (known != state.known.end()) known->second.leaderless_since.reset();
  return {leader};
}

/// A remembered node may be gone. Only a request that goes there would find out.
known_way remembered_way(self_pointer self, const routed_request& p) {
  const auto& all = self->state.known;
  const auto known = is_own(p) ? all.find(codec::exact_name_of(p.request)) : all.end();
  if (known == all.end()) return {};
  const auto leader = known->second.leader;
  return {leader, leader.is_none() && self->clock().now() < known->second.relayed_until};
}

/// The reply arrives on the link's turn, and in the usual case goes straight to the caller.
void ask(self_pointer self, const routed_ptr& p, std::string group, bool is_expected) {
  auto& state = self->state;
  const auto next = p->facts.last;
  if (auto why = p->wait ? p->wait->forward_to(next.to) : error{}; why.code != error_code::ok) {
    return p->finish(raft::unexpected(std::move(why)));
  }
  auto& places = state.places[next.to];
  if (!places) places = std::make_shared<request_places>(hop_places, hop_reserve);
  p->hop_place = places->take(p->request.group, 0);
  if (!p->hop_place) {
    return p->fail(error_code::overloaded,
                   "this node forwards at most " + std::to_string(hop_places.requests) +
                       " requests to node " + to_string(next.to) + " at once, and group " +
                       shown_name(*p) + " has its share");
  }
  ++p->facts.hops;
  if (p->trace) {
    p->trace->reached("forwarded to node " + to_string(next.to));
    p->request.trace = p->trace->context();
  }
  // Only a relay knows which leader it has asked, so it gives the write up when that one changes.
  const bool is_named = (p->is_named || !is_own(*p)) && !next.is_relay;
  const auto name =
      is_named && codec::changes_state(p->request) ? state.asked->add(group, next.to, p) : 0;
  auto replied = [me = forwarder_actor(self), p, group = std::move(group), is_expected, is_named,
                  name, asked = name == 0 ? nullptr : state.asked](result outcome) {
    p->hop_place.reset();
    if (p->wait) p->wait->returned();
    if (asked && !asked->take(group, name)) return;
    const auto code = outcome ? error_code::ok : outcome.error().code;
    if (is_own(*p) && may_repeat(code, !is_named)) {
      return send(me, hop_ended{p, std::move(outcome).error(), true});
    }
    // First, so that the caller's next request finds the forwarder up to date. An exception must
    // not drop the request here, which would report it as not applied.
    if (!is_expected || code == error_code::outcome_unknown) {
      actors::call_back([&] { send(me, hop_ended{p, {code, {}, {}}}); });
    }
    p->finish(std::move(outcome));
  };
  send_over_link(state.options, *p, self->clock().now(), std::move(replied));
}

/// For the actions `send` and `redirect`.
void leave_node(self_pointer self, const routed_ptr& p, const route_step& step) {
  const known_way way{step.leader, step.is_cut_off};
  auto group = codec::exact_name_of(p->request);
  p->facts.last = choose(self->state, group, way);
  const auto to = p->facts.last.to;
  if (to.is_none()) {
    const std::string why = "no node that holds it is connected";
    return is_own(*p) ? wait(self, p, why) : give_up(*p, why);
  }
  if (step.action == route_action::send) return ask(self, p, std::move(group), way.is_direct());
  auto address = self->state.options.facts->address_of(to);
  if (address.empty()) return give_up(*p);
  const auto* const why =
      p->is_named ? "this node is not the leader of " : "this node does not serve group ";
  p->fail(error_code::not_leader, why + shown_name(*p), std::move(address));
}

// ---- shards that this node does not serve ------------------------------------------------------

/// The name is unknown here, but the local replica of the directory may be behind.
void look_again(self_pointer self, const routed_ptr& p) {
  p->has_current_directory = true;
  if (!p->is_pinned) p->request.group_id = {};
  const auto& placement = self->state.options.placement;
  placement->catch_up([me = forwarder_actor(self), p, placement](const error& why) {
    if (why.code == error_code::ok ||
        !placement->check_name(codec::exact_name_of(p->request), !is_own(*p)).outcome) {
      return send(me, route{p});
    }
    p->fail(error_code::no_leader, "this node knows no group " + shown_name(*p) +
                                       ", and cannot read the directory: " + why.message);
  });
}

/// True if the name is that of a shard. Otherwise the request was completed or is in progress. A
/// request to a kind's group gets its ID, so that it cannot reach a successor.
bool check_name(self_pointer self, const routed_ptr& p) {
  const auto& placement = self->state.options.placement;
  if (!placement) {
    give_up(*p);
    return false;
  }
  auto checked = placement->check_name(codec::exact_name_of(p->request), !is_own(*p));
  if (!checked.exact_name.empty()) codec::address_to(p->request, checked.exact_name);
  if (!checked.outcome) return true;
  if (checked.may_be_new && !p->has_current_directory) {
    look_again(self, p);
  } else {
    p->finish(*std::move(checked.outcome));
  }
  return false;
}

// ---- every request -----------------------------------------------------------------------------

/// `why` is the cause of a wait.
void take_step(self_pointer self, const routed_ptr& p, const known_way& known,
               const std::string& why = {}) {
  if (p->wait && p->wait->is_ended()) return;
  const auto stage = p->facts.stage;
  // Where a declined write or a failed request goes does not depend on the replica.
  const bool is_on_its_way = stage == request_stage::failed ||
                             (stage == request_stage::declined && !is_query(p->facts.type));
  const auto entry = is_on_its_way ? nullptr : find_group(*self->state.options.groups, p->request);
  auto here = replica_of(entry);
  here.is_running = entry && entry->actor();
  // A replica that waits for its turn to load, or to notice that a link is back, is needed now.
  if (entry && entry->is_dormant() && !is_served(p->facts, here)) wake_now(*entry);

  const auto step = next_route_step(p->facts, here, known);
  switch (step.action) {
    case route_action::offer:
      return std::move(*p).offer(entry, self->clock().now());
    case route_action::send:
    case route_action::redirect:
      return leave_node(self, p, step);
    case route_action::check_name:
      // The way may be known under the ID that the request gets.
      if (!check_name(self, p)) return;
      return leave_node(self, p, pass_on(p->facts.from, remembered_way(self, *p)));
    case route_action::route:
    case route_action::wait:
      return wait(self, p, why);
    case route_action::fail:
      return give_up(*p);
  }
}

/// For a request that has just come, and after each pause.
void attempt(self_pointer self, const routed_ptr& p, raft::node_id leader = {}) {
  p->is_named = p->facts.stage == request_stage::declined;
  take_step(self, p, p->is_named ? named_way(self, *p, leader) : remembered_way(self, *p));
}

void after_hop(self_pointer self, const hop_ended& ended) {
  const auto& [p, why, is_repeated] = ended;
  auto& state = self->state;
  const auto asked = p->facts.last;
  // Also if the replica has named the node: an idle one that missed an election names a former
  // leader.
  const auto hint = is_repeated ? other_node_at(*state.options.facts, why.leader) : raft::node_id{};
  if (is_own(*p) && !p->is_named) {
    auto& known = known_of(state, codec::exact_name_of(p->request));
    if (!asked.is_relay && !is_repeated && why.code != error_code::outcome_unknown) {
      known.leader = asked.to;
    } else if (!asked.is_relay && (known.leader == asked.to || !hint.is_none())) {
      known.leader = hint;
    }
    if (asked.is_relay && is_repeated) {
      known.relayed_until = {};
    } else if (why.code == error_code::unreachable) {
      known.relayed_until = self->clock().now() + state.options.facts->election_timeout();
    }
  }
  if (!is_repeated) return;
  const bool is_late = p->deadline <= self->clock().now() + pause_after(p->pauses);
  if (p->request.after && why.code == error_code::read_timed_out && is_late) {
    // It has waited in vain, which does not mean that no node leads.
    return p->finish(raft::unexpected(why));
  }
  p->facts.stage = request_stage::failed;
  p->facts.failure = why.code;
  // The text of not_leader speaks of the other node as "this node".
  take_step(self, p, {hint}, why.code == error_code::not_leader ? std::string() : why.message);
}

/// The local replica has a leader, so the group's requests need not wait for their pause to end.
void end_pauses(self_pointer self, const std::string& exact_name) {
  const auto paused = self->state.waiting.take_all_of(codec::split_exact_name(exact_name).name);
  for (const auto& p : paused) attempt(self, p);
}

void wake(self_pointer self) {
  auto& state = self->state;
  state.next.rang();
  const auto now = self->clock().now();
  while (state.waiting.first_end() <= now) attempt(self, state.waiting.take_first());
  for (auto& doubts = state.doubts; !doubts.empty() && doubts.begin()->first <= now;) {
    give_up(state, doubts.begin()->second);
    doubts.erase(doubts.begin());
  }
  wake_by(self, state.waiting.first_end());
  if (!state.doubts.empty()) wake_by(self, state.doubts.begin()->first);
}

forwarder_actor::behavior_type make_forwarder(self_pointer self, forwarder_options options) {
  self->state.options = std::move(options);
  return {
      [=](const route& r) { attempt(self, r.request, r.leader); },
      [=](const hop_ended& ended) { after_hop(self, ended); },
      [=](const leader_changed& news) {
        follow(self, news);
        end_pauses(self, news.group);
      },
      [=](actors::woken) { wake(self); },
  };
}

}  // namespace

forwarder_actor spawn_forwarder(caf::actor_system& system, forwarder_options options) {
  return system.spawn(make_forwarder, std::move(options));
}

}  // namespace troupe::groups
