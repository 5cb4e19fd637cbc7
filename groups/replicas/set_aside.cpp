#include "groups/replicas/set_aside.hpp"

#include <algorithm>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "groups/replicas/control.hpp"
#include "groups/tables/local_groups.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {
namespace {

using codec::control_kind;
using codec::halt_outcome;

/// Two rounds must fit into control_timeout.
constexpr std::chrono::milliseconds halt_timeout{2'000};

using peer_results = std::map<raft::node_id, result>;

/// Calls `then` once, from any thread.
void send_to_each(const actors::peer_links& links, const std::vector<raft::node_id>& nodes,
                  const codec::group_control& sent, std::function<void(const peer_results&)> then) {
  if (nodes.empty()) return then({});
  struct collected {
    std::mutex guard;
    peer_results results;
    std::function<void(const peer_results&)> then;
  };
  const auto all = std::make_shared<collected>();
  all->then = std::move(then);
  for (const auto node : nodes) {
    ask_control(links, node, sent, clock::now(), halt_timeout,
                [all, node, count = nodes.size()](result answer) {
                  std::unique_lock lock(all->guard);
                  all->results.emplace(node, std::move(answer));
                  if (all->results.size() < count) return;
                  lock.unlock();
                  all->then(all->results);
                });
  }
}

void carry_out_decision(const halt_round& round, const std::shared_ptr<group_entry>& entry,
                        const actors::peer_links& links, completion done) {
  const auto decided = decide_set_aside(round);
  if (!decided) {
    auto why = decided.error();
    why.message = "group '" + entry->name() + "': " + why.message;
    return done(raft::unexpected(std::move(why)));
  }
  if (decided->kind == round.wanted.kind) {
    return send_control(*entry,
                        {*decided, clock::now() + control_timeout,
                         std::make_shared<actors::promise>(std::move(done), entry->not_taken())});
  }
  follow_decision(*entry->monitor(), *decided);
  std::vector<raft::node_id> peers;
  for (const auto& [node, reply] : round.replies) {
    if (reply && node != round.leader) peers.push_back(node);
  }
  send_to_each(links, peers, {entry->id(), *decided},
               [done = std::move(done)](const peer_results& results) {
                 const auto failed =
                     std::ranges::find_if(results, [](const auto& one) { return !one.second; });
                 done(failed == results.end() ? result(response{}) : failed->second);
               });
}

}  // namespace

raft::expected<codec::control, error> decide_set_aside(const halt_round& round) {
  const auto reject = [](std::string why) {
    return raft::unexpected(error{error_code::refused, std::move(why), {}});
  };
  const auto node_with = [&round](halt_outcome outcome) {
    const auto found = std::ranges::find_if(round.replies, [outcome](const auto& one) {
      return one.second && one.second->outcome == outcome;
    });
    return found == round.replies.end() ? raft::node_id{} : found->first;
  };
  auto decided = round.wanted;
  const bool is_skip = decided.kind == control_kind::skip;
  const auto entry = "entry " + std::to_string(decided.number);
  if (node_with(halt_outcome::halted).is_none() && round.is_repeated) {
    decided.kind = control_kind::rebuild;  // of no replica
    return decided;
  }
  if (node_with(halt_outcome::halted).is_none()) {
    return reject(
        (is_skip ? "no replica is suspended or out of memory at "
                 : "no replica is stuck or suspended in a handler of ") +
        (decided.number == 0 ? "a query" : entry + " of term " + to_string(decided.term)) +
        ". See troupectl doctor");
  }
  if (!node_with(halt_outcome::applied).is_none()) {
    decided.kind = control_kind::rebuild;
    return decided;
  }
  if (const auto node = node_with(halt_outcome::applied_but_faulty); !node.is_none()) {
    return reject(
        "node " + to_string(node) + " has applied " + entry +
        ", but its replica has another problem. Resolve that first; see troupectl doctor");
  }
  for (const auto& [node, reply] : round.replies) {
    if (reply && reply->outcome == halt_outcome::halted) {
      const bool is_new = std::ranges::count(decided.handlers, reply->handler) == 0;
      const bool counts = is_skip || !reply->handler.actor.empty();
      if (is_new && counts) decided.handlers.push_back(reply->handler);
      continue;
    }
    // Only a leader acknowledges writes, and a term has one leader.
    const bool may_have_led = node == round.leader || round.term != decided.term;
    if (decided.number == 0 || !(may_have_led || round.is_held) || decided.is_forced) continue;
    return reject(
        "node " + to_string(node) + (reply ? " has not stopped at " + entry : " does not respond") +
        (may_have_led ? ", and may have acknowledged writes that depend on the entry"
                      : ", and may have applied the entry") +
        ". Repeat the command when it runs and has caught up. If it is permanently lost, or is "
        "stopped at an earlier entry, add --force");
  }
  if (decided.handlers.empty()) {
    return reject(entry + " did not crash in an actor's handler. See troupectl doctor");
  }
  if (decided.number == 0) decided.kind = control_kind::reject_queries;
  return decided;
}

void run_set_aside(halt_round round, std::shared_ptr<group_entry> entry,
                   std::shared_ptr<actors::peer_links> links, completion done) {
  std::vector<raft::node_id> peers;
  for (const auto& [node, reply] : round.replies) {
    if (!reply) peers.push_back(node);
  }
  const codec::group_control halt{entry->id(),
                                  {control_kind::halt, round.wanted.number, round.wanted.term}};
  const auto& via = *links;
  send_to_each(via, peers, halt,
               [round = std::move(round), entry = std::move(entry), links = std::move(links),
                done = std::move(done)](const peer_results& results) mutable {
                 for (const auto& [node, answer] : results) {
                   if (!answer) continue;
                   if (const auto reply = codec::decode_halt_reply(answer->data.view())) {
                     round.replies[node] = *reply;
                   }
                 }
                 carry_out_decision(round, entry, *links, std::move(done));
               });
}

codec::halt_reply halt_replica(actors::apply_monitor& monitor, const codec::control& at) {
  const actors::entry_id entry{raft::log_index{at.number}, at.term};
  if (entry.index.is_none()) {
    const bool is_stuck = monitor.facts().stuck_in == actors::activity::query;
    const auto query = is_stuck ? monitor.abandon({}) : std::nullopt;
    return query ? codec::halt_reply{halt_outcome::halted, *query} : codec::halt_reply{};
  }
  // Another replica may be in a healthy handler of the same entry.
  if (const auto stuck = monitor.facts().stuck_handler; stuck && stuck->at == entry) {
    monitor.abandon(entry);
  }
  monitor.halt_held(entry);
  const auto facts = monitor.facts();
  if (facts.halted == actors::replica_fault{codec::replica_state::suspended, entry}) {
    return {halt_outcome::halted, facts.halted_in};
  }
  if (facts.applied < entry.index) return {};
  // A fault at a later entry leaves the state sound, and gets its own decision.
  const auto state = facts.fault().state;
  const bool is_sound = state == codec::replica_state::healthy ||
                        state == codec::replica_state::stuck ||
                        state == codec::replica_state::suspended;
  return {is_sound ? halt_outcome::applied : halt_outcome::applied_but_faulty};
}

void follow_decision(actors::apply_monitor& monitor, const codec::control& decided) {
  if (decided.kind == control_kind::reject_queries) {
    for (const auto& query : decided.handlers) monitor.reject_queries(query);
    return;
  }
  const auto facts = monitor.facts();
  const actors::entry_id entry{raft::log_index{decided.number}, decided.term};
  if (facts.halted != actors::replica_fault{codec::replica_state::suspended, entry}) return;
  monitor.set_difference({codec::replica_state::diverged, entry}, facts);
}

}  // namespace troupe::groups
