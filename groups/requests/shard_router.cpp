#include "groups/requests/shard_router.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "actors/deadline.hpp"
#include "groups/directory/cluster_directory.hpp"
#include "groups/requests/level_check.hpp"
#include "groups/requests/pauses.hpp"
#include "groups/requests/shard_names.hpp"
#include "groups/requests/write_trace.hpp"
#include "groups/tables/app_table.hpp"

namespace troupe::groups {
namespace {

/// Stale hints may lead in a circle.
constexpr std::uint32_t route_hints_max = 3;

/// A node accepts 16,384 pending requests on a connection. Queries that wait must leave room for
/// writes, messages between shards and clock samples.
std::uint32_t waits_per_node_max(const node_facts& facts) {
  return std::clamp(facts.requests_max / 8, 1U, 8'192U);
}

bool is_query(const codec::request& r) {
  return r.kind == codec::request_kind::query || r.kind == codec::request_kind::query_local;
}

/// Short during an election, and longer for a shard that seems to have no quorum.
constexpr std::chrono::milliseconds route_pause_after(std::uint32_t pauses) {
  return std::chrono::milliseconds{pauses < 50 ? 20 : 200};
}

bool names_a_shard(const std::string& group, const std::string& app, std::uint32_t shard_count) {
  std::uint32_t shard = 0;
  const auto digits = std::min(group.size(), app.size() + 1);
  std::from_chars(group.data() + digits, group.data() + group.size(), shard);
  return shard < shard_count && group == codec::shard_group_name(app, shard, shard_count);
}

raft::node_id node_with_address(const node_facts& facts, const std::string& wanted) {
  for (const auto& [node, address] : facts.nodes->addresses()) {
    if (address == wanted) return node;
  }
  return {};
}

}  // namespace

/// Holds its place in the router's limits. Without `serve_here` it is only redirected.
struct shard_router::pending : routed_request {
  pending(std::shared_ptr<shard_router> of, routed_request routed, completion answer)
      : routed_request(std::move(routed)),
        router(std::move(of)),
        may_wait(router->may_wait(*this)),
        done(std::move(answer)) {
    const auto& facts = *router->facts_;
    const auto count = ++router->waiting_;
    const auto bytes = router->waiting_bytes_ += request.data.size();
    const auto count_max = facts.requests_max - (may_wait ? facts.requests_max / 2 : 0);
    is_admitted = count <= count_max && bytes <= facts.request_bytes_max;
  }
  pending(const pending&) = delete;
  pending& operator=(const pending&) = delete;
  ~pending() {
    --router->waiting_;
    router->waiting_bytes_ -= request.data.size();
  }

  void finish(result outcome) { actors::call_back(std::exchange(done, {}), std::move(outcome)); }
  void fail(error why) { finish(raft::unexpected(std::move(why))); }
  void fail_as_unknown() {
    fail({error_code::unknown_group, "No corresponding Raft Group found : " + group, {}});
  }

