#include "groups/replicas/replica_watch.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "groups/replicas/watched_replica.hpp"

namespace troupe::groups {
namespace {

constexpr const char* reports_part = "#replicas";
constexpr std::chrono::milliseconds reports_timeout{2'000};
constexpr std::chrono::seconds stuck_after_min{2};
constexpr std::size_t groups_per_turn = 256;
constexpr std::chrono::seconds forget_interval{10};

struct watch_state {
  static inline const char* name = "replica_watch";
  watch_state() = default;
  watch_state(const watch_state&) = delete;
  watch_state& operator=(const watch_state&) = delete;
  ~watch_state() {  // NOLINT(bugprone-exception-escape): only an allocation can fail
    if (!node) return;
    // A node that stops must not wait for a processor that waits for this watch.
    for (const auto& entry : node->groups->all()) {
      entry->monitor()->expire_deferred(clock::time_point::max());
    }
  }

  std::optional<node_parts> node;
  std::shared_ptr<report_table> reports;
  std::map<raft::group_id, watched_replica> replicas;
  std::set<raft::group_id> due;   ///< in this interval
  std::set<raft::group_id> next;  ///< in the next one
  /// Groups without a replica here that peers have reported, in this and the last forget_interval.
  std::set<raft::group_id> absent;
  std::set<raft::group_id> long_absent;
  clock::time_point forget_at{};
};

using watch_pointer = actors::woken_actor::stateful_pointer<watch_state>;

void request_reports(const std::shared_ptr<actors::peer_links>& links,
                     const std::shared_ptr<report_table>& reports, raft::node_id self,
                     raft::node_id peer) {
  const auto cursor = reports->begin_request(peer);
  if (!cursor) return;
  auto receive = [weak = std::weak_ptr(links), reports, self, peer](const result& answer) {
    if (!answer) return reports->request_failed(peer);
    auto batch = codec::decode_report_batch(answer->data.view());
    if (!batch) return reports->request_failed(peer);
    // The rest is needed now: by the next interval the first groups have changed again.
    const bool has_more = batch->reports.size() == codec::reports_per_batch_max;
    reports->received(peer, *std::move(batch));
    if (const auto again = weak.lock(); again && has_more) {
      request_reports(again, reports, self, peer);
    }
  };
  ask_part(*links, peer, reports_part, raft::bytes(codec::encode_report_request({*cursor, self})),
           clock::now(), reports_timeout, std::move(receive));
}

void watch_group(watch_state& state, raft::group_id group, clock::time_point now) {
  const auto& facts = *state.node->facts;
  const auto entry = state.node->groups->find(group);
  if (!entry) {
    state.absent.insert(group);
    return;
  }
  if (entry->lacks_data()) {
    // Every release rebuilds a diverged replica at once, from whichever healthy one comes first.
    state.reports->publish({.group = group, .state = codec::replica_state::diverged}, {});
    state.next.insert(group);
    return;
  }
  const auto stuck_after =
      std::max<clock::duration>(stuck_after_min, 2 * facts.election_timeout_ticks * facts.tick);
  if (const auto known = state.replicas.find(group);
      known != state.replicas.end() && &known->second.entry() != entry.get()) {
    state.replicas.erase(known);  // the group has left this node and come back
  }
  auto& replica = state.replicas.try_emplace(group, entry, facts.self, stuck_after).first->second;
  const auto outcome = replica.look(*state.reports, state.node->placement.get(), now);
  if (outcome.looks_again) state.next.insert(group);
  if (!outcome.wakes_member) return;
  if (const auto member = entry->actor()) actors::send(*member, actors::flush{});
}

void forget_deleted_replicas(watch_state& state, clock::time_point now) {
  if (now < state.forget_at) return;
  state.forget_at = now + forget_interval;
  std::erase_if(state.replicas, [&state](const auto& watched) {
    if (state.node->groups->find(watched.first)) return false;
    state.reports->forget(watched.first);
    return true;
  });
  // A report may arrive after the replica was deleted, or before it starts.
  const auto& node = *state.node;
  for (const auto group : std::exchange(state.long_absent, std::exchange(state.absent, {}))) {
    const bool is_gone = node.placement && !node.placement->may_exist(group);
    if (is_gone && !node.groups->find(group)) state.reports->forget(group);
  }
}

void watch_turn(watch_pointer self) {
  auto& state = self->state;
  const auto now = self->clock().now();
  if (state.due.empty()) {
    state.due = std::exchange(state.next, {});
    state.due.merge(state.reports->take_changed());
    for (const auto group : state.node->monitors->take_changed()) state.due.insert(group);
  }
  for (std::size_t i = 0; i < groups_per_turn && !state.due.empty(); ++i) {
    watch_group(state, state.due.extract(state.due.begin()).value(), now);
  }
  if (!state.due.empty()) return actors::send(actors::woken_actor(self), actors::woken{});
  forget_deleted_replicas(state, now);
  const auto& node = *state.node;
  for (const auto& [peer, address] : node.facts->nodes->addresses()) {
    if (peer != node.facts->self) {
      request_reports(node.links, state.reports, node.facts->self, peer);
    }
  }
  self->delayed_send(actors::woken_actor(self), watch_interval, actors::woken{});
}

actors::woken_actor::behavior_type make_watch(watch_pointer self, node_parts node,
                                              std::shared_ptr<report_table> reports) {
  // A predecessor may have ended in the middle of an interval.
  for (const auto& entry : node.groups->all()) self->state.next.insert(entry->id());
  self->state.node = std::move(node);
  self->state.reports = std::move(reports);
  actors::send(actors::woken_actor(self), actors::woken{});
  return {[self](actors::woken) { watch_turn(self); }};
}

void reject_request(const completion& done, const codec::decode_error& why) {
  done(raft::unexpected(error{error_code::invalid_argument, why.what, {}}));
}

}  // namespace

std::shared_ptr<report_table> serve_replica_watch(neighbours& others, std::uint64_t run) {
  auto reports = std::make_shared<report_table>(run);
  others.serve(reports_part, [reports](const raft::bytes& question, const completion& done) {
    const auto asked = codec::decode_report_request(question.view());
    if (!asked) return reject_request(done, asked.error());
    done(response{raft::bytes(codec::encode_report_batch(reports->changes_for(*asked))), {}, {}});
  });
  return reports;
}

actors::woken_actor spawn_replica_watch(caf::actor_system& system, node_parts node,
                                        std::shared_ptr<report_table> reports) {
  return system.spawn(make_watch, std::move(node), std::move(reports));
}

}  // namespace troupe::groups
