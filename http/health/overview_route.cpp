#include "http/health/overview_route.hpp"

#include <algorithm>
#include <cctype>
#include <cmath>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "http/health/write_rates.hpp"
#include "http/query_string.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {
namespace {

using overview_json = nlohmann::ordered_json;

constexpr std::uint64_t overview_rows_max = 500;
constexpr std::size_t ranked_rows_max = 10;
constexpr std::size_t waiting_names_max = 5;
/// Only a leap (raft/rescue.hpp) covers this many indexes.
constexpr std::uint64_t leap_indexes_min = std::uint64_t{1} << 32U;

struct overview_query {
  std::string of;  ///< a kind or an app; empty for all groups
  std::string name;
  std::string contains;
  std::string only;
  std::uint64_t offset = 0;
  std::uint64_t limit = 0;

  [[nodiscard]] bool lists(const health::group_row& row) const {
    const auto lower = [](char c) { return std::tolower(static_cast<unsigned char>(c)); };
    if (!name.empty() && row.name != name) return false;
    if (!std::ranges::contains_subrange(row.name, contains, {}, lower, lower)) return false;
    if (only == "missing_replica") return row.has_missing_replica;
    if (only == "leaderless") return row.is_leaderless;
    return only != "moving" || !row.move_reason.empty();
  }
};

or_refusal<overview_query> read_overview_query(const request& asked) {
  parameters given;
  if (!given.add_form(asked.query)) {
    return malformed_part("query: has a malformed percent-encoding");
  }
  const auto text = [&](const char* name) { return std::string(given.find(name).value_or("")); };
  const auto offset = parse_number(given.find("offset").value_or("0"), 0, UINT32_MAX);
  if (!offset) return malformed_part("offset: is not a number, such as 0 or 50");
  const auto limit = parse_number(given.find("limit").value_or("50"), 0, overview_rows_max);
  if (!limit) return malformed_part("limit: is not a number from 0 to 500");
  const auto only = text("only");
  if (!only.empty() && only != "missing_replica" && only != "leaderless" && only != "moving") {
    return malformed_part("only: must be missing_replica, leaderless or moving");
  }
  return overview_query{text("of"), text("name"), text("contains"), only, *offset, *limit};
}

struct rated_row {
  const health::group_row* group;
  std::optional<double> rate;
};
using rated_rows = std::vector<rated_row>;

overview_json rate_as_json(std::optional<double> rate) {
  return rate ? overview_json(std::round(*rate * 10) / 10) : overview_json();
}

// ---- counts ------------------------------------------------------------------------------------

struct group_counts {
  std::uint64_t groups = 0;
  std::uint64_t missing_replica = 0;
  std::uint64_t leaderless = 0;
  std::uint64_t moving = 0;
  std::uint64_t bytes = 0;
  std::uint64_t unmeasured = 0;
  std::optional<double> rate;

  void add(const rated_row& row) {
    ++groups;
    missing_replica += row.group->has_missing_replica ? 1 : 0;
    leaderless += row.group->is_leaderless ? 1 : 0;
    moving += row.group->move_reason.empty() ? 0 : 1;
    bytes += row.group->bytes;
    unmeasured += row.group->is_measured ? 0 : 1;
    if (row.rate) rate = rate.value_or(0) + *row.rate;
  }

