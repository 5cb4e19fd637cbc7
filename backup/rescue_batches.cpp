// The functions of cluster_rescue that survey and rescue many groups with one request.
#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "backup/cluster_rescue.hpp"
#include "backup/cluster_survey.hpp"
#include "backup/rules/backup_contents.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "codec/group_name.hpp"
#include "node/node_internals.hpp"
#include "persistence/replica_record.hpp"

namespace troupe::groups {
namespace {

constexpr std::size_t survivors_per_page = 4'096;
constexpr std::string_view not_started_trouble = "it has not started its replica";

nlohmann::json encode_view(const rescue_view& view) {
  return {{"quorum", view.quorum},
          {"term", view.last_term.value()},
          {"index", view.last_index.value()},
          {"reached", json_of(view.reached)},
          {"lost", json_of(view.lost)},
          {"plan", view.plan},
          {"copy", view.is_copy},
          {"applied", view.applied.value()}};
}

surveyed_replica decode_replica(raft::node_id node, std::string group, const nlohmann::json& view) {
  return {std::move(group),
          {node, view.at("quorum").get<quorum_state>(),
           raft::log_index{view.at("index").get<std::uint64_t>()},
           raft::term{view.at("term").get<std::uint64_t>()}, nodes_in(view.at("reached")),
           nodes_in(view.at("lost")), view.at("plan").get<std::string>(),
           view.at("copy").get<bool>(), raft::log_index{view.at("applied").get<std::uint64_t>()}},
          view.value("trouble", "")};
}

/// Calls `send` with a JSON object of up to groups_per_batch of the texts at a time.
template <class Send>
void in_batches(const text_by_group& texts, const Send& send) {
  for (auto next = texts.begin(); next != texts.end();) {
    auto batch = nlohmann::json::object();
    for (; next != texts.end() && batch.size() < groups_per_batch; ++next) {
      batch[next->first] = next->second;
    }
    send(batch);
  }
}

}  // namespace

// ---- on this node
// --------------------------------------------------------------------------------

std::set<std::string> cluster_rescue::replicas_to_survey() const {
  const auto& parts = node_->inside();
  std::set<std::string> all;
  for (const auto& entry : parts.groups->all()) all.insert(entry->exact_name());
  const auto stored = parts.log->replicas();
  directory_->read([&](const placement::directory& state) {
    for (const auto& [id, record] : stored) {
      if (!record->is_of_kind()) continue;
      const auto name = codec::exact_group_name(record->name(), id);
      if (!record->is_live() || state.removal_of(id, record->created)) {
        all.erase(name);
      } else {
        all.insert(name);
      }
    }
    if (state.mode != placement::placement_mode::every_node) return;
    for (const auto& [id, group] : state.groups) {
      if (!state.is_kind(group.app) || !parts.apps->find(group.app)) continue;
      if (!placement::has(group.possible_voters, calls_.self())) continue;
      all.insert(codec::exact_group_name(group.name, id));
    }
  });
  return all;
}

std::vector<surveyed_replica> cluster_rescue::survivors_after(const std::string& group) const {
  // This node may have missed removals. The survey is valid without that, but needs more rounds.
  if (group.empty() && reaches_directory(*node_)) {
    awaited<error> caught_up;
    directory_->catch_up(caught_up.taker(), std::chrono::seconds{1});
    static_cast<void>(caught_up.wait({}));
  }
  const auto all = replicas_to_survey();
  std::vector<surveyed_replica> page;
  std::vector<awaited<rescue_result>> views;
  for (auto next = all.upper_bound(group); next != all.end() && page.size() < survivors_per_page;
       ++next) {
    page.push_back({*next});
    rescue(*node_, *next, {}, views.emplace_back().taker());
  }
  for (std::size_t i = 0; i < page.size(); ++i) {
    const auto view = views[i].wait(raft::unexpected(no_response()));
    if (view) page[i].view = *view;
    page[i].view.self = calls_.self();
    if (view) continue;
    page[i].trouble = view.error().message;
    if (view.error().code != error_code::unknown_group) continue;
    const auto kind = codec::kind_named_by(codec::split_exact_name(page[i].group).name);
    page[i].trouble = node_->inside().apps->find(kind) ? not_started_trouble : unregistered_trouble;
  }
  return page;
}

raft::expected<text_by_group, error> cluster_rescue::rescue_groups(const text_by_group& plans) {
  // Only for a plan that still holds: otherwise a node may have been lost that nobody has named.
  std::optional<std::set<raft::node_id>> lost;
  for (const auto& [group, plan] : plans) {
    if (group == codec::directory_group_name) continue;
    const auto view = rescue_here(group, {});
    if (!view || view->quorum != quorum_state::lost || view->plan != plan) continue;
    (lost ? *lost : lost.emplace()).insert(view->lost.begin(), view->lost.end());
  }
  if (auto why = lost ? prepare({lost->begin(), lost->end()}) : error{};
      why.code != error_code::ok) {
    return raft::unexpected(why);
  }
  std::vector<awaited<rescue_result>> results;
  for (const auto& [group, plan] : plans) {
    rescue(*node_, group, plan, results.emplace_back().taker());
  }
  text_by_group refused;
  for (auto result = results.begin(); const auto& [group, plan] : plans) {
    const auto view = (result++)->wait(raft::unexpected(no_response()));
    if (!view) refused[group] = view.error().message;
  }
  return refused;
}

call_result cluster_rescue::local_views(const nlohmann::json& request) {
  call_message reply;
  if (request.contains("after")) {
    auto& page = reply.fields["#page"] = nlohmann::json::object();
    for (const auto& [group, view, trouble] : survivors_after(request.at("after"))) {
      page[group] = encode_view(view);
      if (!trouble.empty()) page[group]["trouble"] = trouble;
    }
    return reply;
  }
  if (request.contains("each")) {
    const auto refused = rescue_groups(request.at("plans").get<text_by_group>());
    if (!refused) return raft::unexpected(refused.error());
    reply.fields["#refused"] = *refused;
  }
  return reply;  // empty for ping()
}

// ---- on other nodes
// ------------------------------------------------------------------------------

raft::expected<std::vector<surveyed_replica>, error> cluster_rescue::survivors_on(
    raft::node_id node) const {
  std::vector<surveyed_replica> all;
  for (std::string after;; after = all.back().group) {
    const auto reply = calls_.start(node, {{{"ask", "groups"}, {"after", after}}}).wait();
    if (!reply) return raft::unexpected(reply.error());
    const auto& page = reply->fields.at("#page");
    if (page.empty()) return all;
    for (const auto& [group, view] : page.items()) all.push_back(decode_replica(node, group, view));
  }
}

raft::expected<text_by_group, error> cluster_rescue::rescue_on(raft::node_id node,
                                                               const text_by_group& plans) const {
  text_by_group refused;
  error why;
  in_batches(plans, [&](const nlohmann::json& batch) {
    if (why.code != error_code::ok) return;
    const auto reply =
        calls_.start(node, {{{"ask", "groups"}, {"plans", batch}, {"each", true}}}).wait();
    if (reply) refused.merge(reply->fields.value("#refused", text_by_group{}));
    if (!reply) why = reply.error();
  });
  if (why.code != error_code::ok) return raft::unexpected(std::move(why));
  return refused;
}

}  // namespace troupe::groups
