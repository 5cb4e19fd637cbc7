#include "backup/resharding/operations.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "backup/awaited.hpp"
#include "backup/cluster_survey.hpp"
#include "backup/directory_calls.hpp"
#include "backup/placed_restore.hpp"
#include "backup/resharding/frozen_shards.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/directory/apply.hpp"
#include "cluster/placement/wording.hpp"
#include "codec/group_name.hpp"
#include "durable/host/hosted_app.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

using node_descriptions = std::map<raft::node_id, call_result>;

raft::unexpected<error> cannot_reshard(const std::string& app, const std::string& why) {
  return raft::unexpected(
      error{error_code::refused, "app " + app + " cannot be resharded: " + why, {}});
}

raft::expected<std::shared_ptr<const placement::directory>, error> directory_with(
    node& on, const std::string& app) {
  if (const auto hosted = durable::find_app(on, app); hosted && hosted->has_tenants()) {
    return cannot_reshard(app, "it has a group for each tenant instead of shards");
  }
  auto state = current_directory(on);
  if (!state || ((*state)->apps.contains(app) && !(*state)->is_kind(app))) return state;
  return raft::unexpected(error{
      error_code::unknown_group, "there is no app '" + app + "'; see troupectl app list", {}});
}

node_descriptions describe_nodes(const resharder& via, const std::string& app, std::size_t count) {
  return via.calls().call_all({{{"ask", "describe"}, {"app", app}, {"shards", count}}},
                              std::chrono::seconds{2});
}

placement::begin_resharding new_attempt(node& on, const placement::directory& state,
                                        const std::string& app, std::uint32_t count,
                                        const std::vector<durable::shard_status>& shards) {
  // The time also passes the numbers of a removed app of this name.
  placement::begin_resharding asked{app, median_time_ms(on), {}};
  for (const auto& shard : shards) asked.number = std::max(asked.number, shard.restore.number + 1);
  if (const auto* last = placement::lookup(state.reshardings, app)) {
    asked.number = std::max(asked.number, last->number + 1);
  }
  while (asked.shards.size() < count) asked.shards.push_back(draw_group_id());
  return asked;
}

std::vector<shard_size> sizes_of_shards(const placement::app_record& app,
                                        const std::vector<durable::shard_status>& shards,
                                        const node_descriptions& nodes) {
  std::vector<shard_size> sizes(app.shard_count);
  for (std::uint32_t i = 0; i < app.shard_count; ++i) {
    const auto& s = shards[i];
    sizes[i].rows = s.actors + s.idempotency_keys.count + 2 * s.timers + s.messages.count;
    const auto name = codec::shard_group_name(app.name, i, app.shard_count);
    for (const auto& [id, described] : nodes) {
      if (!described) continue;
      const auto bytes = described->fields.at("sizes").value(name, std::uint64_t{0});
      sizes[i].bytes = std::max(sizes[i].bytes, bytes);
    }
  }
  return sizes;
}

/// Empty if the shards can be frozen. The nodes check it again when they freeze them.
std::string objection_of_app(node& on, const std::string& app,
                             const std::vector<durable::shard_status>& shards,
                             const node_descriptions& nodes) {
  awaited<error> restoring;
  check_not_being_restored(on, app, restoring.taker());
  const auto is_restoring = [](const auto& shard) { return shard.restore.is_restoring(); };
  if (restoring.wait(no_response()).code == error_code::change_pending ||
      std::ranges::any_of(shards, is_restoring)) {
    return "it is being restored";
  }
  if (std::ranges::count(shards, 0U, &durable::shard_status::schema_version) > 0) {
    return "it has not started yet; see troupectl app list";
  }
  for (const auto& [id, described] : nodes) {
    if (described && described->fields.value("is_stopped", false)) {
      return "it is stopped; run troupectl app start " + app;
    }
  }
  return {};
}

/// Empty if the node can take part. `described` is null if it is not connected.
std::string objection_of_node(const call_result* described, bool builds, std::uint32_t count,
                              std::uint64_t needed_bytes) {
  if (described == nullptr || !*described) return "does not respond. Start it, or remove it";
  const auto& facts = (*described)->fields;
  if (facts.at("has_app") == false) return builds ? "does not run the app" : "";
  if (facts.at("allows") == false) {
    return "has a program that does not allow this count. Add shards_max(" + std::to_string(count) +
           ") or more to the app, and restart the nodes one by one";
  }
  const auto usable = facts.at("usable_bytes").get<std::uint64_t>();
  if (!builds || usable > needed_bytes) return {};
  return "needs " + std::to_string((needed_bytes >> 20U) + 1) +
         " MiB for the new shards, and has " + std::to_string(usable >> 20U) +
         " MiB beyond its reserve. Enlarge its disk";
}

}  // namespace

