#include "groups/requests/forwarder.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <type_traits>
#include <unordered_map>
#include <utility>

#include "actors/alarm.hpp"
#include "actors/deadline.hpp"
#include "codec/limits.hpp"
#include "groups/requests/asked_leaders.hpp"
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

/// A node accepts 16,384 pending requests on a connection. Queries that wait must leave room for
/// writes, messages between shards and clock samples.
std::uint32_t waits_per_node_max(const node_facts& facts) {
  return std::clamp(facts.requests_max / 8, 1U, 8'192U);
}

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
  std::multimap<clock::time_point, routed_ptr> waiting;
  std::unordered_map<std::string, known_group> known;  ///< only names of groups that existed
  /// Each query that waits on a node holds a copy, so the use count is their number.
  std::map<raft::node_id, std::shared_ptr<void>> waits;
  std::shared_ptr<asked_leaders> asked = std::make_shared<asked_leaders>();
  std::multimap<clock::time_point, doubt> doubts;
  actors::alarm next;
};

using self_pointer = forwarder_actor::stateful_pointer<forwarder_state>;

known_group& known_of(forwarder_state& state, const std::string& group) {
  if (state.known.size() >= known_groups_max) state.known.clear();
  return state.known[group];
}

/// The name for messages. Only a client needs the exact one, to address its next attempt.
std::string shown_name(const routed_request& p) {
  const bool is_exact = p.from == request_source::redirected;
  return is_exact ? p.group : std::string(codec::split_exact_name(p.group).name);
}

bool is_proposal(const codec::request& r) {
  return r.kind == codec::request_kind::propose || r.kind == codec::request_kind::propose_session;
}

/// A transfer is over when another node leads, so it is as safe to repeat as a query.
bool changes_state(const codec::request& r) {
  return is_proposal(r) || r.kind == codec::request_kind::change;
}

raft::node_id other_node_at(const node_facts& facts, const std::string& wanted) {
  if (wanted.empty()) return {};
  for (const auto& [node, address] : facts.nodes->addresses()) {
    if (address == wanted && node != facts.self) return node;
  }
  return {};
}

void send_over_link(const actors::peer_links& links, hop next, codec::request r,
                    clock::time_point now, clock::time_point deadline, completion done) {
  // A link that is restarted may have sent the request.
  static const auto lost_write = std::make_shared<const error>(
      error{error_code::outcome_unknown, "the link to the leader was restarted", {}});
  static const auto lost_read = std::make_shared<const error>(
      error{error_code::read_timed_out, "the link to the leader was restarted", {}});
  r.timeout_ms = milliseconds_left(now, deadline);
  r.forwarded = !next.is_relay;
  const auto link = links.find(next.to);
  if (!link || r.timeout_ms == 0) {
    return done(raft::unexpected(error{
        error_code::unreachable, "node " + to_string(next.to) + " was not reached in time", {}}));
  }
  auto promised =
      std::make_shared<actors::promise>(std::move(done), changes_state(r) ? lost_write : lost_read);
  send(*link, actors::forward_request{std::move(r), deadline, std::move(promised)});
}

// ---- waiting -----------------------------------------------------------------------------------

void wake_by(self_pointer self, clock::time_point when) {
  self->state.next.set(self, self->state.options.ticker, when);
}

void give_up(const routed_request& p, const std::string& why = {}) {
  const bool has_cause = p.from != request_source::replica && !why.empty();
  p.done->fail(error_code::no_leader, "group " + codec::quoted_group(shown_name(p)) +
                                          " has no leader" + (has_cause ? ": " + why : ""));
}