  [[nodiscard]] overview_json added_to(overview_json out) const {
    out.update({{"groups", groups},
                {"missing_replica", missing_replica},
                {"leaderless", leaderless},
                {"moving", moving},
                {"bytes", bytes},
                {"unmeasured", unmeasured},
                {"writes_per_second", rate_as_json(rate)}});
    return out;
  }
};

void add_group_counts(overview_json& out, const health::placement_summary& placement,
                      const rated_rows& rows) {
  group_counts total;
  std::map<std::string_view, group_counts> by_app;
  for (const auto& row : rows) {
    total.add(row);
    by_app[row.group->app].add(row);
  }
  out["total"] = total.added_to(overview_json::object());
  out["kinds"] = overview_json::array();
  out["apps"] = overview_json::array();
  for (const auto& [name, app] : placement.apps) {
    out[app.is_kind ? "kinds" : "apps"].push_back(by_app[name].added_to({{"name", name}}));
  }
}

overview_json count_by_node(const health::cluster_picture& cluster, const rated_rows& rows) {
  struct share {
    std::uint64_t replicas = 0;
    std::uint64_t leaders = 0;
    std::uint64_t arriving = 0;
    std::uint64_t leaving = 0;
    std::uint64_t bytes = 0;
    std::uint64_t unmeasured = 0;
    std::uint64_t catching_up = 0;
    std::uint64_t entries_behind = 0;
    bool has_leap_ahead = false;
  };
  std::map<raft::node_id, share> shares;
  for (const auto& [id, node] : cluster.states()) shares.try_emplace(id);
  for (const auto& [id, node] : cluster.placement().nodes) shares.try_emplace(id);
  for (const auto& [group, rate] : rows) {
    for (const auto* members : {&group->voters, &group->learners}) {
      for (const auto id : *members) {
        ++shares[id].replicas;
        shares[id].bytes += group->bytes;
        shares[id].unmeasured += group->is_measured ? 0 : 1;
      }
    }
    for (const auto id : group->arriving) ++shares[id].arriving;
    for (const auto id : group->leaving) ++shares[id].leaving;
    for (const auto& [id, entries] : group->catching_up) {
      ++shares[id].catching_up;
      shares[id].entries_behind += entries;
      if (entries >= leap_indexes_min) shares[id].has_leap_ahead = true;
    }
    if (!group->leader.is_none()) ++shares[group->leader].leaders;
  }
  auto nodes = overview_json::array();
  for (const auto& [id, held] : shares) {
    const auto* known = health::lookup(cluster.placement().nodes, id);
    const auto placed = known == nullptr ? health::placed_node{} : *known;
    const auto* report = cluster.find(id);
    const bool has_disk = report != nullptr && report->machine.disk_bytes != 0;
    nodes.push_back(
        {{"id", id.value()},
         {"state", name_of(cluster.state_of(id))},
         {"zone", placed.zone},
         {"weight", placed.weight},
         {"joining", !placed.is_registered},
         {"draining", placed.is_draining},
         {"lost", placed.is_lost},
         {"replicas", held.replicas},
         {"leaders", held.leaders},
         {"arriving", held.arriving},
         {"leaving", held.leaving},
         {"bytes", held.bytes},
         {"unmeasured", held.unmeasured},
         {"catching_up", held.catching_up},
         {"entries_behind",
          held.has_leap_ahead ? overview_json() : overview_json(held.entries_behind)},
         {"disk_bytes", has_disk ? overview_json(report->machine.disk_bytes) : overview_json()},
         {"disk_free_bytes",
          has_disk ? overview_json(report->machine.disk_free_bytes) : overview_json()}});
  }
  return nodes;
}

/// One element per reason and node.
overview_json count_waits(const health::placement_summary& placement) {
  std::map<std::pair<std::string_view, raft::node_id>, std::vector<std::string_view>> merged;
  for (const auto& wait : placement.waits) {
    if (wait.reason == "move_in_progress") continue;
    auto& groups = merged[{wait.reason, wait.node}];
    if (!wait.group.empty()) groups.emplace_back(wait.group);
  }
  auto waits = overview_json::array();
  for (auto& [cause, groups] : merged) {
    const auto& [reason, node] = cause;
    const auto count = groups.size();
    std::ranges::sort(groups);
    groups.resize(std::min(count, waiting_names_max));
    waits.push_back({{"reason", reason},
                     {"node", node.is_none() ? overview_json() : overview_json(node.value())},
                     {"count", count},
                     {"groups", groups}});
  }
  return waits;
}

// ---- lists -------------------------------------------------------------------------------------

/// With the members of a replica's `quota`.
overview_json describe_quota_use(const health::quota_report& use) {
  auto out = overview_json::object();
  if (use.size_max != 0) {
    out["size_max"] = use.size_max;
    out["size"] = use.size;
    out["size_exact"] = use.is_size_exact;
  }
  if (use.write_rate_max != 0) {
    out["write_rate_max"] = use.write_rate_max;
    out["write_rate"] = use.write_rate;
  }
  return out;
}

/// The larger of the parts of its two limits that a group uses.
double used_part_of_quota(const rated_row& row) {
  const auto part = [](std::uint64_t used, std::uint64_t limit) {
    return limit == 0 ? 0.0 : static_cast<double>(used) / static_cast<double>(limit);
  };
  const auto use = row.group->quota.value_or(health::quota_report{});
  return std::max(part(use.size, use.size_max), part(use.write_rate, use.write_rate_max));
}

/// Omits what is empty or false, which holds for most members of most rows.
overview_json describe_row(const rated_row& row) {
  const auto& group = *row.group;
  overview_json out{{"name", group.name}};
  if (!group.app.empty()) out[group.is_of_kind ? "kind" : "app"] = group.app;
  out["leader"] = group.leader.is_none() ? overview_json() : overview_json(group.leader.value());
  out["voters"] = overview_json::array();
  for (const auto& [name, nodes] : {std::pair{"voters", &group.voters},
                                    {"learners", &group.learners},
                                    {"out_of_service", &group.out_of_service},
                                    {"arriving", &group.arriving},
                                    {"leaving", &group.leaving}}) {
    for (const auto id : *nodes) out[name].push_back(id.value());
  }
  for (const auto& [id, entries] : group.catching_up) out["catching_up"].push_back(id.value());
  if (group.quota) out["quota"] = describe_quota_use(*group.quota);
  if (!group.move_reason.empty()) out["move"] = group.move_reason;
  if (group.has_missing_replica) out["missing_replica"] = true;
  if (group.is_leaderless) out["leaderless"] = true;
  out["bytes"] = group.bytes;
  if (!group.is_measured) out["unmeasured"] = true;
  out["writes_per_second"] = rate_as_json(row.rate);
  return out;
}

/// The first rows by `measure`, without those for which it is zero.
template <class Measure>
overview_json ranked_by(rated_rows rows, Measure measure) {
  std::erase_if(rows, [&](const rated_row& row) { return measure(row) == 0; });
  std::ranges::stable_sort(rows, std::greater{}, measure);
  rows.resize(std::min(rows.size(), ranked_rows_max));
  auto ranked = overview_json::array();
  for (const auto& row : rows) ranked.push_back(describe_row(row));
  return ranked;
}

void add_group_lists(overview_json& out, const rated_rows& rows, const overview_query& query) {
  std::uint64_t matching = 0;
  auto page = overview_json::array();
  for (const auto& row : rows) {
    if (!query.lists(*row.group)) continue;
    if (matching++ >= query.offset && page.size() < query.limit) page.push_back(describe_row(row));
  }
  out["matching"] = matching;
  out["groups"] = std::move(page);
  out["largest"] = ranked_by(rows, [](const rated_row& row) { return row.group->bytes; });
  out["busiest"] = ranked_by(rows, [](const rated_row& row) { return row.rate.value_or(0); });
  out["fullest"] = ranked_by(rows, used_part_of_quota);
}

// ---- the route ---------------------------------------------------------------------------------

struct shared_rates {
  std::mutex guard;
  write_rates rates;
};

response describe_overview(const health::survey& seen, const overview_query& query,
                           shared_rates& shared) {
  const health::cluster_picture cluster(seen);
  const auto& placement = cluster.placement();
  if (!query.of.empty() && !placement.apps.contains(query.of)) {
    return answer_of({error_code::unknown_group, "there is no kind or app " + query.of, {}});
  }
  const auto table = health::group_table(cluster);
  std::unique_lock lock(shared.guard);
  const auto rates = shared.rates.update(table, std::chrono::steady_clock::now());
  lock.unlock();
  rated_rows rows;
  rows.reserve(table.size());
  for (std::size_t i = 0; i < table.size(); ++i) rows.push_back({&table[i], rates[i]});

  const auto* mode = placement.is_paused ? "paused" : "running";
  overview_json out{{"placement", placement.is_enabled ? mode : "disabled"},
                    {"replicas", placement.replicas},
                    {"current", placement.is_current}};
  add_group_counts(out, placement, rows);
  out["waits"] = count_waits(placement);
  std::erase_if(rows, [&](auto& row) { return !query.of.empty() && row.group->app != query.of; });
  out["nodes"] = count_by_node(cluster, rows);
  add_group_lists(out, rows, query);
  return json_answer(out);
}

}  // namespace

