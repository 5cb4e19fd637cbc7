#include "http/health/activity_extension.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/recent_events.hpp"
#include "actors/system_clock.hpp"
#include "groups/requests/ask_all.hpp"
#include "groups/requests/served_aside.hpp"
#include "http/actors/app_tallies.hpp"
#include "http/admin/group_description.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {
namespace {

/// Responds with the node's call counts and recent events as a JSON object. If the request is a
/// group's name, that also has the node's replica of the group.
constexpr const char* activity_part = "#activity";
constexpr std::chrono::seconds activity_timeout{1};

/// Leaves out administration, workers, and requests that wait for a change.
bool is_client_call(const route_tally& tally) {
  const auto has = [&tally](const char* part) {
    return tally.route.find(part) != std::string::npos;
  };
  if (std::string_view(tally.protocol) != "http") return !has("Listen") && !has("Watch");
  if (has(" /kv/")) return tally.route != "GET /kv/v1";
  return has("POST /actors/") || ((has("/ns/") || has("/cs/")) && !has("/listener"));
}

struct call_totals {
  void add(const route_tally& tally) {
    using enum request_outcome;
    for (const auto outcome : {overloaded, unavailable, failed}) {
      errors += tally.outcomes.at(static_cast<std::size_t>(outcome));
    }
    const auto took = tally.took.read();
    std::ranges::transform(calls, took.counts, calls.begin(), std::plus{});
  }

  void add(const durable::app_report& app) {
    for (const auto& [name, runs] : app.counters.handlers) errors += runs.failed;
    for (const auto& [name, runs] : app.counters.effects) errors += runs.failed;
    // The sum of all tenants includes the replicas that other nodes lead.
    for (const auto& busy : app.busy_tenants) add_backlog(busy.shard);
    if (app.local_tenants != 0) return;
    for (const auto& shard : app.shards) add_backlog(shard);
  }

  void add_backlog(const durable::shard_report& shard) {
    if (!shard.is_leading) return;
    const auto& status = shard.status;
    backlog += status.messages.count + status.outgoing.count + status.effects.count;
  }

  [[nodiscard]] nlohmann::ordered_json described() const {
    return {{"calls", calls}, {"errors", errors}, {"backlog", backlog}};
  }

  decltype(actors::latencies::counts) calls{};
  std::uint64_t errors = 0;
  std::uint64_t backlog = 0;
};

nlohmann::ordered_json describe_recent_events() {
  auto events = nlohmann::ordered_json::array();
  for (const auto& event : actors::recent_events()) {
    events.push_back({{"kind", name_of(event.kind)},
                      {"time_ms", event.time_ms},
                      {"value", event.value},
                      {"subjects", event.subjects},
                      {"count", event.count},
                      {"last_ms", event.last_ms}});
    if (event.longest_pause.count() > 0) events.back()["pause_ms"] = event.longest_pause.count();
  }
  return events;
}

nlohmann::ordered_json own_activity(const activity_sources& from,
                                    std::chrono::milliseconds uptime) {
  call_totals all;
  for (const auto* tally : from.requests->routes()) {
    if (is_client_call(*tally)) all.add(*tally);
  }
  auto apps = nlohmann::ordered_json::object();
  for (const auto& app : from.apps.all()) {
    const auto report = app->report();
    call_totals one;
    one.add(*from.apps.tallies->of(app));
    one.add(report);
    all.add(report);
    apps[app->definition().name] = one.described();
  }
  return {{"id", from.self.value()},
          {"uptime_ms", uptime.count()},
          {"total", all.described()},
          {"apps", std::move(apps)},
          {"events", describe_recent_events()}};
}

/// `node` has the status of one group, or of none if it has no replica.
nlohmann::ordered_json describe_own_replica(const node_status& node,
                                            const groups::node_history& history) {
  if (node.groups.empty()) return nullptr;
  const auto& group = node.groups.front();
  auto changes = nlohmann::ordered_json::array();
  for (const auto& change : history.successions_of(group.id)) {
    changes.push_back({{"term", change.term.value()},
                       {"from", change.from.value()},
                       {"to", change.to.value()},
                       {"time_ms", change.time_ms},
                       {"pause_ms", change.found_ms - change.lost_ms}});
  }
  auto replica = describe_group(node, group);
  replica["quiesced"] = group.core.quiesced;
  replica["leader_changes"] = std::move(changes);
  return replica;
}

/// Asking for a replica's status does not wake a quiesced group.
void reply_with_activity(nlohmann::ordered_json activity, const activity_sources& from,
                         const std::string& group, const completion& done) {
  from.view->status_of(group, [done, has_group = !group.empty(), history = from.history,
                               activity = std::move(activity)](const node_status& node) mutable {
    for (const auto& [stage, took] : node.write_stages) {
      if (std::string_view(stage) == "total") activity["writes"] = took.counts;
    }
    if (has_group) activity["replica"] = describe_own_replica(node, *history);
    done(troupe::response{raft::bytes(json_answer(activity).body), {}, {}});
  });
}

raft::bytes group_asked_for(const request& asked) {
  parameters query;
  if (!query.add_form(asked.query)) return {};
  return raft::bytes(std::string(query.find("group").value_or("")));
}

response describe_activity(const groups::node_replies& replies,
                           const std::vector<raft::node_id>& members) {
  std::vector<double> bounds_ms;
  bounds_ms.reserve(actors::latencies::bounds.size());
  for (const std::chrono::duration<double, std::milli> bound : actors::latencies::bounds) {
    bounds_ms.push_back(bound.count());
  }
  auto nodes = nlohmann::ordered_json::array();
  auto missing = nlohmann::ordered_json::array();
  for (const auto id : members) {
    nlohmann::ordered_json one;
    if (const auto reply = replies.find(id); reply != replies.end() && reply->second) {
      one = nlohmann::ordered_json::parse(reply->second->data.view(), nullptr, false);
    }
    if (one.is_object()) {
      nodes.push_back(std::move(one));
    } else {
      missing.push_back(id.value());
    }
  }
  return json_answer({{"time_ms", system_now_ms()},
                      {"bounds_ms", bounds_ms},
                      {"nodes", std::move(nodes)},
                      {"missing", std::move(missing)}});
}

}  // namespace

