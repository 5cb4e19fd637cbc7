#include "backup/backup_survey.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "backup/cluster_survey.hpp"
#include "codec/group_name.hpp"
#include "codec/unnamed_group.hpp"

namespace troupe::groups {
namespace {

bool is_wanted_by(const std::vector<std::string>& selection, std::string_view name) {
  return selection.empty() ||
         std::ranges::count(selection, codec::stored_id_of(name), codec::stored_id_of) > 0;
}

/// The fixed groups and only shards, by ID. A node may know a group only by that.
std::map<raft::group_id, std::string> lone_groups(const placement::directory& state,
                                                  const durable::stored_names& stored) {
  std::map<raft::group_id, std::string> all;
  for (const auto& [id, group] : state.groups) {
    if (codec::app_of_shard(group.name) == group.name) all.emplace(id, group.name);
  }
  for (const auto& name : stored.fixed) {
    const auto id = codec::stored_id_of(name);
    if (!all.contains(id) || all.at(id) == codec::unnamed_group(id)) all[id] = name;
  }
  return all;
}

/// A rescue may have taken the directory back to before their creation.
error note_unknown(const placement::directory& state, const durable::stored_names& stored,
                   const std::vector<std::string>& selection, surveyed_backup& found) {
  for (const auto& [name, is_running] : stored.unknown) {
    const std::string app(codec::app_of_shard(name));
    if (state.is_kind(app) && is_wanted_by(selection, app)) {
      found.notes.push_back({app, name + " is left out, because the directory does not know it; "
                                         "see troupectl doctor"});
    }
    if (state.apps.contains(app) || !selection.empty()) continue;
    if (is_running) {
      return {error_code::refused,
              "shard " + name +
                  " cannot be saved: the directory does not know it. Run troupectl rescue --adopt, "
                  "or select the other groups with --group",
              {}};
    }
    // It takes no writes and cannot be adopted, so it must not block every later backup.
    found.notes.push_back(
        {name, name + " is skipped: no node runs it, and the directory does not know it", false});
  }
  return {};
}

}  // namespace

error surveyed_backup::leave_out(const std::string& name,
                                 const std::vector<std::string>& selection) {
  const std::string why(no_replica_warning);
  if (!selection.empty()) return {error_code::no_leader, name + " was not saved: " + why, {}};
  survey.groups.erase(name);
  std::erase_if(survey.apps, [&](const auto& app) { return app.name == name; });
  notes.push_back({name, name + " is skipped: " + why});
  return {};
}

raft::expected<surveyed_backup, error> survey_for_backup(
    node& on, const durable::app_views& views, const placement::directory& state,
    const std::vector<std::string>& selection) {
  surveyed_backup found{{.apps = durable::apps_to_save(state),
                         .level = static_cast<std::uint32_t>(agreed_level(on))}};
  auto& survey = found.survey;
  for (const auto& [name, app] : state.apps) {
    const auto runs = [&record = app](const auto& node) { return node.second.has_app(record); };
    if (std::ranges::none_of(state.nodes, runs)) survey.unregistered.insert(name);
  }
  for (const auto& [id, group] : state.groups) {
    if (state.is_kind(group.app)) survey.groups.insert(group.name);
  }
  const auto stored = views.ask_for_stored();
  if (!stored) return raft::unexpected(stored.error());
  if (auto why = note_unknown(state, *stored, selection, found); why.code != error_code::ok) {
    return raft::unexpected(std::move(why));
  }
  auto lone = lone_groups(state, *stored);
  std::erase_if(lone, [&](const auto& group) { return !is_wanted_by(selection, group.second); });
  std::vector<std::uint64_t> ids;
  ids.reserve(lone.size());
  for (const auto& [id, name] : lone) ids.push_back(id.value());
  placement::node_list responded;
  auto seen = views.ask_for_replicas(ids, &responded);
  if (!seen) return raft::unexpected(seen.error());
  const auto is_reached = [&](raft::node_id id) { return placement::has(responded, id); };
  for (const auto& [id, name] : lone) {
    const auto& replicas = (*seen)[id.value()];
    const auto* const record = placement::lookup(state.groups, id);
    // The directory lists a fixed group only once it is founded.
    const bool reaches_all =
        record == nullptr || std::ranges::all_of(record->possible_voters, is_reached);
    auto presence = presence_of(replicas, reaches_all);
    if (presence == group_presence::absent && record != nullptr && record->is_placed()) {
      // A shard that has just been created is waited for.
      presence = record->has_started() ? group_presence::lost : group_presence::present;
    }
    if (presence == group_presence::present) survey.groups.insert(name);
    if (!replicas.empty() && std::ranges::all_of(replicas, &seen_replica::is_unregistered)) {
      survey.unregistered.insert(name);
    }
    if (presence != group_presence::lost) continue;
    if (auto why = found.leave_out(name, selection); why.code != error_code::ok) {
      return raft::unexpected(std::move(why));
    }
  }
  return found;
}

}  // namespace troupe::groups