void add_overview_route(router& routes, const std::shared_ptr<groups::health_surveyor>& surveyor) {
  /// GET /admin/v1/overview
  /// Describes all groups except the directory, from the same reports as the health. It needs no
  /// quorum and wakes no group. Its time grows with the groups, but its size does not. It takes
  /// these parameters:
  ///
  /// - `of`: a kind or an app, to which `nodes` and the lists are limited; `unknown_group` if there
  ///   is none.
  /// - `name`: the whole name of one group.
  /// - `contains`: a part of the name, in upper or lower case.
  /// - `only`: `missing_replica`, `leaderless` or `moving`.
  /// - `offset`, `limit`: the page of `groups`; by default the first 50, and at most 500.
  ///
  /// The response has these members:
  ///
  /// - `placement`, `replicas`, `current`: the mode, the voters per group, and whether the
  ///   directory's leader has reported.
  /// - `total`, `kinds`, `apps`: the counts `groups`, `missing_replica`, `leaderless`, `moving`,
  ///   `bytes` and `writes_per_second`. A kind or an app also has its `name`.
  /// - `waits`: what the planner waits for, with `reason`, `node`, the `count` of groups, and the
  ///   first five `groups`.
  /// - `nodes`: `id`, `state`, `zone`, `weight`, `joining`, `draining`, `lost`, `disk_bytes` and
  ///   `disk_free_bytes`; the counts `replicas`, `leaders`, `arriving`, `leaving`, `bytes`,
  ///   `catching_up` and `entries_behind`.
  /// - `matching`, `groups`: how many groups pass `name`, `contains` and `only`, and one page of
  ///   them.
  /// - `largest`, `busiest`, `fullest`: up to ten groups each, regardless of those three
  ///   parameters. The fullest use the largest part of a quota.
  ///
  /// A group has its `name`, `leader`, `voters`, `bytes` and `writes_per_second`. Where they apply,
  /// it also has its `kind` or `app`, `learners`, the voters that are `out_of_service`, the reason
  /// of its `move` with the nodes `arriving` and `leaving`, and the flags `missing_replica` and
  /// `leaderless`. These show the present moment, so a group is `leaderless` during every election
  /// but its first.
  ///
  /// If its leader has reported, a group with a limit has a `quota`: `size_max` with `size` and
  /// `size_exact`, and `write_rate_max` with `write_rate`. The members that are `catching_up` also
  /// need the leader's report. Such a member works, but has not applied all committed entries, and
  /// one of these holds:
  ///
  /// - It has not loaded its state, or receives a snapshot.
  /// - Its node is not ready because of this group or its kind.
  /// - It is over 10,000 entries behind. A smaller lag is usual in a busy group.
  ///
  /// A node's `catching_up` counts those replicas, and `entries_behind` the entries that they have
  /// yet to apply. The latter is `null` if one of them is behind the leap of a
  /// [rescue](docs/internals/backup.md#rescue).
  ///
  /// `bytes` estimates the size of one replica. Only a leader measures it, so a group without one
  /// is `unmeasured` and has 0. The counts and the nodes say how many of their groups are
  /// `unmeasured`. `writes_per_second` counts committed entries, which include the few that Raft
  /// adds, since an earlier request to the same node. It is `null` if there was none between a
  /// second and a minute ago.
  routes.add("GET", "/admin/v1/overview",
             [surveyor, rates = std::make_shared<shared_rates>()](const exchange_ptr& call,
                                                                  const std::string&) {
               auto query = read_overview_query(call->request());
               if (!query) return call->respond(query.error());
               surveyor->survey(false, [call, rates, query = *std::move(query)](
                                           const health::survey& seen, const health::verdict&) {
                 call->respond(describe_overview(seen, query, *rates));
               });
             });
}

}  // namespace troupe::http
