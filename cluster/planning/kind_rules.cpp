#include "cluster/planning/kind_rules.hpp"

#include <algorithm>
#include <utility>

#include "cluster/placement/planner/app_plan.hpp"
#include "cluster/placement/wording.hpp"
#include "codec/limits.hpp"

namespace troupe::groups {
namespace {

group_step waiting_step(std::string why, raft::group_id removing = {}) {
  return {group_step::action::wait, {error_code::no_leader, std::move(why), {}}, removing};
}

group_step failed_step(error_code code, std::string why) {
  return {group_step::action::fail, {code, std::move(why), {}}};
}

error no_such_group(const std::string& group, bool has_other_id) {
  return {error_code::unknown_group,
          has_other_id ? "group '" + group + "' has another ID: it was removed and created again"
                       : "there is no group '" + group + "'",
          {}};
}

/// For a name that the directory does not have as a kind. Waits if it is about to.
group_step without_kind(const placement::directory& state, const std::string& kind,
                        bool is_expected) {
  if (state.apps.contains(kind) || state.group_ids.contains(kind)) {
    return failed_step(error_code::refused, "'" + kind + "' is not a kind, but " +
                                                (state.apps.contains(kind) ? "an app" : "a group"));
  }
  for (const auto& problem : placement::plan_apps(state).problems) {
    if (problem.app != kind) continue;
    return waiting_step("kind '" + kind + "' is not ready: " + placement::describe(problem, state));
  }
  const bool is_declared = std::ranges::any_of(state.nodes, [&](const auto& node) {
    return node.second.description.shard_counts.contains(kind);
  });
  if (is_expected || is_declared) return waiting_step("no node has added kind '" + kind + "' yet");
  return failed_step(error_code::refused, "no node has added a kind '" + kind + "'");
}

std::string why_closing(const placement::closing_record& closing) {
  std::string nodes;
  for (const auto id : closing.awaited) nodes += (nodes.empty() ? "" : ", ") + to_string(id);
  return "the removal of group '" + closing.name + "' waits for a majority of its voters; nodes " +
         nodes + " have not deleted it. Start them, or remove those that are lost";
}

/// So that an invalid name cannot forge a log line or flood a response.
std::string printable_name(std::string name) {
  name.resize(std::min(name.size(), codec::request_group_bytes_max));
  std::ranges::replace_if(
      name, [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
  return name;
}

}  // namespace

error check_catalog_request(const codec::catalog_request& request) {
  const auto invalid = [](std::string why) {
    return error{error_code::invalid_argument, std::move(why), {}};
  };
  const auto quoted = "'" + printable_name(request.name) + "'";
  if (request.action != codec::catalog_action::list) {
    const auto [name, id] = codec::split_exact_name(request.name);
    if (!id.is_none() && request.action == codec::catalog_action::create) {
      return invalid(quoted + " has an ID, but the cluster chooses that of a new group");
    }
    if (!codec::kind_named_by(name).empty()) return {};
    return invalid(quoted +
                   " is not KIND:KEY with a key of 1 to 128 letters, digits, '.', '_' or '-'");
  }
  if (!codec::is_valid_kind(request.name)) return invalid(quoted + " is not the name of a kind");
  if (request.limit == 0 || request.limit > codec::catalog_page_max) {
    return invalid("limit: is " + std::to_string(request.limit) + "; use 1 to 10,000");
  }
  if (!request.after.empty() && !request.after.starts_with(request.name + ':')) {
    return invalid("after: must be a whole name, which begins with '" + request.name + ":'");
  }
  return {};
}

group_step next_creation_step(const placement::directory& state, const std::string& group,
                              bool is_expected, std::size_t groups_limit) {
  const std::string kind(codec::kind_named_by(group));
  if (!state.is_kind(kind)) return without_kind(state, kind, is_expected);
  if (state.group_ids.contains(group)) return {group_step::action::finish};
  if (const auto* id = placement::lookup(state.closing_ids, group)) {
    return waiting_step(why_closing(state.closing.at(*id)));
  }
  const bool is_paused = state.mode == placement::placement_mode::paused;
  if (!is_paused && state.groups.size() + state.closing.size() < groups_limit) {
    return {group_step::action::propose};
  }
  const auto code = is_paused ? placement::rejection_code::placement_paused
                              : placement::rejection_code::too_many_groups;
  return failed_step(error_code::refused, "group '" + group + "' cannot be created: " +
                                              placement::describe({code, {}, {}}, state));
}

group_step next_removal_step(const placement::directory& state, const std::string& group,
                             raft::group_id removing, raft::group_id only) {
  if (removing.is_none()) {
    const auto* id = placement::lookup(state.group_ids, group);
    if (id == nullptr) id = placement::lookup(state.closing_ids, group);
    if (id == nullptr || (!only.is_none() && *id != only)) {
      return {group_step::action::fail, no_such_group(group, id != nullptr)};
    }
    removing = *id;
  }
  if (const auto* record = placement::lookup(state.groups, removing)) {
    if (state.is_kind(record->app)) return {group_step::action::propose, {}, removing};
    return failed_step(error_code::refused, "group '" + group + "' is a shard of an app");
  }
  if (const auto* closing = placement::lookup(state.closing, removing)) {
    return waiting_step(why_closing(*closing), removing);
  }
  return {group_step::action::finish, {}, removing};
}

raft::expected<std::string, error> exact_name_in(const placement::directory& state,
                                                 std::string_view group) {
  const auto wanted = codec::split_exact_name(group);
  const std::string name(wanted.name);
  const bool is_of_kind = state.is_kind(std::string(codec::kind_named_by(name)));
  const auto* id = is_of_kind ? placement::lookup(state.group_ids, name) : nullptr;
  if (id == nullptr || (!wanted.id.is_none() && *id != wanted.id)) {
    return raft::unexpected(no_such_group(name, id != nullptr));
  }
  return codec::exact_group_name(name, *id);
}

raft::expected<codec::catalog_page, error> page_of_kind(const placement::directory& state,
                                                        const codec::catalog_request& request,
                                                        bool is_expected) {
  codec::catalog_page page;
  if (!state.is_kind(request.name)) {
    auto step = without_kind(state, request.name, is_expected);
    if (step.next == group_step::action::wait) return page;
    return raft::unexpected(std::move(step.why));
  }
  const auto prefix = request.name + ':';
  for (auto next = state.group_ids.upper_bound(std::max(prefix, request.after));
       next != state.group_ids.end() && next->first.starts_with(prefix); ++next) {
    page.has_more = page.groups.size() == request.limit;
    if (page.has_more) break;
    page.groups.push_back(next->first);
  }
  return page;
}

}  // namespace troupe::groups