extension activity_extension(const std::shared_ptr<groups::neighbours>& peers,
                             caf::actor_system& system, const activity_sources& from) {
  const auto started = std::chrono::steady_clock::now();
  const auto serve = std::make_shared<groups::neighbours::handler>(groups::served_aside(
      system, [from, started](const raft::bytes& group, const completion& done) {
        const auto uptime = std::chrono::duration_cast<std::chrono::milliseconds>(
            std::chrono::steady_clock::now() - started);
        reply_with_activity(own_activity(from, uptime), from, std::string(group.view()), done);
      }));
  // The sources refer to the node, which must not own itself through `peers`.
  peers->serve(activity_part, [weak = std::weak_ptr(serve)](raft::bytes request, completion done) {
    if (const auto alive = weak.lock()) return (*alive)(std::move(request), std::move(done));
    done(raft::unexpected(error{error_code::shutting_down, "the node is stopping", {}}));
  });
  extension added;
  added.add_routes = [peers, serve, self = from.self](router& routes, const guard&) {
    /// GET /admin/v1/activity
    /// Returns every node's calls, backlog and recent events. The node asks the connected nodes,
    /// and waits up to a second. The response has its `time_ms`, the `nodes` that responded, and
    /// the ids of the `missing` ones.
    ///
    /// Each node has its `id`, `uptime_ms`, `events`, a `total`, and the same counts for each of
    /// the `apps`. Counts and events are kept in memory, and start again with the process.
    ///
    /// - `calls`: calls by latency, with one count up to each of the response's `bounds_ms`, and
    ///   one for slower calls.
    /// - `errors`: calls that got 429 or a 5xx status other than 501, and handlers and effect
    ///   attempts that threw.
    /// - `backlog`: the messages and effects that wait now in the shards that the node leads.
    ///
    /// An app's calls are its commands and queries over HTTP. The total adds key-value and Nacos
    /// requests. It omits watches, lists of keys or actors, administration and the native client. A
    /// node's `writes` has the form of `calls`. It counts the writes of all groups that the node
    /// has led, by the time from their arrival until they were applied.
    ///
    /// An event has a `kind`, `value`, `subjects`, `count`, and the times of its first and last
    /// occurrence, `time_ms` and `last_ms`. If an event repeats the latest `value` of its type
    /// within 5 s, the node only raises the count and adds the subject. There can be thousands of
    /// elections or of changes to a kind's groups, so they are counted in one event until 30 s pass
    /// without one. A node keeps the last 20 events of each type:
    ///
    /// - `start`: the node started. The value is its version.
    /// - `disconnect`, `reconnect`: its connection to the peer with this id closed, or opened
    ///   again.
    /// - `election`: it became the leader of the subjects. The value is the former leader's id, if
    ///   known, and `pause_ms` is the longest pause.
    /// - `created`, `removed`, `repaired`, `moved`: that happened to a kind's groups while the node
    ///   led the directory. The value is the kind.
    /// - `move`: its planner started or cancelled a move. The value is the log message.
    /// - `version`: as a leader, it activated this version of some apps or groups.
    /// - `level`: the feature level rose to this value.
    /// - `command`: it accepted a change under `/admin/v1`, or of an account. The value is the
    ///   method and the path, without parameters, and the subjects are users.
    ///
    /// There is no `command` event for sign-outs, membership checks, text for processors and its
    /// sessions, or the transfer of a backup. A kind's group gets no `command` for its creation or
    /// removal, no `move`, and no `election` for its first leader.
    ///
    /// #### One group's replicas
    ///
    /// With `group=NAME`, each node also has a `replica`, which is `null` if the node has none. The
    /// request does not wake a quiesced group. A replica has the
    /// [fields of a group](#a-nodes-replicas), and two more:
    ///
    /// - `quiesced`: the replica's timers are stopped, because the group is idle.
    /// - `leader_changes`: the last changes that this node has seen, newest first. Each has the new
    ///   `term`, the node ids `from` and `to`, the `pause_ms`, and the `time_ms` of its end.
    ///
    /// A change is a leader in a later term, so `from` equals `to` after a re-election. The first
    /// leader that a replica learns of after its start does not count as a change. A node keeps the
    /// last 20,000 changes of all groups together, in memory.
    ///
    /// The pause starts at the replica's last message from the former leader, or on that leader
    /// from any member. So it includes the election timeout, and up to one heartbeat interval from
    /// before the failure. A quiesced group sends no messages, so its pause starts when the node
    /// lost contact with the leader's node, or else when the replica wakes. It ends when the
    /// replica learns of the new leader. A node that was partitioned measures its own absence, so
    /// prefer the record of the node `to`, as the console does.
    routes.add(
        "GET", "/admin/v1/activity", [peers, serve, self](const exchange_ptr& call, const auto&) {
          groups::ask_all(*peers, self, groups::asked_nodes::connected, activity_part,
                          group_asked_for(call->request()), activity_timeout,
                          [call, members = nodes_to_ask(*peers, self, groups::asked_nodes::all)](
                              groups::node_replies replies) {
                            post_aside(call, [call, members, replies = std::move(replies)] {
                              call->respond(describe_activity(replies, members));
                            });
                          });
        });
  };
  return added;
}

}  // namespace troupe::http
