#include "apps/ctl/backup/planning.hpp"

#include <algorithm>
#include <set>
#include <tuple>

#include "apps/ctl/backup/file.hpp"
#include "apps/ctl/backup/kind_batches.hpp"
#include "backup/rules/backup_contents.hpp"
#include "codec/group_name.hpp"
#include "codec/release.hpp"
#include "codec/unnamed_group.hpp"

namespace troupe::apps {
namespace {

/// Replaces the shards that the endpoints list with a view of each of the `apps`.
outcome plan_apps(session& s, const apps_by_name& apps, backup_plan& plan,
                  groups::backup_survey& survey) {
  for (const auto& [name, planned] : plan.groups) {
    const std::string app(codec::app_of_shard(name));
    if (app == name || apps.contains(app)) continue;
    if (!planned.is_unregistered) {
      return backup_fails(exit_refused, "shard " + name +
                                            " cannot be saved: the directory does not know it. Run "
                                            "troupectl rescue --adopt, or select the other groups "
                                            "with --group");
    }
    // It takes no writes and cannot be adopted, so it must not block every later backup.
    print_warning(name + " is skipped: no node runs it, and the directory does not know it");
  }
  std::erase_if(plan.groups,
                [](const auto& group) { return codec::app_of_shard(group.first) != group.first; });
  for (const auto& [name, app] : apps) {
    if (app.shard_count != 1) continue;
    if (!plan.groups.contains(name) && plan.is_of_all_groups) {
      plan.groups[name] = {.is_empty = true,
                           .warning = "no endpoint has a replica; list all nodes in --endpoints"};
    }
    if (!plan.groups.contains(name)) {
      return backup_fails(exit_unreachable, "no endpoint has a replica of app " + name +
                                                "; list all nodes in --endpoints");
    }
    if (!plan.groups.at(name).is_empty) survey.apps.push_back(app);
  }
  for (const auto& [name, app] : apps) {
    const auto count = app.shard_count;
    if (count <= 1) continue;
    auto view = app_view::pin(s, app);
    if (!view) return raft::unexpected(view.error());
    if ((*view)->app.shard_count != count) {
      return backup_fails(exit_unreachable,
                          "app " + name + " was just resharded; run the command again");
    }
    plan.groups.erase(name);  // an endpoint may have listed its only shard before a resharding
    if (!(*view)->has_any_shard()) {
      const std::string why(groups::no_replica_warning);
      if (!plan.is_of_all_groups) {
        return backup_fails(exit_unreachable, ("app " + name + " was not saved: ").append(why));
      }
      plan.groups[name] = {.is_empty = true, .warning = why};
      continue;
    }
    survey.apps.push_back((*view)->app);
    if (!(*view)->is_registered) survey.unregistered.insert(name);
    plan.views.push_back(*std::move(view));
  }
  return {};
}

/// Without a majority of the directory, these are the groups that the endpoints have `listed`, and
/// those in the best of their views of it.
outcome plan_kinds(session& s, const std::map<std::string, planned_group>& listed,
                   backup_plan& plan, groups::backup_survey& survey) {
  for (const auto& [kind, app] : plan.apps) {
    if (!app.is_kind()) continue;
    survey.apps.push_back(app);
    if (plan.is_directory_current) {
      const auto groups = ask_for_groups(s, kind);
      if (!groups) return raft::unexpected(groups.error());
      survey.groups.insert(groups->begin(), groups->end());
      continue;
    }
    const auto add = [&survey, &of = kind](const std::string& name) {
      if (codec::kind_named_by(name) == of) survey.groups.insert(name);
    };
    for (const auto& [name, planned] : listed) add(name);
    const auto recorded =
        ask_for_json(s, plan.endpoints.front(), "/admin/v1/placement?consistency=local");
    if (!recorded.contains("groups")) continue;
    for (const auto& group : recorded.at("groups")) add(cell(group.at("name")));
  }
  return {};
}

/// The kinds that some endpoint stores, and none runs.
std::set<std::string> unregistered_kinds(const std::vector<group_listing>& listings) {
  std::map<std::string, bool> is_run;
  for (const auto& listing : listings) {
    for (const auto* list : {"groups", "unregistered"}) {
      if (!listing.body.contains(list)) continue;
      for (const auto& group : listing.body.at(list)) {
        if (group.contains("kind")) is_run[group.at("kind")] |= std::string_view(list) == "groups";
      }
    }
  }
  std::set<std::string> kinds;
  for (const auto& [kind, runs] : is_run) {
    if (!runs) kinds.insert(kind);
  }
  return kinds;
}

/// Gives a kind the warning of the first of its groups that may be incomplete or is left out.
/// `listed` is what the endpoints have reported of each group.
void warn_of_kinds(const std::vector<group_listing>& listings,
                   const std::map<std::string, planned_group>& listed, backup_plan& plan) {
  const auto warn = [&plan](const std::string& group, const std::string& why) {
    const std::string kind(codec::kind_named_by(group));
    plan.groups.try_emplace(kind, planned_group{.warning = group + ": " + why});
  };
  for (const auto& group : plan.head.unregistered) {
    const auto found = listed.find(group);
    if (found == listed.end() || !codec::is_of_kind(plan.head.apps, group)) continue;
    if (!found->second.is_empty && !found->second.warning.empty()) {
      warn(group, found->second.warning);
    }
  }
  auto whole = plan.head.apps;
  std::erase_if(whole, [](const auto& app) { return app.is_partial; });
  for (const auto& listing : listings) {
    for (const auto& replica : listing.body.value("unknown", nlohmann::json::array())) {
      const auto name = replica.at("name").get<std::string>();
      if (replica.value("group_known", true) || !codec::is_of_kind(whole, name)) continue;
      warn(name, "is left out, because the directory does not know it; see troupectl doctor");
    }
  }
}

}  // namespace

raft::expected<backup_plan, failure> plan_backup(session& s,
                                                 const std::vector<std::string>& groups) {
  const auto node = send_for_json(s, {"GET", "/admin/v1/node", {}, {}});
  if (!node) {
    return raft::unexpected<failure>(node.error());
  }
  const auto listings = list_groups_at(s, s.client.endpoints());
  if (listings.empty()) {
    return backup_fails(exit_unreachable,
                        "no endpoint returned its group list; see troupectl status");
  }
  auto apps = ask_for_apps(s);
  if (!apps) return raft::unexpected(apps.error());
  std::vector<codec::backup_app> all_apps;
  for (const auto& [name, app] : *apps) all_apps.push_back(app);
  if (auto whole = check_whole_apps(groups, all_apps); !whole) {
    return raft::unexpected(whole.error());
  }
  std::erase_if(*apps, [&](const auto& app) {
    return !groups.empty() && std::ranges::count(groups, app.first, codec::app_of_shard) == 0;
  });
  const auto listed = plan_groups(listings);
  backup_plan plan{{}, listed};
  plan.is_of_all_groups = groups.empty();
  const auto is_named = [](const std::string& group, const std::string& name) {
    return codec::stored_id_of(group) == codec::stored_id_of(name);
  };
  for (const auto& name : groups) {
    if (apps->contains(name) || apps->contains(std::string(codec::kind_named_by(name)))) continue;
    const auto found = std::find_if(plan.groups.begin(), plan.groups.end(),
                                    [&](const auto& g) { return is_named(g.first, name); });
    if (found == plan.groups.end()) {
      return backup_fails(exit_refused, "group " + name + " does not exist");
    }
    if (found->second.is_empty) {
      return backup_fails(exit_refused, "no endpoint has applied any entry of group " + name);
    }
  }
  std::erase_if(plan.groups, [&](const auto& g) {
    return !groups.empty() && std::none_of(groups.begin(), groups.end(), [&](const auto& name) {
      return is_named(g.first, name);
    });
  });
  plan.apps = *apps;
  std::tie(plan.endpoints, plan.is_directory_current) = by_directory_progress(s);
  troupe::groups::backup_survey survey{.unregistered = unregistered_kinds(listings),
                                       .level = level_to_record(listings)};
  if (auto planned = plan_apps(s, *apps, plan, survey); !planned) {
    return raft::unexpected(explain_by_resharding(s, *apps, planned.error()));
  }
  for (const auto& [name, planned] : plan.groups) {
    if (!planned.is_empty) survey.groups.insert(name);
    if (planned.is_unregistered) survey.unregistered.insert(name);
  }
  if (auto planned = plan_kinds(s, listed, plan, survey); !planned) {
    return raft::unexpected(planned.error());
  }
  auto head = troupe::groups::backup_contents(survey, groups);
  if (!head) return backup_fails(exit_refused, head.error());
  plan.head = *std::move(head);
  plan.head.made_ms = static_cast<std::uint64_t>(
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1});
  plan.head.cluster = node->at("cluster").get<std::string>();
  plan.head.program = codec::release_version();
  warn_of_kinds(listings, listed, plan);
  for (const auto& view : plan.views) {
    if (!view->warning.empty()) plan.groups[view->app.name].warning = view->warning;
  }
  return plan;
}

std::uint32_t level_to_record(const std::vector<group_listing>& listings) {
  std::uint32_t level = 0;
  for (const auto& listing : listings) {
    for (const auto& group : listing.body.at("groups")) {
      level = std::max(level, group.value("level", std::uint32_t{0}));
    }
  }
  return level < codec::backup_level_min ? 0 : level;
}

}  // namespace troupe::apps
