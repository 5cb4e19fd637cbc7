// What Prometheus scrapes: /metrics. nacos/behaviour#metrics. Only
// figures that exist are told: no zero stands for what nobody counts.
#include <prometheus/text_serializer.h>

#include <map>
#include <set>
#include <sstream>

#include "actors/links/memory_budget.hpp"
#include "actors/system_clock.hpp"
#include "actors/tls/context.hpp"
#include "codec/release.hpp"
#include "http/admin/kind_sums.hpp"
#include "http/metrics/families.hpp"
#include "http/metrics/kind_metrics.hpp"
#include "http/metrics/metrics_sources.hpp"
#include "http/metrics/process_figures.hpp"
#include "http/metrics/quota_metrics.hpp"
#include "http/routes.hpp"
#include "http/wire/error_answer.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "http/wire/text_forms.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/free_space.hpp"

namespace troupe::http {

namespace {

using namespace metrics;

/// Prometheus counts up: each bucket holds what those below it do.
ClientMetric::Histogram histogram_of(const actors::latencies& took) {
  ClientMetric::Histogram h;
  for (std::size_t i = 0; i < took.counts.size(); ++i) {
    h.sample_count += took.counts[i];
    if (i == actors::latencies::bounds.size()) break;
    const auto bound = std::chrono::duration<double>(actors::latencies::bounds[i]);
    h.bucket.push_back({h.sample_count, bound.count()});
  }
  h.sample_sum = std::chrono::duration<double>(took.sum).count();
  return h;
}

MetricFamily write_stages_of(const node_status& node) {
  MetricFamily f;
  f.name = "troupe_write_stage_seconds";
  f.help = "Time that writes spent in each stage on this node";
  f.type = prometheus::MetricType::Histogram;
  for (const auto& s : node.write_stages) {
    ClientMetric m;
    m.label = {{"stage", s.stage}};
    m.histogram = histogram_of(s.took);
    f.metric.push_back(std::move(m));
  }
  return f;
}

MetricFamily made_way_of(const node_status& node) {
  MetricFamily f;
  f.name = "troupe_leaderships_made_way_total";
  f.help = "Leadership transfers from this node because a log write stalled";
  f.type = prometheus::MetricType::Counter;
  f.metric.emplace_back().counter.value = number(node.made_way);
  return f;
}

/// One family a figure, one line a group.
struct group_figure {
  const char* name;
  const char* help;
  double (*of)(const group_status& g);
};

constexpr group_figure group_figures[] = {
    {"troupe_group_available", "1 while the group's replica on this node is running",
     [](const group_status& g) { return g.available ? 1.0 : 0.0; }},
    {"troupe_group_leader", "1 when this node leads the group",
     [](const group_status& g) { return g.core.soft.role == raft::role::leader ? 1.0 : 0.0; }},
    {"troupe_group_leader_known", "1 when the group's leader is known here",
     [](const group_status& g) { return g.core.soft.leader.is_none() ? 0.0 : 1.0; }},
    {"troupe_group_leaderless_seconds", "Time for which this node has known no leader of the group",
     [](const group_status& g) { return std::chrono::duration<double>(g.leaderless).count(); }},
    {"troupe_group_replicas_differ", "1 when another node has different data at the same entry",
     [](const group_status& g) { return g.replicas_differ ? 1.0 : 0.0; }},
    {"troupe_group_term", "Current term of the group",
     [](const group_status& g) { return number(g.core.soft.term.value()); }},
    {"troupe_group_first_log_index", "First entry in the log",
     [](const group_status& g) { return number(g.core.first.value()); }},
    {"troupe_group_last_log_index", "Last entry of the log",
     [](const group_status& g) { return number(g.core.last.value()); }},
    {"troupe_group_stable_index", "Last entry that is durable on this node",
     [](const group_status& g) { return number(g.core.stable.value()); }},
    {"troupe_group_commit_index", "Last committed entry",
     [](const group_status& g) { return number(g.core.commit.value()); }},
    {"troupe_group_applied_index", "Last applied entry",
     [](const group_status& g) { return number(g.core.applied.value()); }},
    {"troupe_group_pending_proposals", "Writes that are waiting for a response",
     [](const group_status& g) { return number(g.pending_proposals); }},
    {"troupe_group_pending_proposals_max", "Limit of pending writes; more are rejected",
     [](const group_status& g) { return number(g.pending_proposals_max); }},
    {"troupe_group_apply_longest_seconds",
     "Longest time that the processor took for a batch in the last 10 seconds",
     [](const group_status& g) { return std::chrono::duration<double>(g.apply_longest).count(); }},
    {"troupe_group_members", "Members of the group, learners included",
     [](const group_status& g) { return number(g.core.peers.members().size()); }},
    {"troupe_group_version", "Active processor version, which applies the commands",
     [](const group_status& g) { return number(g.versions.active); }},
    {"troupe_group_version_lowest", "Lowest version that this node's processor supports",
     [](const group_status& g) { return number(g.versions.lowest); }},
    {"troupe_group_version_highest", "Highest version that this node's processor supports",
     [](const group_status& g) { return number(g.versions.highest); }},
    {"troupe_group_version_pinned", "Version that the group is pinned to; 0 if it is not pinned",
     [](const group_status& g) { return number(g.versions.pinned); }},
    {"troupe_group_messages_queued", "Messages that wait for their receivers",
     [](const group_status& g) { return number(g.channels.queued); }},
    {"troupe_group_messages_queued_bytes", "Size of the messages that wait",
     [](const group_status& g) { return number(g.channels.queued_bytes); }},
    {"troupe_group_channels_stalled", "Channels whose last attempt to deliver has failed",
     [](const group_status& g) { return number(g.channels.stalled_count); }},
    {"troupe_group_channel_gaps", "Times that incoming messages were found to be lost",
     [](const group_status& g) { return number(g.channels.gaps); }},
    {"troupe_group_returns_dropped", "Returned messages that were rejected, and so dropped",
     [](const group_status& g) { return number(g.channels.dropped_returns); }},
};

std::vector<MetricFamily> families_of_groups(const node_status& node) {
  std::vector<MetricFamily> all;
  for (const auto& figure : group_figures) {
    auto f = gauges(figure.name, figure.help);
    for (const auto& g : node.groups) {
      // Of a group that is being restarted nothing is known but that.
      if (g.available || &figure == group_figures) add(f, {{"group", g.name}}, figure.of(g));
    }
    all.push_back(std::move(f));
  }
  return all;
}

MetricFamily problem_family(const node_status& node) {
  auto f = gauges("troupe_group_problem", "1 while this node's replica has this type of problem");
  const auto add_group = [&f](const group_status& g) {
    std::set<problem_kind> kinds;  // Prometheus rejects a series that appears twice
    for (const auto& problem : g.problems) kinds.insert(problem.kind);
    for (const auto kind : kinds) {
      add(f, {{"group", g.name}, {"kind", std::string(troupe::name_of(kind))}}, 1);
    }
  };
  for (const auto& g : node.groups) add_group(g);
  for (const auto& g : node.unregistered) add_group(g.stored);
  return f;
}

MetricFamily exception_family(const node_status& node) {
  MetricFamily f{"troupe_group_processor_exceptions_total",
                 "Exceptions thrown by the group's processor on this node",
                 prometheus::MetricType::Counter,
                 {}};
  for (const auto& g : node.groups) {
    if (!g.available) continue;  // a 0 would look like a counter reset
    auto& m = f.metric.emplace_back();
    m.label = {{"group", g.name}};
    m.counter.value = number(g.processor_exceptions);
  }
  return f;
}

// ---- the process and its clients ---------------------------------------------------------------

/// Under the names that Prometheus's own clients give them.
constexpr metric_of<process_figures> figures_of_process[] = {
    {"process_cpu_seconds_total", "User and system CPU time", counter,
     [](const auto& p) { return p.cpu_seconds; }},
    {"process_resident_memory_bytes", "Resident memory", gauge,
     [](const auto& p) { return number(p.resident_bytes); }},
    {"process_open_fds", "Open files and sockets", gauge,
     [](const auto& p) { return number(p.open_files); }},
    {"process_max_fds", "Limit of open files and sockets", gauge,
     [](const auto& p) { return number(p.open_files_max); }},
    {"process_start_time_seconds", "When the process started, since the epoch", gauge,
     [](const auto& p) { return number(p.started_ms) / 1'000; }},
};

/// Its time is in a file, so that a restart raises no alert.
std::string last_backup_path(const server_options& options) {
  return options.data_directory + "/last-backup";
}

response record_backup(const server_options& options) {
  if (options.data_directory.empty()) return json_answer({{"recorded", false}});
  const auto written =
      persistence::replace_file(last_backup_path(options), std::to_string(system_now_ms()));
  return written.ok() ? json_answer({{"recorded", true}})
                      : answer_of({error_code::storage_failed, written.message(), {}});
}

std::uint64_t last_backup_ms(const server_options& options) {
  if (options.data_directory.empty()) return 0;
  const auto text = persistence::read_file(last_backup_path(options));
  return text ? parse_number(*text, 0, UINT64_MAX).value_or(0) : 0;
}

void add_machine(std::vector<MetricFamily>& all, const server_options& options) {
  add_table(all, figures_of_process, read_process_figures());
  all.push_back(
      one_gauge("troupe_build_info", "Always 1", 1,
                {{"version", codec::release_version()}, {"commit", codec::release_commit()}}));
  all.push_back(one_gauge("troupe_time_seconds", "The clock of this node, since the epoch",
                          number(system_now_ms()) / 1'000));
  all.push_back(one_gauge("troupe_backup_timestamp_seconds",
                          "When the last full backup ended, since the epoch; 0 if none is known",
                          number(last_backup_ms(options)) / 1'000));
  if (options.tls) {
    all.push_back(one_gauge("troupe_certificate_expiry_timestamp_seconds",
                            "When this node's TLS certificate expires, since the epoch",
                            static_cast<double>(options.tls->expires_at_s())));
  }
  const auto disk = persistence::free_space_at(options.data_directory);
  if (disk.all_bytes == persistence::free_space{}.all_bytes) return;
  all.push_back(
      one_gauge("troupe_disk_bytes", "Size of the data directory's disk", number(disk.all_bytes)));
  all.push_back(one_gauge("troupe_disk_free_bytes", "Free space on the data directory's disk",
                          number(disk.free_bytes)));
}

void add_clients(std::vector<MetricFamily>& all, const metrics_sources& from) {
  const auto tell = [&all](const char* name, const char* help, std::uint64_t value) {
    all.push_back(one_gauge(name, help, number(value)));
  };
  tell("troupe_http_connections", "Open HTTP connections", from.connections());
  tell("troupe_http_connections_max", "Limit of HTTP connections", from.connections_max);
  if (const auto& memory = from.options.client_memory) {
    tell("troupe_client_memory_bytes", "Memory used by client requests and unread responses",
         memory->used_bytes());
    tell("troupe_client_memory_bytes_max", "Limit of client memory", memory->bytes_max());
  }
}

/// Of each kind the fullest, so that the number of series does not grow with groups and nodes.
void add_queues(std::vector<MetricFamily>& all, const node_status& node,
                const metrics_sources& from) {
  std::map<std::string_view, actors::queue_fill> fullest;
  const auto compare = [&fullest](const std::vector<actors::queue_fill>& queues) {
    for (const auto& q : queues) {
      if (auto& kept = fullest[q.queue]; q.used >= kept.used) kept = q;
    }
  };
  compare(from.queues->read());
  compare(node.queues);
  for (const auto& g : node.groups) compare(g.queues);
  auto used = gauges("troupe_queue_used", "Length of the fullest queue of this type");
  auto limit = gauges("troupe_queue_limit", "Limit of a queue of this type");
  for (const auto& [name, q] : fullest) {
    add(used, {{"queue", q.queue}}, number(q.used));
    add(limit, {{"queue", q.queue}}, number(q.limit));
  }
  all.push_back(std::move(used));
  all.push_back(std::move(limit));
}

/// A route appears with its first answer, and then with every outcome: Prometheus sees no increase
/// in a counter that begins above zero.
void add_requests(std::vector<MetricFamily>& all, const request_counts& requests) {
  MetricFamily answered{"troupe_requests_total", "Completed requests", counter, {}};
  MetricFamily times{"troupe_request_seconds",
                     "Time from a complete request to its response",
                     prometheus::MetricType::Histogram,
                     {}};
  for (const auto* tally : requests.routes()) {
    ClientMetric took;
    took.histogram = histogram_of(tally->took.read());
    if (took.histogram.sample_count == 0) continue;
    took.label = {{"protocol", tally->protocol}, {"route", tally->route}};
    for (std::size_t i = 0; i < request_outcome_names.size(); ++i) {
      auto& m = answered.metric.emplace_back();
      m.label = took.label;
      m.label.push_back({"outcome", request_outcome_names[i]});
      m.counter.value = number(tally->outcomes[i]);
    }
    times.metric.push_back(std::move(took));
  }
  all.push_back(std::move(answered));
  all.push_back(std::move(times));
}

std::string text_of(const node_status& node, const metrics_sources& from, bool is_for_outsider) {
  auto listed = node;
  is_for_outsider ? drop_groups_of_kinds(listed) : drop_ordinary_groups(listed);
  auto all = families_of_groups(listed);
  all.push_back(problem_family(listed));
  all.push_back(exception_family(listed));
  add_kind_metrics(node, all);
  add_quota_metrics(node, !is_for_outsider, all);
  if (!node.write_stages.empty()) all.push_back(write_stages_of(node));
  all.push_back(made_way_of(node));
  add_machine(all, from.options);
  add_clients(all, from);
  add_queues(all, node, from);
  add_requests(all, *from.requests);
  for (const auto& e : *from.extensions) {
    if (e.add_metrics) e.add_metrics(node, all);
  }
  std::ostringstream out;
  prometheus::TextSerializer().Serialize(out, all);
  return out.str();
}

}  // namespace

void add_metrics_routes(router& routes, const view_ptr& view, const metrics_sources& from) {
  routes.add("POST", "/admin/v1/last-backup", [from](const exchange_ptr& call, const std::string&) {
    post_aside(call, [call, from] { call->respond(record_backup(from.options)); });
  });
  routes.add("GET", "/metrics", [view, from](const exchange_ptr& call, const std::string&) {
    view->status([call, from](const node_status& node) {
      post_aside(call, [call, from, node] {
        call->respond({200,
                       text_of(node, from, call->is_from_outsider()),
                       "text/plain; version=0.0.4; charset=utf-8",
                       {}});
      });
    });
  });
}

}  // namespace troupe::http
