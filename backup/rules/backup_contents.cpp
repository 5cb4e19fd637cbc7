#include "backup/rules/backup_contents.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "codec/feature.hpp"
#include "codec/group_name.hpp"
#include "codec/unnamed_group.hpp"

namespace troupe::groups {
namespace {

/// Notes which of the names have selected something.
class backup_selection {
 public:
  explicit backup_selection(const std::vector<std::string>& names) : names_(names) {
    for (const auto& name : names) wanted_.insert(codec::stored_id_of(name));
  }

  /// By ID, because that is all that a node may know of an unregistered group.
  bool has(const std::string& name) {
    const auto id = codec::stored_id_of(name);
    if (wanted_.contains(id)) used_.insert(id);
    return names_.empty() || wanted_.contains(id);
  }
  [[nodiscard]] const std::string* unused() const {
    const auto found = std::ranges::find_if(
        names_, [this](const auto& name) { return !used_.contains(codec::stored_id_of(name)); });
    return found == names_.end() ? nullptr : &*found;
  }

 private:
  const std::vector<std::string>& names_;
  std::set<raft::group_id> wanted_;
  std::set<raft::group_id> used_;
};

void add_group(const backup_survey& survey, const std::string& group, codec::backup_head& head) {
  head.groups.push_back(group);
  if (survey.unregistered.contains(std::string(codec::app_of_shard(group)))) {
    head.unregistered.push_back(group);
  }
}

void add_kind(const backup_survey& survey, codec::backup_app kind, backup_selection& selected,
              codec::backup_head& head) {
  const auto before = head.groups.size();
  kind.is_partial = !selected.has(kind.name);
  const auto prefix = kind.name + ':';
  for (auto next = survey.groups.lower_bound(prefix);
       next != survey.groups.end() && next->starts_with(prefix); ++next) {
    if (selected.has(*next) || !kind.is_partial) add_group(survey, *next, head);
  }
  if (kind.is_partial && head.groups.size() == before) return;
  // A release that the cluster can still return to must be able to read the file.
  head.has_ids = codec::supports(codec::group_level{survey.level}, codec::feature::saved_layouts);
  if (!head.has_ids) kind.layout = {};
  head.apps.push_back(std::move(kind));
  head.level = std::max(head.level, static_cast<std::uint32_t>(codec::feature::kinds));
}

constexpr std::uint64_t unknown_index = UINT64_MAX;

/// No entry after it is committed, because a committed entry is in the logs of a majority of the
/// voters. unknown_index if that majority may be among the nodes that were not seen.
std::uint64_t commit_bound(const std::vector<seen_replica>& replicas,
                           const std::set<std::uint64_t>& voters) {
  if (voters.empty()) return unknown_index;
  std::vector<std::uint64_t> ends;
  for (const auto voter : voters) {
    const auto seen = std::ranges::find_if(
        replicas, [voter](const seen_replica& r) { return r.node == voter && r.last > 0; });
    ends.push_back(seen == replicas.end() ? unknown_index : seen->last);
  }
  std::ranges::sort(ends, std::greater{});
  return ends[ends.size() / 2];
}

void warn_of_missing_writes(const std::vector<seen_replica>& replicas, backup_source& source) {
  std::uint64_t last_command = 0;
  std::set<std::set<std::uint64_t>> configurations;
  for (const auto& replica : replicas) {
    last_command = std::max(last_command, replica.last_command);
    if (replica.last > 0) configurations.insert(replica.voters);
  }
  const auto& read = replicas[source.replica];
  std::uint64_t bound = configurations.empty() && read.applied > 0 ? unknown_index : 0;
  for (const auto& voters : configurations) bound = std::max(bound, commit_bound(replicas, voters));
  if (bound == unknown_index) {
    source.warning = "too few of its replicas respond, so acknowledged writes may be missing";
    return;
  }
  // Voters that were removed by a change in progress may have committed more.
  const auto last = configurations.size() > 1 ? last_command : std::min(bound, last_command);
  if (last <= read.applied) return;
  source.warning = "log entries " + std::to_string(read.applied + 1) + " to " +
                   std::to_string(last) +
                   " are not applied and cannot be included, so acknowledged writes may be missing";
  if (read.is_unregistered) {
    source.warning += "; start the nodes with its processor once, then back up again";
  }
}

}  // namespace

std::chrono::milliseconds patience_for_batch(std::chrono::milliseconds timeout,
                                             const job_report& so_far) {
  const bool has_trouble =
      so_far.count(job_outcome::warned) + so_far.count(job_outcome::failed) > 0;
  return std::min<std::chrono::milliseconds>(timeout, std::chrono::seconds{has_trouble ? 3 : 60});
}

std::string check_whole_apps(const std::vector<std::string>& selection,
                             const std::vector<codec::backup_app>& apps) {
  for (const auto& name : selection) {
    const auto app = codec::app_of_shard(name);
    if (app == name || codec::is_of_kind(apps, name)) continue;
    return (name + " is one shard, and an app's shards belong together: use --group ").append(app);
  }
  return {};
}

raft::expected<codec::backup_head, std::string> backup_contents(
    const backup_survey& survey, const std::vector<std::string>& selection) {
  if (auto why = check_whole_apps(selection, survey.apps); !why.empty()) {
    return raft::unexpected(std::move(why));
  }
  backup_selection selected(selection);
  codec::backup_head head;
  head.level = recorded_level(survey.level);
  // Shards come first, because nodes keep old values for them from the start of the backup.
  for (const auto& app : survey.apps) {
    if (app.shard_count <= 1 || !selected.has(app.name)) continue;
    head.apps.push_back(app);
    for (std::uint32_t i = 0; i < app.shard_count; ++i) {
      add_group(survey, codec::shard_group_name(app.name, i, app.shard_count), head);
    }
  }
  for (const auto& group : survey.groups) {
    if (codec::app_of_shard(group) != group || !selected.has(group)) continue;
    const auto app = std::ranges::find(survey.apps, group, &codec::backup_app::name);
    const bool is_app = app != survey.apps.end();
    if (is_app && app->shard_count > 1) continue;  // its only shard before a resharding
    if (is_app && app->has_workers) head.apps.push_back(*app);
    add_group(survey, group, head);
  }
  for (const auto& app : survey.apps) {
    if (app.is_kind()) add_kind(survey, app, selected, head);
  }
  if (const auto* name = selected.unused()) {
    return raft::unexpected("group " + *name + " does not exist");
  }
  return head;
}

group_presence presence_of(const std::vector<seen_replica>& replicas, bool reaches_all) {
  const auto has_state = [](const seen_replica& r) { return r.applied > 0 || !r.is_impaired; };
  if (std::ranges::any_of(replicas, has_state)) return group_presence::present;
  const auto may_hide_data = [](const seen_replica& r) {
    return r.is_wrong || r.is_disputed || r.last_command > 0;
  };
  const bool is_lost = !reaches_all || std::ranges::any_of(replicas, may_hide_data);
  return is_lost ? group_presence::lost : group_presence::absent;
}

backup_source best_source(const std::vector<seen_replica>& replicas) {
  const auto best = std::ranges::max_element(
      replicas, {}, [](const seen_replica& r) { return std::pair(!r.is_wrong, r.applied); });
  backup_source source{static_cast<std::size_t>(best - replicas.begin())};
  warn_of_missing_writes(replicas, source);
  if (best->is_wrong || best->is_disputed) {
    source.warning = "its replicas differ, and the backup contains the replica on node " +
                     std::to_string(best->node) +
                     (source.warning.empty() ? "" : "; " + source.warning);
  }
  return source;
}

}  // namespace troupe::groups
