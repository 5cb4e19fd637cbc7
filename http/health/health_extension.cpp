#include "http/health/health_extension.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "cluster/health/cluster_picture.hpp"
#include "http/health/outage_route.hpp"
#include "http/health/overview_route.hpp"
#include "http/health/verdict_json.hpp"
#include "http/metrics/families.hpp"
#include "http/wire/json_answer.hpp"

namespace troupe::http {
namespace {

using surveyor_ptr = std::shared_ptr<groups::health_surveyor>;

/// Null unless the node has reported its settings.
nlohmann::ordered_json describe_protection(const health::node_report* node) {
  if (node == nullptr || !node->settings.contains("auth")) return nullptr;
  const auto setting = [node](const std::string& name) {
    const auto* value = health::lookup(node->settings, name);
    return value == nullptr ? std::string() : *value;
  };
  return {{"auth", setting("auth") == "true"},
          {"auth_clients", setting("auth-clients") == "true"},
          {"tls_mode", setting("tls-mode")}};
}

response describe_health(const health::survey& seen, const health::verdict& verdict) {
  auto out = describe_verdict<nlohmann::ordered_json>(verdict);
  for (auto& node : out["nodes"]) {
    const raft::node_id id{node["id"].get<std::uint64_t>()};
    const bool is_placed = seen.placement && seen.placement->nodes.contains(id);
    node["zone"] = is_placed ? seen.placement->nodes.at(id).zone : "";
    const auto report = std::ranges::find(seen.nodes, id, &health::node_report::id);
    node["protection"] = describe_protection(report == seen.nodes.end() ? nullptr : &*report);
  }
  return json_answer(out);
}

response judge_stop(const health::survey& seen, raft::node_id node,
                    const std::set<std::string>& ignored) {
  const auto verdict = health::check_stop(seen, node, ignored);
  if (verdict) return json_answer(describe_stop<nlohmann::ordered_json>(seen, node, *verdict));
  return answer_of({error_code::unknown_peer, "the cluster has no node " + to_string(node), {}});
}

void show_stop(const surveyor_ptr& surveyor, const exchange_ptr& call, const std::string& id) {
  const auto number = parse_number(id, 1, INT64_MAX);
  if (!number && id != "any") {
    return call->respond(
        invalid_argument("id: must be a node id, from 1 to 9223372036854775807, or any"));
  }
  parameters query;
  if (!query.add_form(call->request().query)) {
    return call->respond(invalid_argument("query: has a malformed percent-encoding"));
  }
  std::set<std::string> ignored;
  for (const auto& [name, value] : query.all()) {
    if (name == "ignore") ignored.insert(value);
  }
  const raft::node_id node{number.value_or(0)};
  surveyor->survey(true, [call, node, ignored](const health::survey& seen, const auto&) {
    call->respond(judge_stop(seen, node, ignored));
  });
}

/// The number of findings of each kind, for scrapes. Only scrapes start its surveys, so a cluster
/// that nobody watches stays idle.
class finding_counts : public std::enable_shared_from_this<finding_counts> {
 public:
  using counts = std::map<std::string_view, std::uint64_t>;

  explicit finding_counts(surveyor_ptr surveyor) : surveyor_(std::move(surveyor)) {}

  /// Blocks briefly. A survey that waits for an unresponsive node serves the next scrape.
  counts read() {
    const auto now = clock::now();
    std::unique_lock lock(guard_);
    const auto is_recent = [&] { return counted_at_ && now - *counted_at_ < age_max; };
    if (now >= next_survey_at_) {
      next_survey_at_ = now + refresh_interval;
      lock.unlock();
      surveyor_->survey(false, [self = shared_from_this(), now](const auto&, const auto& verdict) {
        self->count(verdict, now);
      });
      lock.lock();
      if (is_recent() && is_slow_) return counts_;
      counted_.wait_for(lock, is_recent() ? wait_max : first_wait_max,
                        [&] { return counted_at_ >= now; });
    }
    return is_recent() ? counts_ : counts{{health::kind_named("not_examined").name, 1}};
  }

 private:
  using clock = std::chrono::steady_clock;
  static constexpr std::chrono::seconds refresh_interval{5};
  static constexpr std::chrono::minutes refresh_interval_max{1};
  static constexpr std::chrono::minutes age_max{5};
  static constexpr std::chrono::milliseconds wait_max{200};
  static constexpr std::chrono::milliseconds first_wait_max{1'000};

  /// Every node may be scraped, so a large or slow cluster is surveyed less often.
  void count(const health::verdict& verdict, clock::time_point asked_at) {
    const std::lock_guard lock(guard_);
    counts_.clear();
    for (const auto& found : verdict.findings) ++counts_[found.kind.name];
    counted_at_ = clock::now();
    const auto took = *counted_at_ - asked_at;
    is_slow_ = took > wait_max;
    next_survey_at_ =
        asked_at + std::clamp<clock::duration>(took * 20, refresh_interval, refresh_interval_max);
    counted_.notify_all();
  }

  const surveyor_ptr surveyor_;
  std::mutex guard_;
  std::condition_variable counted_;
  counts counts_;
  std::optional<clock::time_point> counted_at_;
  bool is_slow_ = false;
  clock::time_point next_survey_at_ = clock::time_point::min();
};

}  // namespace

extension health_extension(const surveyor_ptr& surveyor) {
  extension added;
  added.add_routes = [surveyor](router& routes, const guard&) {
    /// GET /admin/v1/health
    /// Returns the cluster's `status`, its [`findings`](docs/reference/health.md) and its `nodes`.
    /// A node has its `id`, `state`, `address`, `version`, `commit`, `zone`, whether it has
    /// `reported`, and its `protection`. That has the settings `auth`, `auth_clients` and
    /// `tls_mode`, or is `null` if the node has not reported.
    ///
    /// A finding has its `kind`, `severity`, `topic`, whether it is a `notice`, the `evidence` and
    /// the `remedy`. `commands` lists each `command` of the remedy in order, and whether it is
    /// `destructive`. A finding about several nodes or groups has the first in `node` or `group`,
    /// and may list up to 256 `groups`. One that names an actor or a run of its `app` has it as
    /// `actor`, in the form `TYPE/KEY`.
    routes.add("GET", "/admin/v1/health", [surveyor](const exchange_ptr& call, const auto&) {
      surveyor->survey(false, [call](const health::survey& seen, const health::verdict& verdict) {
        call->respond(describe_health(seen, verdict));
      });
    });
    add_overview_route(routes, surveyor);
    add_outage_route(routes, surveyor);
    /// GET /admin/v1/nodes/{id}/can-stop
    /// Returns `can_stop`, `current`, `cluster_size`, and the `obstacles` to a
    /// [restart](docs/how-to/upgrade.md#rolling-restart). The id may be `any`, and `ignore=NAME`
    /// may repeat.
    routes.add("GET", "/admin/v1/nodes/{id}/can-stop",
               [surveyor](const exchange_ptr& call, const std::string& id) {
                 show_stop(surveyor, call, id);
               });
  };
  added.add_metrics = [recent = std::make_shared<finding_counts>(surveyor)](
                          const node_status&, std::vector<prometheus::MetricFamily>& all) {
    auto counts = recent->read();
    auto family = metrics::gauges("troupe_health_findings",
                                  "Findings of this type in the cluster, as this node sees it");
    for (const auto& kind : health::finding_kinds) {
      metrics::add(
          family,
          {{"kind", std::string(kind.name)}, {"severity", std::string(name_of(kind.level))}},
          metrics::number(counts[kind.name]));
    }
    all.push_back(std::move(family));
  };
  return added;
}

}  // namespace troupe::http
