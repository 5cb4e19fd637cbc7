#include "cluster/planning/standby.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/directory/cluster_directory.hpp"
#include "cluster/planning/node_reports.hpp"
#include "groups/member/leader_preference.hpp"

namespace troupe::groups {
namespace {

class standby {
 public:
  standby(const actors::loop_actor& loop, cluster_parts node,
          std::shared_ptr<const neighbours> others)
      : node_(std::move(node)), others_(std::move(others)), inbox_(loop) {}

  clock::time_point step(clock::time_point now) {
    const auto timeout = node_.facts->election_timeout();
    if (auto reports = inbox_.take()) reports_ = *std::move(reports);
    if (reports_) {
      hand_over_some(now + timeout);
      if (!elected_.empty()) return now + (timeout / 10);
      reports_.reset();
    }
    if (node_.cluster->mode() != placement::placement_mode::disabled) {
      return actors::loop_actor::idle;
    }
    if (now >= look_at_) {
      look_at_ = now + (timeouts_per_look * timeout);
      look();
    }
    return look_at_;
  }

 private:
  static constexpr int timeouts_per_look = 5;
  static constexpr std::size_t transfers_at_once = 50;

  void look() {
    elected_ = node_.groups->all();
    std::erase_if(elected_, [](const auto& entry) { return !entry->leads_by_election(); });
    if (elected_.empty()) return;
    collect_reports(node_, *others_, [inbox = inbox_](placement::cluster_reports reports) {
      inbox.post([&](auto& mail) { mail = std::move(reports); });
    });
  }

  void hand_over_some(clock::time_point deadline) {
    for (std::size_t sent = 0; sent < transfers_at_once && !elected_.empty(); elected_.pop_back()) {
      const auto& entry = *elected_.back();
      const auto to = better_leader_of(entry.id(), *reports_);
      const auto replica = entry.actor();
      if (to.is_none() || !replica) continue;
      // The next look shows what has happened.
      auto ignored = std::make_shared<actors::promise>([](const result&) {}, entry.not_taken());
      actors::send(*replica,
                   transfer_request{to_string(to), to, deadline, false, std::move(ignored)});
      ++sent;
    }
  }

  cluster_parts node_;
  std::shared_ptr<const neighbours> others_;
  actors::inbox<std::optional<placement::cluster_reports>> inbox_;
  clock::time_point look_at_;
  std::vector<group_entry_ptr> elected_;  ///< those that are left of the last look
  std::optional<placement::cluster_reports> reports_;
};

}  // namespace

raft::node_id better_leader_of(raft::group_id group, const placement::cluster_reports& reports) {
  const auto* led = placement::lookup(reports.groups, group);
  if (led == nullptr) return {};
  auto highest = reports.nodes.at(led->leader).election_priority;
  raft::configuration best;
  for (const auto id : led->peers.voters) {
    const auto* node = placement::lookup(reports.nodes, id);
    if (node == nullptr || !placement::has(led->caught_up, id) ||
        std::ranges::binary_search(node->unfit_to_lead, group)) {
      continue;
    }
    if (node->election_priority > highest) {
      highest = node->election_priority;
      best.voters = {id};
    } else if (node->election_priority == highest && !best.voters.empty()) {
      best.voters.push_back(id);
    }
  }
  for (const auto id : best.voters) {
    if (leading_rank(group, best, id) == 0) return id;
  }
  return {};
}

void start_standby(actors::loop_actor& loop, caf::actor_system& system, const cluster_parts& node,
                   std::shared_ptr<const neighbours> others) {
  if (node.facts->election_priority == priority_of_leaders) return;
  const auto work = std::make_shared<standby>(loop, node, std::move(others));
  loop.start(system, [work](clock::time_point now) { return work->step(now); });
}

}  // namespace troupe::groups