  const std::shared_ptr<shard_router> router;
  const bool may_wait;
  completion done;
  bool is_admitted = false;
  bool has_current_directory = false;
  std::uint32_t hints = 0;  ///< since the last pause
  std::uint32_t pauses = 0;
};

shard_router::shard_router(const node_parts& node, const group_backend* owner)
    : facts_(node.facts),
      groups_(node.groups),
      links_(node.links),
      cluster_(node.cluster),
      apps_(node.apps),
      owner_(owner) {}

void shard_router::redirect(const std::string& group, completion done) {
  forward({group, {}, {}, {}, {}}, std::move(done));
}

void shard_router::forward(routed_request routed, completion done) {
  const auto p = std::make_shared<pending>(shared_from_this(), std::move(routed), std::move(done));
  if (p->is_admitted) return attempt(p);
  p->fail({error_code::overloaded,
           "this node forwards at most " + std::to_string(facts_->requests_max) + " requests and " +
               std::to_string(facts_->request_bytes_max) +
               " bytes at once, and half as many watches",
           {}});
}

raft::group_id shard_router::id_of(const std::string& group) const {
  return cluster_->route(group).value_or(group_route{}).id;
}

bool shard_router::may_wait(const routed_request& routed) const {
  const auto app = is_query(routed.request) ? apps_->find(app_named_by(routed.group)) : nullptr;
  return app && app->may_wait(routed.request.data.view());
}

void shard_router::attempt(const pending_ptr& p) {
  if (is_stopped_) return p->fail({error_code::shutting_down, "the node is stopping", {}});
  if (p->serve_here && is_served(groups_->find(p->group), p->needs)) {
    const std::chrono::milliseconds left{milliseconds_left(clock::now(), p->deadline)};
    return p->serve_here(left, std::exchange(p->done, {}));
  }
  // A remembered node may be gone. Only a request that goes there would find out.
  auto to = p->serve_here ? remembered(p->group) : raft::node_id{};
  if (to.is_none()) {
    if (!check_name(p)) return;
    to = next_node(p->group);
  }
  if (to.is_none()) return retry_later(p, "no node that holds it is connected");
  if (p->serve_here) return send(p, to);
  p->fail({error_code::not_leader, "this node does not serve group '" + p->group + "'",
           facts_->address_of(to)});
}

/// True if the name is that of a shard. Otherwise the request was completed or is in progress.
bool shard_router::check_name(const pending_ptr& p) {
  const std::string app(app_named_by(p->group));
  std::uint32_t shard_count = 0;
  bool may_be_new = false;
  cluster_->read([&](const placement::directory& known) {
    if (const auto* record = placement::lookup(known.apps, app)) shard_count = record->shard_count;
    may_be_new = !known.nodes.empty() && !known.group_ids.contains(app);
  });
  if (const auto added = shard_count == 0 ? apps_->find(app) : nullptr) {
    shard_count = added->shard_count;
    if (auto why = below_level_2(*facts_, "app '" + app + "'"); why.code == error_code::refused) {
      p->fail(std::move(why));
      return false;
    }
  }
  if (names_a_shard(p->group, app, shard_count)) return true;
  if (shard_count != 0 && p->group == shard_count_name(app)) {
    p->finish(response{raft::bytes(std::to_string(shard_count)), {}, {}});
  } else if (shard_count == 0 && may_be_new && codec::is_valid_group_name(app)) {
    look_again(p);
  } else {
    p->fail_as_unknown();
  }
  return false;
}

/// The name is unknown here, but the local replica of the directory may be behind.
void shard_router::look_again(const pending_ptr& p) {
  if (std::exchange(p->has_current_directory, true)) return p->fail_as_unknown();
  cluster_->catch_up([p](const error& why) {
    if (why.code == error_code::ok) return p->router->attempt(p);
    p->fail({error_code::no_leader,
             "this node knows no group '" + p->group +
                 "', and cannot read the directory: " + why.message,
             {}});
  });
}

/// The connected holders take turns. All nodes do if none is known, because they may know more.
raft::node_id shard_router::next_node(const std::string& group) {
  const auto is_unusable = [this](raft::node_id node) {
    return node == facts_->self || !facts_->nodes->is_connected(node);
  };
  auto nodes = cluster_->route(group).value_or(group_route{}).nodes;
  std::erase_if(nodes, is_unusable);
  if (nodes.empty()) {
    for (const auto& [node, address] : facts_->nodes->addresses()) nodes.push_back(node);
    std::erase_if(nodes, is_unusable);
  }
  if (nodes.empty()) return {};
  const std::lock_guard lock(guard_);
  return nodes[shards_[group].turn++ % nodes.size()];
}

void shard_router::send(const pending_ptr& p, raft::node_id to) {
  auto r = p->request;
  r.timeout_ms = milliseconds_left(clock::now(), p->deadline);
  r.forwarded = true;
  const auto link = links_->find(to);
  if (!link || r.timeout_ms == 0) {
    forget(p->group, to);
    return retry_later(p, "node " + to_string(to) + " was not reached in time");
  }
  if (p->may_wait && !begin_wait(to)) {
    return p->fail({error_code::overloaded,
                    "this node forwards at most " + std::to_string(waits_per_node_max(*facts_)) +
                        " watches to node " + to_string(to),
                    {}});
  }
  if (p->trace) {
    p->trace->reached("forwarded to node " + to_string(to));
    r.group = codec::encode_traced_group({p->trace->context(), p->group});
  } else if (r.group.empty()) {
    r.group = p->group;
  }
  static const auto lost_write = std::make_shared<const error>(
      error{error_code::outcome_unknown, "the link to the shard was restarted", {}});
  static const auto lost_read = std::make_shared<const error>(
      error{error_code::read_timed_out, "the link to the shard was restarted", {}});
  auto done = std::make_shared<actors::promise>(
      [p, to](result outcome) { p->router->answered(p, to, std::move(outcome)); },
      is_query(r) ? lost_read : lost_write);
  actors::send(*link, actors::forward_request{std::move(r), p->deadline, std::move(done)});
}

void shard_router::answered(const pending_ptr& p, raft::node_id from, result outcome) {
  if (p->may_wait) end_wait(from);
  const auto code = outcome ? error_code::ok : outcome.error().code;
  // A node that is starting may not know the shard yet.
  const bool may_repeat =
      (is_retriable(code) && !is_full(code)) || code == error_code::unknown_group;
  if (may_repeat || code == error_code::outcome_unknown) {
    forget(p->group, from);
  } else {
    remember(p->group, from);
  }
  if (!may_repeat) return p->finish(std::move(outcome));
  const auto& why = outcome.error();
  const auto hint = why.leader.empty() ? raft::node_id{} : node_with_address(*facts_, why.leader);
  if (hint.is_none() || hint == facts_->self) return retry_later(p, why.message);
  remember(p->group, hint);
  if (++p->hints > route_hints_max) return retry_later(p, why.message);
  attempt(p);
}

void shard_router::retry_later(const pending_ptr& p, const std::string& why) {
  if (is_stopped_) return attempt(p);
  const auto pause = route_pause_after(p->pauses++);
  if (p->deadline <= clock::now() + pause) {
    return p->fail({error_code::no_leader, "group '" + p->group + "' has no leader: " + why, {}});
  }
  p->hints = 0;
  pauses::of_process().after(pause, owner_, [p] { p->router->attempt(p); });
}

raft::node_id shard_router::remembered(const std::string& group) const {
  const std::lock_guard lock(guard_);
  const auto found = shards_.find(group);
  return found == shards_.end() ? raft::node_id{} : found->second.leader;
}

void shard_router::remember(const std::string& group, raft::node_id node) {
  const std::lock_guard lock(guard_);
  shards_[group].leader = node;
}

void shard_router::forget(const std::string& group, raft::node_id node) {
  const std::lock_guard lock(guard_);
  if (auto& leader = shards_[group].leader; leader == node) leader = {};
}

bool shard_router::begin_wait(raft::node_id node) {
  const std::lock_guard lock(guard_);
  auto& waits = waits_[node];
  if (waits >= waits_per_node_max(*facts_)) return false;
  ++waits;
  return true;
}

void shard_router::end_wait(raft::node_id node) {
  const std::lock_guard lock(guard_);
  --waits_[node];
}

}  // namespace troupe::groups