raft::expected<checked_resharding, error> check_resharding(const resharder& via,
                                                           const std::string& app,
                                                           std::uint32_t count) {
  auto& on = via.own_node();
  const auto current = directory_with(on, app);
  if (!current) return raft::unexpected(current.error());
  auto state = **current;
  const auto old = state.apps.at(app);
  if (old.shard_count == count) return cannot_reshard(app, "it already has this count");
  const auto shards = read_statuses(on, old);
  if (!shards) return raft::unexpected(shards.error());
  checked_resharding checked{new_attempt(on, state, app, count, *shards)};
  const placement::entry_stamp entry{{}, 0, placement::many_groups_max};  // the directory is exact
  if (const auto begun = placement::apply(state, entry, checked.command); !begun) {
    return cannot_reshard(app, placement::describe(begun.error(), state));
  }
  const auto& attempt = state.reshardings.at(app);
  const auto nodes = describe_nodes(via, app, count);
  if (const auto why = objection_of_app(on, app, *shards, nodes); !why.empty()) {
    return cannot_reshard(app, why);
  }
  const auto sizes = sizes_of_shards(old, *shards, nodes);
  for (const auto& size : sizes) checked.data_bytes += size.bytes;
  const auto members = on.inside().facts->nodes->configuration_of(placement::directory_group);
  for (const auto& [id, record] : state.nodes) {
    // After a rescue or a removal, a node's record goes only once every shard has dropped it.
    if (!members.contains(id) && !nodes.contains(id)) {
      return raft::unexpected(error{error_code::unreachable,
                                    "node " + to_string(id) + " is still being added or removed",
                                    {}});
    }
    const auto cost = estimate_resharding(attempt, id, sizes);
    const auto why = objection_of_node(placement::lookup(nodes, id),
                                       placement::has(attempt.awaited, id), count, cost.disk_bytes);
    if (!why.empty()) return cannot_reshard(app, "node " + to_string(id) + ' ' + why);
    checked.cost = {std::max(checked.cost.disk_bytes, cost.disk_bytes),
                    std::max(checked.cost.pause_ms, cost.pause_ms)};
  }
  return checked;
}

raft::expected<resharding_progress, error> progress_of_resharding(const resharder& via,
                                                                  const std::string& app) {
  const auto state = directory_with(via.own_node(), app);
  if (!state) return raft::unexpected(state.error());
  const auto& record = (*state)->apps.at(app);
  resharding_progress progress{record.shard_count};
  const auto* last = placement::lookup((*state)->reshardings, app);
  if (last == nullptr) return progress;
  progress.attempt = *last;
  if (last->phase == placement::resharding_phase::done) {
    // An old shard of the same name may still respond.
    const auto is_old = [](const auto& shard) { return shard.restore.is_resharding; };
    const auto shards = read_statuses(via.own_node(), record);
    progress.is_starting = !shards || std::ranges::any_of(*shards, is_old);
  }
  if (last->phase != placement::resharding_phase::building) return progress;
  for (const auto& [id, described] : describe_nodes(via, app, last->shards.size())) {
    if (described) {
      progress.read_bytes[id] = described->fields.at("read_bytes").get<std::uint64_t>();
    }
  }
  return progress;
}

error abort_resharding(const resharder& via, const std::string& app) {
  auto& on = via.own_node();
  const auto state = directory_with(on, app);
  if (!state) return state.error();
  const auto* last = placement::lookup((*state)->reshardings, app);
  if (last != nullptr && last->is_in_progress()) {
    if (last->phase != placement::resharding_phase::building) return {};
    return change_directory(
        on, placement::cancel_resharding{app, last->number, "an operator cancelled it"});
  }
  // A rescued directory may have forgotten the attempt that froze the shards. An attempt begins
  // before its freeze, so if a later read does not show it, it can never replace them.
  const auto shards = read_statuses(on, (*state)->apps.at(app));
  if (!shards) return shards.error();
  std::uint64_t number = 0;
  for (const auto& shard : *shards) {
    if (shard.restore.is_resharding) number = std::max(number, shard.restore.number);
  }
  const auto later = directory_with(on, app);
  if (!later) return later.error();
  last = placement::lookup((*later)->reshardings, app);
  const bool is_known = last != nullptr && last->number >= number &&
                        last->phase != placement::resharding_phase::cancelled;
  return number == 0 || is_known ? error{} : thaw_shards(on, (*later)->apps.at(app), number);
}

}  // namespace troupe::groups
