#include "backup/cluster_rescue.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include "backup/resharding/build_record.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/directory/level_check.hpp"
#include "codec/feature.hpp"
#include "codec/group_name.hpp"
#include "node/node_internals.hpp"
#include "node/node_membership.hpp"
#include "persistence/replica_record.hpp"

namespace troupe::groups {
namespace {

using placement::placement_mode;

/// The directory may notice the loss of its leader a little later than the other groups.
constexpr std::chrono::seconds directory_rescue_timeout{5};
constexpr std::chrono::milliseconds directory_rescue_pause{100};
constexpr std::size_t rescue_proposals_in_flight_max = 256;

raft::log_position log_end_in(const nlohmann::json& fields) {
  return {.term = raft::term{fields.at("term").get<std::uint64_t>()},
          .index = raft::log_index{fields.at("index").get<std::uint64_t>()}};
}

nlohmann::json describe_survivor(const group_status& g, raft::group_id id, bool is_running) {
  std::vector<raft::node_id> voters;
  for (const auto member : g.core.peers.members()) {
    if (g.core.peers.is_voter(member)) voters.push_back(member);
  }
  // The last entry's term is not reported. A leader's log has the latest configuration.
  const bool leads = g.core.soft.role == raft::role::leader;
  return {{"id", id.value()},
          {"name", g.name},
          {"term", leads ? g.core.soft.term.value() : 0},
          {"index", g.core.last.value()},
          {"voters", json_of(voters)},
          {"learners", json_of(g.core.peers.learners)},
          {"running", is_running}};
}

surviving_replica survivor_in(raft::node_id node, const nlohmann::json& r) {
  surviving_replica replica{
      .node = node,
      .group = raft::group_id{r.at("id").get<std::uint64_t>()},
      .name = r.at("name").get<std::string>(),
      .log_end = log_end_in(r),
      .peers = raft::make_configuration(nodes_in(r.at("voters")), nodes_in(r.at("learners"))),
      .is_running = r.at("running").get<bool>()};
  if (r.contains("created")) {
    const auto entry = log_end_in(r.at("created"));
    replica.created = placement::generation{entry.term, entry.index};
  }
  if (r.contains("app")) {
    replica.app = {r.at("app").get<std::string>(), r.at("shards").get<std::uint32_t>(),
                   r.at("version").get<std::uint32_t>(), r.value("registration", std::uint64_t{0})};
  }
  return replica;
}

directory_result wait_for_directory(awaited<directory_result>& proposed) {
  return proposed.wait({no_response(), std::nullopt});
}

}  // namespace

cluster_rescue::cluster_rescue(std::shared_ptr<node> running)
    : node_(std::move(running)),
      directory_(node_->inside().cluster),
      calls_(*node_, "#rescue", [this](const call_message& m) {
        const auto& ask = m.fields.at("ask");
        if (ask == "groups") return local_views(m.fields);
        return ask == "replicas" ? local_replicas() : directory_view(m.fields.value("plan", ""));
      }) {}

// ---- one group ---------------------------------------------------------------------------------

rescue_result cluster_rescue::rescue_here(const std::string& group, std::string plan) const {
  awaited<rescue_result> view;
  rescue(*node_, group, std::move(plan), view.taker());
  return view.wait(raft::unexpected(no_response()));
}

rescue_result cluster_rescue::rescue_group(const std::string& group, const std::string& plan) {
  const auto view = rescue_here(group, {});
  const bool is_due = view && view->quorum == quorum_state::lost && view->plan == plan;
  if (is_due && directory_ && group != codec::directory_group_name) {
    if (auto why = prepare(view->lost); why.code != error_code::ok) return raft::unexpected(why);
  }
  return rescue_here(group, plan);
}

error cluster_rescue::prepare(const placement::node_list& lost) {
  if (directory_->mode() == placement_mode::running) static_cast<void>(catch_up());
  if (directory_->mode() == placement_mode::running) {
    return {error_code::refused,
            "placement is running, and must be paused for a rescue: use troupectl rescue",
            {}};
  }
  if (directory_->mode() == placement_mode::paused) return {};
  const auto end = std::chrono::steady_clock::now() + directory_rescue_timeout;
  for (;;) {
    auto why = try_directory_rescue(lost);
    if (why.code == error_code::ok) why = give_up_on_every_node(lost);
    if (why.code == error_code::ok || std::chrono::steady_clock::now() > end) return why;
    std::this_thread::sleep_for(directory_rescue_pause);
  }
}

/// A restore can leave one group without a quorum while the others keep theirs. As their member, a
/// lost node would be admitted when it returns, and would lead the rescued group a second time.
error cluster_rescue::give_up_on_every_node(const placement::node_list& lost) const {
  awaited<error> done;
  give_up_nodes(*node_, lost, done.taker());
  auto why = done.wait(no_response());
  if (why.code != error_code::ok && why.code != error_code::shutting_down) {
    why.code = error_code::no_leader;  // every other error may pass
  }
  return why;
}

/// Every node chooses the same survivor, and its plan is valid once, so concurrent calls are safe.
error cluster_rescue::try_directory_rescue(const placement::node_list& lost) {
  raft::node_id best;
  nlohmann::json best_view;
  bool has_leader = false;
  for (const auto& [id, view] : calls_.call_all({{{"ask", "directory"}}})) {
    // A node that has not called enable_recovery() does not know the request.
    if (!view && view.error().code != error_code::unknown_group) return view.error();
    if (!view || view->fields.empty()) continue;
    has_leader = has_leader || view->fields.at("fading") == true;
    if (best.is_none() || log_end_in(best_view) < log_end_in(view->fields)) {
      best = id;
      best_view = view->fields;
    }
  }
  if (best.is_none() || best_view.at("present") == true) return {};
  if (has_leader) return {error_code::no_leader, "the directory still has a leader", {}};
  // A survivor may have failed since the plan was confirmed, and must not be given up too.
  for (const auto id : nodes_in(best_view.value("lost", nlohmann::json::array()))) {
    if (placement::has(lost, id)) continue;
    return {
        error_code::no_leader,
        "the directory has no quorum without node " + to_string(id) + ", which does not respond",
        {}};
  }
  const auto done =
      calls_.start(best, {{{"ask", "directory"}, {"plan", best_view.at("plan")}}}).wait();
  return done ? error{} : done.error();
}

/// No fields if this node is no member of the directory's group.
call_result cluster_rescue::directory_view(const std::string& plan) const {
  const auto view = rescue_here(std::string(codec::directory_group_name), plan);
  const bool is_known = directory_ && !directory_->snapshot()->nodes.empty();
  if (!view && (is_known || !plan.empty())) return raft::unexpected(view.error());
  if (!view || view->quorum == quorum_state::outside) return call_message{};
  return call_message{{{"present", view->quorum == quorum_state::present},
                       {"fading", view->quorum == quorum_state::fading},
                       {"term", view->last_term.value()},
                       {"index", view->last_index.value()},
                       {"lost", json_of(view->lost)},
                       {"plan", view->plan}}};
}

error cluster_rescue::ping(raft::node_id node) const {
  const auto reply =
      calls_.start(node, {{{"ask", "groups"}, {"plans", nlohmann::json::object()}}}).wait();
  return reply ? error{} : reply.error();
}

// ---- placement ---------------------------------------------------------------------------------

call_result cluster_rescue::local_replicas() const {
  // First, because a state leaves this record once it has a replica.
  const auto built =
      read_build_record(node_->inside().options.data_directory + '/' + build_record_file);
  awaited<node_status> listed;
  awaited<node_status> hidden;
  node_->status(listed.taker());
  node_->status_of(std::string(codec::directory_group_name), hidden.taker());
  auto status = listed.wait({});
  if (status.id.is_none()) return raft::unexpected(no_response());
  for (auto& g : hidden.wait({}).groups) status.groups.push_back(std::move(g));
  auto replicas = nlohmann::json::array();
  for (const auto& g : status.groups) {
    if (!g.available) {
      return raft::unexpected(error{error_code::no_leader, g.name + " is being loaded", {}});
    }
    auto& shown = replicas.emplace_back(describe_survivor(g, g.id, true));
    if (const auto app = node_->inside().apps->find(g.app)) {
      shown.update({{"app", g.app}, {"shards", app->shard_count}, {"version", g.versions.active}});
      if (app->registration != 0) shown["registration"] = app->registration;
    }
  }
  for (const auto& g : status.unregistered) {
    replicas.push_back(describe_survivor(g.stored, g.id, false));
  }
  std::set<std::uint64_t> idle;  // stored, but neither running nor listed as unregistered
  for (const auto& [id, record] : node_->inside().log->replicas()) {
    if (record->is_live()) idle.insert(id.value());
  }
  for (auto& shown : replicas) {
    const auto id = shown.at("id").get<std::uint64_t>();
    idle.erase(id);
    const auto record = node_->inside().log->replica(raft::group_id{id});
    if (!record || !record->is_of_kind() || !record->created) continue;
    shown["created"] = {{"term", record->created->term.value()},
                        {"index", record->created->index.value()}};
  }
  call_message reply{{{"replicas", std::move(replicas)}, {"idle", idle}}};
  if (!built) return reply;
  for (const auto& [id, hash] : *built) reply.fields["built"].push_back(id.value());
  return reply;
}

raft::expected<cluster_remains, error> cluster_rescue::remains(
    const placement::directory& state, const std::vector<std::string>& recreated) {
  std::vector<surviving_replica> replicas;
  std::map<raft::group_id, raft::node_id> idle;
  for (const auto& [id, reply] : calls_.call_all({{{"ask", "replicas"}}})) {
    if (!reply) return raft::unexpected(reply.error());
    for (const auto& r : reply->fields.at("replicas")) replicas.push_back(survivor_in(id, r));
    for (const auto& group : reply->fields.at("idle")) {
      idle.emplace(raft::group_id{group.get<std::uint64_t>()}, id);
    }
    for (const auto group : reply->fields.value("built", std::vector<std::uint64_t>{})) {
      const auto* shard = placement::lookup(state.groups, raft::group_id{group});
      if (shard == nullptr || std::ranges::count(recreated, shard->name) == 0) continue;
      return raft::unexpected(error{error_code::no_leader,
                                    "node " + to_string(id) + " has the data of " + shard->name +
                                        " and is starting it; repeat the rescue",
                                    {}});
    }
  }
  auto found = find_remains(state, replicas);
  // A directory that lost its quorum before it stored this level has recorded no starts.
  const bool has_starts =
      directory_supports(*node_->inside().groups, codec::feature::start_records);
  const auto is_reached = [all = calls_.reached()](auto id) { return placement::has(all, id); };
  std::erase_if(found.without_survivors, [&](const auto& group) {  // it has just been created
    const auto& record = state.groups.at(state.group_ids.at(group.first));
    return has_starts && state.is_kind(record.app) && !record.has_started() &&
           std::ranges::all_of(group.second, is_reached);
  });
  // Recreating such a shard would delete the only replica that is left.
  for (const auto& [name, nodes] : found.without_survivors) {
    const auto* const holder = placement::lookup(idle, state.group_ids.at(name));
    if (holder == nullptr) continue;
    return raft::unexpected(error{
        error_code::no_leader,
        "node " + to_string(*holder) + " stores " + name +
            " but does not run it: its program must register the app with the same shard count",
        {}});
  }
  return found;
}

raft::expected<rescue_survey, error> cluster_rescue::survey() {
  if (!directory_ || directory_->mode() == placement_mode::every_node) return rescue_survey{};
  const auto state = directory_->snapshot();
  auto found = remains(*state);
  if (!found) return raft::unexpected(found.error());
  rescue_survey all{state->mode, {}, *std::move(found)};
  const auto reached = calls_.reached();
  for (const auto& [id, node] : state->nodes) {
    if (all.mode == placement_mode::paused && node.is_draining && !placement::has(reached, id)) {
      all.given_up.push_back(id);
    }
  }
  return all;
}

error cluster_rescue::catch_up() const {
  if (!directory_) return {error_code::refused, "this node has no directory", {}};
  awaited<error> done;
  directory_->catch_up(done.taker());
  auto why = done.wait(no_response());
  if (why.code == error_code::ok && directory_->mode() == placement_mode::every_node) {
    return {error_code::refused, "placement is not enabled", {}};
  }
  return why;
}

error cluster_rescue::propose_all(const std::vector<placement::command>& commands) const {
  for (std::size_t next = 0; next < commands.size();) {
    std::vector<awaited<directory_result>> batch(
        std::min(commands.size() - next, rescue_proposals_in_flight_max));
    for (const auto& each : batch) directory_->propose(commands[next++], {}, each.taker());
    for (auto& each : batch) {
      if (auto why = wait_for_directory(each).why; why.code != error_code::ok) return why;
    }
  }
  return {};
}

error cluster_rescue::give_up(const placement::node_list& lost) {
  if (auto why = catch_up(); why.code != error_code::ok) return why;
  const auto state = directory_->snapshot();
  std::vector<placement::command> commands{placement::reset_after_rescue{lost}};
  for (const auto id : lost) {
    if (placement::has(calls_.reached(), id)) {
      return {error_code::refused, "node " + to_string(id) + " is running, so it is not lost", {}};
    }
    if (state->nodes.contains(id)) commands.emplace_back(placement::set_draining{id});
  }
  return propose_all(commands);
}

error cluster_rescue::reset_placement(const rescue_choices& chosen) {
  if (auto why = catch_up(); why.code != error_code::ok) return why;
  const auto state = directory_->snapshot();
  const auto found = remains(*state, chosen.recreated);
  if (!found) return found.error();
  return propose_all(
      commands_after_rescue(*state, *found, chosen, calls_.reached(), draw_group_id));
}

raft::expected<placement::node_list, error> cluster_rescue::remove(
    const placement::node_list& lost) {
  placement::node_list left;
  const bool is_placed = directory_ && directory_->mode() != placement_mode::every_node;
  auto why = is_placed ? catch_up() : give_up_on_every_node(lost);
  if (why.code != error_code::ok) return raft::unexpected(std::move(why));
  if (!is_placed) return left;
  for (const auto id : lost) {
    if (!directory_->snapshot()->nodes.contains(id)) continue;
    awaited<directory_result> proposed;
    directory_->propose(placement::remove_node{id}, {}, proposed.taker());
    if (wait_for_directory(proposed).why.code != error_code::ok) left.push_back(id);
  }
  return left;
}

}  // namespace troupe::groups
