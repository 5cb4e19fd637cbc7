#include "http/metrics/quota_metrics.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "actors/kind_counts.hpp"

namespace troupe::http {
namespace {

constexpr std::size_t quota_groups_shown_max = 10;

struct quota_figure {
  const char* label;
  std::optional<std::uint64_t> quota::* limit;
  std::uint64_t quota_status::* use;
  std::uint64_t actors::kind_counts::* rejected;
  const char* use_name;
  const char* use_help;
  const char* limit_name;
  const char* limit_help;
};

constexpr quota_figure quota_figures[] = {
    {"size", &quota::size_max, &quota_status::size, &actors::kind_counts::over_size,
     "troupe_group_quota_size_bytes",
     "Size of the ten groups of each kind, led by this node, that are closest to their size quota",
     "troupe_group_quota_size_max_bytes", "Size quota of those groups"},
    {"write_rate", &quota::write_rate_max, &quota_status::write_rate,
     &actors::kind_counts::over_rate, "troupe_group_quota_write_rate_bytes",
     "Bytes written in the last second by the ten groups that are closest to their rate quota",
     "troupe_group_quota_write_rate_max_bytes", "Rate quota of those groups, per second"},
};

using ranked_groups = std::vector<std::pair<double, const group_status*>>;

/// By kind: the groups that this node leads and that have the limit, by the part that they use.
std::map<std::string, ranked_groups> rank_by_use(const node_status& node, const quota_figure& of) {
  std::map<std::string, ranked_groups> kinds;
  for (const auto& g : node.groups) {
    const auto limit = g.quota.limits.*of.limit;
    if (!limit || !g.available || g.core.soft.role != raft::role::leader) continue;
    kinds[g.app].emplace_back(metrics::number(g.quota.*of.use) / metrics::number(*limit), &g);
  }
  for (auto& [kind, ranked] : kinds) {
    std::ranges::stable_sort(ranked, std::greater{}, &ranked_groups::value_type::first);
  }
  return kinds;
}

}  // namespace

void add_quota_metrics(const node_status& node, bool names_groups,
                       std::vector<metrics::MetricFamily>& all) {
  auto highest = metrics::gauges(
      "troupe_kind_quota_use_ratio",
      "Largest part of its size or write_rate quota that a group led by this node uses");
  auto full = metrics::gauges("troupe_kind_quota_full_groups",
                              "Groups led by this node that have reached their size quota");
  metrics::MetricFamily rejected{"troupe_kind_quota_rejected_total",
                                 "Commands that this node has rejected for the size or write_rate "
                                 "quota of a group",
                                 metrics::counter,
                                 {}};
  const auto counts = actors::counts_of_kinds();
  for (const auto& figure : quota_figures) {
    auto use = metrics::gauges(figure.use_name, figure.use_help);
    auto limit = metrics::gauges(figure.limit_name, figure.limit_help);
    auto kinds = rank_by_use(node, figure);
    for (const auto& [kind, counted] : counts) {
      auto& ranked = kinds[kind];
      metrics::add(highest, {{"kind", kind}, {"limit", figure.label}},
                   ranked.empty() ? 0 : ranked.front().first);
      metrics::add(rejected, {{"kind", kind}, {"limit", figure.label}},
                   metrics::number(counted.*figure.rejected));
      if (figure.limit == &quota::size_max) {
        const auto is_full = [](const auto& group) { return group.first >= 1; };
        metrics::add(full, {{"kind", kind}},
                     static_cast<double>(std::ranges::count_if(ranked, is_full)));
      }
      ranked.resize(std::min(ranked.size(), names_groups ? quota_groups_shown_max : 0));
      for (const auto& [part, g] : ranked) {
        metrics::add(use, {{"group", g->name}}, metrics::number(g->quota.*figure.use));
        metrics::add(limit, {{"group", g->name}},
                     metrics::number(*(g->quota.limits.*figure.limit)));
      }
    }
    all.push_back(std::move(use));
    all.push_back(std::move(limit));
  }
  all.push_back(std::move(highest));
  all.push_back(std::move(full));
  all.push_back(std::move(rejected));
}

}  // namespace troupe::http
