// How a node ends what it has begun: the groups that it leads go to others, before it stops and for
// the sake of a member that does not take it for the node that it is; what was asked is answered.
#include <algorithm>
#include <atomic>
#include <future>
#include <thread>
#include <utility>

#include "actors/deadline.hpp"
#include "actors/gather.hpp"
#include "actors/logging.hpp"
#include "actors/own_thread.hpp"
#include "cluster/directory/app_table.hpp"
#include "node/node_internals.hpp"

namespace troupe {

using groups::clock;

namespace {

/// The healthiest follower to lead after us; none when we do not lead or are alone.
raft::node_id successor(const raft::core_status& s, const groups::peer_table& nodes) {
  if (s.soft.role != raft::role::leader) return {};
  const raft::progress_status* best = nullptr;
  for (const auto& p : s.progress) {
    // `recently_active` is cleared once per election timeout. A lost link ends replication.
    const bool responds = p.recently_active || p.state == raft::progress_state::replicate;
    // A quiesced leader may not have been told of a lost link yet.
    if (p.learner || p.id == s.self || !responds || !nodes.is_connected(p.id)) continue;
    if (best == nullptr ||
        std::pair(best->recently_active, best->match) < std::pair(p.recently_active, p.match)) {
      best = &p;
    }
  }
  return best == nullptr ? raft::node_id{} : best->id;
}

}  // namespace

bool node::internals::may_wait_in(const char* function) const {
  const auto& role = actors::this_thread_role();
  if (role.owner != &io || !role.is_io_thread || (threads > 1 && !role.runs_actors)) return true;
  actors::log_warning(
      "node::{}() does not wait on this I/O thread, which would stall the node. To wait, call it "
      "on a thread of your program",
      function);
  return false;
}

void node::internals::hand_over_leadership(std::chrono::milliseconds patience) {
  const auto end = deadline_after(clock::now(), patience);
  // Once for each group: when all nodes stop together, leadership must not go round for ever.
  const auto asked = std::make_shared<std::set<std::string>>();
  if (!may_wait_in("hand_over_leadership")) return ask_to_hand_over(asked, [](std::size_t) {});
  std::size_t led = 1;
  while (led > 0 && clock::now() < end) {
    auto still_led = std::make_shared<std::promise<std::size_t>>();
    auto answered = still_led->get_future();
    ask_to_hand_over(asked, [still_led](std::size_t n) { still_led->set_value(n); });
    if (answered.wait_until(end) != std::future_status::ready) return;
    led = answered.get();
    if (led > 0) std::this_thread::sleep_for(std::chrono::milliseconds{5});
  }
}

void node::internals::finish_requests(std::chrono::milliseconds patience) {
  const auto end = deadline_after(clock::now(), patience);
  inbound->refuse_requests();
  backend->waits()->drain();
  for (const auto& entry : groups->all()) {
    if (auto* const gate = entry->gate()) gate->drain();
  }
  for (const auto& app : apps->all()) app->drain();
  if (!may_wait_in("finish_requests")) return;
  const auto waits = [](const auto& entry) { return entry->waiting() > 0; };
  // Twice in a row: a request leaves its place just before its answer goes to the socket.
  for (int idle = 0; idle < 2 && clock::now() < end;) {
    const auto all = groups->all();
    idle = std::none_of(all.begin(), all.end(), waits) ? idle + 1 : 0;
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  }
}

/// Tells `done` how many groups this node leads and is about to hand over.
void node::internals::ask_to_hand_over(const std::shared_ptr<std::set<std::string>>& asked,
                                       std::function<void(std::size_t)> done) {
  const actors::gather<std::size_t> count(std::move(done));
  for (const auto& entry : groups->all()) {
    const auto member = entry->actor();
    if (!member) continue;
    auto ask = [self = shared_from_this(), count, asked](const group_status& s,
                                                         const std::string&) {
      const auto to = successor(s.core, *self->facts->nodes);
      if (to.is_none()) return;
      const bool is_first = count.update([&](std::size_t& led) {
        const bool is_new = asked->insert(s.name).second;
        if (is_new || !s.core.transferee.is_none()) ++led;  // otherwise it came back: keep it
        return is_new;
      });
      if (!is_first) return;
      self->backend->transfer(
          s.name, to_string(to), std::chrono::milliseconds{500}, [](const result&) {},
          groups::request_source::peer);
    };
    actors::send_urgent(
        *member,
        groups::status_request{
            std::make_shared<std::function<void(group_status, std::string)>>(std::move(ask))});
  }
}

/// `peer` has an old record of this node and refuses it. The newer one is in the log, which it gets
/// from whoever leads: one group that another node leads is enough.
void node::internals::let_another_lead_for(raft::node_id peer) {
  const auto is_done = std::make_shared<std::atomic<bool>>(false);
  for (const auto& entry : groups->all()) {
    const auto member = entry->actor();
    if (!member || !nodes_->may_add_nodes(entry->id())) continue;
    auto ask = [self = shared_from_this(), peer, is_done](const group_status& s,
                                                          const std::string&) {
      const auto to = successor(s.core, *self->facts->nodes);
      const bool helps = !to.is_none() && to != peer && s.core.peers.contains(peer);
      if (!helps || is_done->exchange(true)) return;
      actors::log_info("group {}: node {} rejects this node; transferring leadership to node {}",
                       s.name, to_string(peer), to_string(to));
      self->backend->transfer(
          s.name, to_string(to), std::chrono::milliseconds{500}, [](const result&) {},
          groups::request_source::peer);
    };
    actors::send(
        *member,
        groups::status_request{
            std::make_shared<std::function<void(group_status, std::string)>>(std::move(ask))});
  }
}

}  // namespace troupe
