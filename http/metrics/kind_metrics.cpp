#include "http/metrics/kind_metrics.hpp"

#include <chrono>

#include "actors/kind_counts.hpp"
#include "http/admin/kind_sums.hpp"

namespace troupe::http {
namespace {

constexpr metrics::metric_of<kind_sum> kind_gauges[] = {
    {"troupe_kind_replicas", "Replicas of the kind's groups on this node", metrics::gauge,
     [](const auto& k) { return metrics::number(k.replicas); }},
    {"troupe_kind_leaders", "Groups of the kind that this node leads", metrics::gauge,
     [](const auto& k) { return metrics::number(k.led); }},
    {"troupe_kind_leaderless", "Those of its replicas that have known no leader for a second",
     metrics::gauge, [](const auto& k) { return metrics::number(k.leaderless); }},
    {"troupe_kind_problems", "Its replicas that have a problem, or whose factory fails",
     metrics::gauge, [](const auto& k) { return metrics::number(k.with_problem); }},
    {"troupe_kind_replicas_differ", "Those of its replicas whose data differs from another node's",
     metrics::gauge, [](const auto& k) { return metrics::number(k.differing); }},
    {"troupe_kind_pending_proposals", "Writes to the kind's groups that wait for a response",
     metrics::gauge, [](const auto& k) { return metrics::number(k.pending_proposals); }},
    {"troupe_kind_lag_entries",
     "Most entries by which a replica on this node, or a voter that it leads, is behind",
     metrics::gauge, [](const auto& k) { return metrics::number(k.lag_entries); }},
    {"troupe_kind_apply_longest_seconds",
     "Longest time that one of the kind's processors took for a batch in the last 10 seconds",
     metrics::gauge,
     [](const auto& k) { return std::chrono::duration<double>(k.apply_longest).count(); }},
    {"troupe_kind_messages_queued",
     "Messages that wait for their receivers, in the groups that this node leads", metrics::gauge,
     [](const auto& k) { return metrics::number(k.channels.queued); }},
    {"troupe_kind_messages_queued_bytes",
     "Size of the messages that wait, in the groups that this node leads", metrics::gauge,
     [](const auto& k) { return metrics::number(k.channels.queued_bytes); }},
    {"troupe_kind_channels_stalled",
     "Channels whose last attempt to deliver has failed, in the groups that this node leads",
     metrics::gauge, [](const auto& k) { return metrics::number(k.channels.stalled_count); }},
    {"troupe_kind_channel_gaps",
     "Times that incoming messages were found to be lost, in the groups that this node leads",
     metrics::gauge, [](const auto& k) { return metrics::number(k.channels.gaps); }},
    {"troupe_kind_returns_dropped",
     "Returned messages that were rejected, and so dropped, in the groups that this node leads",
     metrics::gauge, [](const auto& k) { return metrics::number(k.channels.dropped_returns); }},
};

constexpr metrics::metric_of<actors::kind_counts> kind_counters[] = {
    {"troupe_kind_committed_entries_total",
     "Entries that the kind's groups have committed while this node led them", metrics::counter,
     [](const auto& k) { return metrics::number(k.committed); }},
    {"troupe_kind_processor_exceptions_total",
     "Exceptions thrown by the kind's processors on this node", metrics::counter,
     [](const auto& k) { return metrics::number(k.exceptions); }},
};

template <class Table, class ByKind>
void add_by_kind(std::vector<metrics::MetricFamily>& all, const Table& table, const ByKind& kinds) {
  for (const auto& row : table) {
    all.push_back({row.name, row.help, row.type, {}});
    for (const auto& [name, of] : kinds) metrics::add(all.back(), {{"kind", name}}, row.read(of));
  }
}

}  // namespace

void add_kind_metrics(const node_status& node, std::vector<metrics::MetricFamily>& all) {
  const auto counts = actors::counts_of_kinds();
  auto sums = sum_up_kinds(node);
  for (const auto& [name, counted] : counts) sums.try_emplace(name);
  add_by_kind(all, kind_gauges, sums);
  add_by_kind(all, kind_counters, counts);
}

}  // namespace troupe::http