/// Puts the request aside. After a pause, the local replica or the directory knows more.
void wait(self_pointer self, routed_ptr p, const std::string& why = {}) {
  const auto again = self->clock().now() + pause_after(p->pauses++);
  if (p->deadline <= again) return give_up(*p, why);
  p->hops = 0;
  self->state.waiting.emplace(again, std::move(p));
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

/// Lets the leader continue the trace of a write, if it has one.
codec::request addressed(routed_request& p) {
  auto r = p.request;
  if (r.group.empty()) r.group = p.group;
  if (!p.trace) return r;
  p.trace->reached("forwarded to node " + to_string(p.last.to));
  auto traced = codec::encode_traced_group({p.trace->context(), p.group});
  if (traced.size() <= codec::request_group_bytes_max) r.group = std::move(traced);
  return r;
}

/// The reply arrives on the link's turn, and in the usual case goes straight to the caller.
void ask(self_pointer self, const routed_ptr& p, known_way way) {
  auto& state = self->state;
  const bool is_expected = way.is_direct();
  p->last = choose(state, p->group, std::move(way));
  const auto to = p->last.to;
  if (to.is_none()) return wait(self, p, "no node that holds it is connected");
  const auto& facts = *state.options.facts;
  if (p->from == request_source::redirected) {
    return p->done->fail(error_code::not_leader,
                         "this node does not serve group " + codec::quoted_group(p->group),
                         facts.address_of(to));
  }
  std::shared_ptr<void> place;
  if (p->may_wait) {
    auto& waits = state.waits[to];
    if (!waits) waits = std::make_shared<char>();
    if (std::cmp_greater(waits.use_count(), waits_per_node_max(facts))) {
      return p->done->fail(error_code::overloaded,
                           "this node forwards at most " +
                               std::to_string(waits_per_node_max(facts)) +
                               " requests that wait, such as watches, to node " + to_string(to));
    }
    place = waits;
  }
  ++p->hops;
  // Only a relay knows which leader it has asked, so it gives the write up when that one changes.
  const bool is_named = p->from != request_source::program && !p->last.is_relay;
  const auto name =
      is_named && changes_state(p->request) ? state.asked->add(p->group, to, p->done) : 0;
  auto replied = [me = forwarder_actor(self), p, is_expected, is_named, name,
                  place = std::move(place),
                  asked = name == 0 ? nullptr : state.asked](result outcome) mutable {
    place.reset();
    if (asked && !asked->take(p->group, name)) return;
    const auto code = outcome ? error_code::ok : outcome.error().code;
    if (p->from != request_source::relayed && may_repeat(code, !is_named)) {
      return send(me, hop_ended{p, std::move(outcome).error(), true});
    }
    // First, so that the caller's next request finds the forwarder up to date. An exception must
    // not drop the request here, which would report it as not applied.
    if (!is_expected || code == error_code::outcome_unknown) {
      actors::call_back([&] { send(me, hop_ended{p, {code, {}, {}}}); });
    }
    p->done->answer(std::move(outcome));
  };
  send_over_link(*state.options.links, p->last, addressed(*p), self->clock().now(), p->deadline,
                 std::move(replied));
}

bool check_name(self_pointer self, const routed_ptr& p);
known_way remembered_way(self_pointer self, const routed_request& p);

/// `entry` is needed only to serve the request here. `why` is the cause of a wait.
void take_step(self_pointer self, const routed_ptr& p, const route_step& step,
               const group_entry_ptr& entry = nullptr, const std::string& why = {}) {
  switch (step.action) {
    case route_action::serve_here: {
      const std::chrono::milliseconds left{milliseconds_left(self->clock().now(), p->deadline)};
      if (!p->serve_here(*entry, left)) wait(self, p);
      return;
    }
    case route_action::send:
      return ask(self, p, {step.leader, step.is_cut_off});
    case route_action::check_name:
      // The way may be known under the exact name that the request gets.
      if (check_name(self, p)) ask(self, p, remembered_way(self, *p));
      return;
    case route_action::wait:
      return wait(self, p, why);
    case route_action::fail:
      return give_up(*p);
  }
}

// ---- requests of local replicas ----------------------------------------------------------------

template <class Request>
struct replica_request final : routed_request {
  replica_request(std::string name, Request given) : original(std::move(given)) {
    group = std::move(name);
    deadline = original.deadline;
    done = original.done;
  }
  bool serve_here(const group_entry& entry, std::chrono::milliseconds /*left*/) override {
    const auto member = entry.actor();
    if (!member) return false;
    if constexpr (std::is_same_v<Request, propose_request>) original.trace = std::move(trace);
    send(*member, std::move(original));
    return true;
  }

  Request original;
};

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

void forward(self_pointer self, const routed_ptr& p, raft::node_id leader) {
  auto& state = self->state;
  known_way way{.is_cut_off = leader.is_none() && seems_cut_off(self, p->group)};
  if (!leader.is_none() && leader != state.options.facts->self) {
    way.leader = leader;
    const auto known = state.known.find(p->group);
    if (known != state.known.end()) known->second.leaderless_since.reset();
  }
  take_step(self, p, next_route_step({p->from, request_stage::declined}, false, way));
}

void forward(self_pointer self, forward_proposal& f) {
  using kind = codec::request_kind;
  auto p =
      std::make_shared<replica_request<propose_request>>(std::move(f.group), std::move(f.request));
  p->request.kind = p->original.in_session ? kind::propose_session : kind::propose;
  p->request.expected_term = p->original.expected_term;
  p->request.data = p->original.command;
  p->trace = std::move(p->original.trace);
  forward(self, p, f.leader);
}

template <class Forward>
void forward(self_pointer self, Forward& f, codec::request_kind kind, std::string data) {
  auto p = std::make_shared<replica_request<decltype(f.request)>>(std::move(f.group),
                                                                  std::move(f.request));
  p->request.kind = kind;
  p->request.data = raft::bytes(std::move(data));
  p->needs = group_entry::service::none;
  forward(self, p, f.leader);
}

/// Never sent to another node: callers use a query to make sure that this replica is up to date.
void retry(self_pointer self, retry_query& q) {
  auto p =
      std::make_shared<replica_request<query_request>>(std::move(q.group), std::move(q.request));
  p->needs = service_for(p->original.consistency);
  wait(self, std::move(p));
}

// ---- requests that this node relays ------------------------------------------------------------

struct relayed_request final : routed_request {
  bool serve_here(const group_entry& /*entry*/, std::chrono::milliseconds /*left*/) override {
    return false;  // the local replica has already declined it
  }
};

// ---- shards that this node does not serve ------------------------------------------------------

/// The name is unknown here, but the local replica of the directory may be behind.
void look_again(self_pointer self, const routed_ptr& p) {
  p->has_current_directory = true;
  // A query may as well go to a later group of that name.
  if (p->from == request_source::program && !p->is_exact && !changes_state(p->request)) {
    p->group = shown_name(*p);
  }
  const auto& placement = self->state.options.placement;
  placement->catch_up([me = forwarder_actor(self), p, placement](const error& why) {
    const bool is_remote = p->from == request_source::redirected;
    if (why.code == error_code::ok || !placement->check_name(p->group, is_remote).outcome) {
      return send(me, route{p});
    }
    p->done->fail(error_code::no_leader, "this node knows no group '" + shown_name(*p) +
                                             "', and cannot read the directory: " + why.message);
  });
}

/// True if the name is that of a shard. Otherwise the request was completed or is in progress. A
/// request to a kind's group gets the exact name, so that it cannot reach a successor.
bool check_name(self_pointer self, const routed_ptr& p) {
  const bool is_remote = p->from == request_source::redirected;
  auto checked = self->state.options.placement->check_name(p->group, is_remote);
  if (!checked.exact_name.empty()) p->group = std::move(checked.exact_name);
  if (!checked.outcome) return true;
  if (checked.may_be_new && !p->has_current_directory) {
    look_again(self, p);
  } else {
    p->done->answer(*std::move(checked.outcome));
  }
  return false;
}

// ---- every request -----------------------------------------------------------------------------

/// A remembered node may be gone. Only a request that goes there would find out.
known_way remembered_way(self_pointer self, const routed_request& p) {
  const auto& all = self->state.known;
  const auto known = p.from == request_source::program ? all.find(p.group) : all.end();
  if (known == all.end()) return {};
  const auto leader = known->second.leader;
  return {leader, leader.is_none() && self->clock().now() < known->second.relayed_until};
}

/// For a new request, and after each pause.
void attempt(self_pointer self, const routed_ptr& p) {
  const auto entry = self->state.options.groups->find(p->group);
  const bool is_here =
      p->needs == group_entry::service::none ? entry != nullptr : is_served(entry, p->needs);
  // A replica that waits for its turn to load, or to notice that a link is back, is needed now.
  if (!is_here && entry && entry->is_dormant()) wake_now(*entry);
  const request_facts request{p->from, request_stage::due, p->last};
  take_step(self, p, next_route_step(request, is_here, remembered_way(self, *p)), entry);
}

void after_hop(self_pointer self, const hop_ended& ended) {
  const auto& [p, why, is_repeated] = ended;
  auto& state = self->state;
  const auto asked = p->last;
  // Also for a local replica's request: an idle one that missed an election names a former leader.
  const auto hint = is_repeated ? other_node_at(*state.options.facts, why.leader) : raft::node_id{};
  if (p->from == request_source::program && !asked.is_relay) {
    auto& leader = known_of(state, p->group).leader;
    if (!is_repeated && why.code != error_code::outcome_unknown) {
      leader = asked.to;
    } else if (leader == asked.to || !hint.is_none()) {
      leader = hint;
    }
  }
  if (p->from == request_source::program) {
    auto& until = known_of(state, p->group).relayed_until;
    if (asked.is_relay && is_repeated) {
      until = {};
    } else if (why.code == error_code::unreachable) {
      until = self->clock().now() + state.options.facts->election_timeout();
    }
  }
  if (!is_repeated) return;
  const bool is_late = p->deadline <= self->clock().now() + pause_after(p->pauses);
  if (p->request.after && why.code == error_code::read_timed_out && is_late) {
    return p->done->fail(why);  // it has waited in vain, which does not mean that no node leads
  }
  const request_facts request{p->from, request_stage::failed, asked, p->hops, why.code};
  // The text of not_leader speaks of the other node as "this node".
  take_step(self, p, next_route_step(request, false, {hint}), nullptr,
            why.code == error_code::not_leader ? std::string() : why.message);
}

void wake(self_pointer self) {
  auto& state = self->state;
  state.next.rang();
  const auto now = self->clock().now();
  while (!state.waiting.empty() && state.waiting.begin()->first <= now) {
    attempt(self, state.waiting.extract(state.waiting.begin()).mapped());
  }
  for (auto& doubts = state.doubts; !doubts.empty() && doubts.begin()->first <= now;) {
    give_up(state, doubts.begin()->second);
    doubts.erase(doubts.begin());
  }
  if (!state.waiting.empty()) wake_by(self, state.waiting.begin()->first);
  if (!state.doubts.empty()) wake_by(self, state.doubts.begin()->first);
}

forwarder_actor::behavior_type make_forwarder(self_pointer self, forwarder_options options) {
  using kind = codec::request_kind;
  self->state.options = std::move(options);
  return {
      [=](forward_proposal& f) { forward(self, f); },
      [=](const route& r) { attempt(self, r.request); },
      [=](const hop_ended& ended) { after_hop(self, ended); },
      [=](retry_query& q) { retry(self, q); },
      [=](forward_transfer& f) { forward(self, f, kind::transfer, f.request.peer); },
      [=](forward_change& f) {
        forward(self, f, kind::change, codec::encode_change(f.request.wanted));
      },
      [=](const leader_changed& news) { follow(self, news); },
      [=](actors::woken) { wake(self); },
  };
}

}  // namespace

forwarder_actor spawn_forwarder(caf::actor_system& system, forwarder_options options) {
  return system.spawn(make_forwarder, std::move(options));
}

void relay_to_leader(const node_facts& facts, const std::optional<forwarder_actor>& forwarder,
                     const error& hint, codec::request r, clock::time_point deadline,
                     completion done) {
  static const auto not_taken = std::make_shared<const error>(
      error{error_code::no_leader, "the forwarder of the relay was restarted", {}});
  const auto leader = other_node_at(facts, hint.leader);
  if (leader.is_none() || !forwarder) return done(raft::unexpected(hint));
  auto p = std::make_shared<relayed_request>();
  const auto traced = codec::decode_traced_group(r.group);
  p->from = request_source::relayed;
  p->group = traced ? traced->group : r.group;
  p->request = std::move(r);
  p->deadline = deadline;
  p->done = std::make_shared<actors::promise>(std::move(done), not_taken);
  p->last = {leader};
  send(*forwarder, route{std::move(p)});
}

}  // namespace troupe::groups
