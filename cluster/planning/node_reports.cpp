#include "cluster/planning/node_reports.hpp"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <mutex>
#include <unordered_map>
#include <utility>

#include "actors/aside.hpp"
#include "actors/callback.hpp"
#include "groups/directory/cluster_directory.hpp"
#include "groups/member/follower_lag.hpp"
#include "placement/format/report_format.hpp"

namespace troupe::groups {
namespace {

constexpr const char* report_part = "#report";
constexpr std::chrono::seconds report_timeout{2};
constexpr std::uint32_t reports_at_once_max = 8;
/// RocksDB only guesses at its write buffer, and counts data that is not compacted yet.
constexpr std::uint64_t size_error_bytes = 64U << 20U;

// ---- one node's report --------------------------------------------------------------------------

struct report_sources {
  std::shared_ptr<const node_facts> facts;
  std::shared_ptr<const local_groups> groups;
  std::shared_ptr<const cluster_directory> cluster;
  std::weak_ptr<const persistence::state_store> states;  ///< the node closes it before it ends
  std::string data_directory;
  std::atomic<std::uint32_t> in_progress{0};
};

/// Gathers the replicas' statuses, and sends the report when the last reference is dropped, so that
/// a replica that is restarting delays nothing.
class report_builder {
 public:
  report_builder(std::shared_ptr<report_sources> sources, completion done)
      : sources_(std::move(sources)), done_(std::move(done)) {}
  report_builder(const report_builder&) = delete;
  report_builder& operator=(const report_builder&) = delete;
  ~report_builder() {
    --sources_->in_progress;
    std::ranges::sort(report_.node.unfit_to_lead);
    actors::call_back(done_, result{response{raft::bytes(encode_report(report_)), {}, {}}});
  }

  /// Blocks. Call it before add().
  void describe_node() {
    auto& node = report_.node;
    std::error_code failed;
    const auto space = std::filesystem::space(sources_->data_directory, failed);
    // As `df` counts: without the blocks that are reserved for root.
    node.disk_bytes = failed ? 0 : space.capacity - space.free + space.available;
    node.free_bytes = failed ? 0 : space.available;
    const auto& facts = *sources_->facts;
    node.election_priority = facts.election_priority;
    sources_->cluster->read([&](const placement::directory& state) {
      for (const auto& [id, record] : state.nodes) node.unreachable.push_back(id);
    });
    std::erase_if(node.unreachable, [&](raft::node_id id) {
      return id == facts.self || facts.nodes->is_connected(id);
    });
  }

  void add(const group_entry& entry, const group_status& status, std::uint64_t bytes) {
    const std::lock_guard lock(guard_);
    const auto is_fault = [](const auto& p) { return p.kind != problem_kind::replies_differ; };
    if (!status.available || entry.is_stand_in() || !held_up(entry).empty() ||
        std::ranges::any_of(status.problems, is_fault)) {
      report_.node.unfit_to_lead.push_back(entry.id());
    }
    const auto& core = status.core;
    if (core.soft.role != raft::role::leader) return;
    report_.groups.push_back(
        {entry.id(), core.hard.term, {{}, bytes, core.peers, caught_up(core)}});
  }

 private:
  /// An idle group exchanges no heartbeats, so the links tell which followers respond.
  [[nodiscard]] placement::node_list caught_up(const raft::core_status& leader) const {
    placement::node_list nodes{leader.self};
    for (const auto& follower : leader.progress) {
      const bool is_current = follower.state != raft::progress_state::snapshot &&
                              !follower.match.is_none() &&
                              follower.match + follower_lag::entries_min >= leader.commit;
      if (is_current && !placement::has(report_.node.unreachable, follower.id)) {
        nodes = placement::with(std::move(nodes), follower.id);
      }
    }
    return nodes;
  }

  std::shared_ptr<report_sources> sources_;
  completion done_;
  std::mutex guard_;
  placement::report_message report_;
};

/// Blocks.
void prepare_report(const report_sources& sources, const std::shared_ptr<report_builder>& builder) {
  builder->describe_node();
  const auto states = sources.states.lock();
  for (const auto& entry : sources.groups->all()) {
    const auto member = entry->actor();
    if (!member || !states) {
      group_status restarting;
      restarting.available = false;
      builder->add(*entry, restarting, 0);
      continue;
    }
    auto add = [builder, entry, bytes = states->estimated_bytes(entry->id())](
                   const group_status& status, const std::string& /*not_ready*/) {
      builder->add(*entry, status, bytes);
    };
    actors::send_urgent(
        *member, status_request{std::make_shared<std::function<void(group_status, std::string)>>(
                     std::move(add))});
  }
}

// ---- all nodes' reports -------------------------------------------------------------------------

class report_tally {
 public:
  report_tally(std::size_t awaited, std::function<void(placement::cluster_reports)> done)
      : done_(std::move(done)), awaited_(awaited) {
    all_.size_error_bytes = size_error_bytes;
  }

  void add(raft::node_id from, const result& replied) {
    std::unique_lock lock(guard_);
    if (replied) merge(from, replied->data.view());
    if (--awaited_ > 0) return;
    lock.unlock();
    done_(std::move(all_));
  }

 private:
  void merge(raft::node_id from, std::string_view bytes) {
    auto message = placement::decode_report(bytes);
    if (!message) return;
    all_.nodes[from] = std::move(message->node);
    for (auto& group : message->groups) {
      auto& newest = terms_[group.id];
      if (group.term < newest) continue;
      newest = group.term;
      group.report.leader = from;
      all_.groups[group.id] = std::move(group.report);
    }
  }

  std::function<void(placement::cluster_reports)> done_;
  std::size_t awaited_;
  std::mutex guard_;
  placement::cluster_reports all_;
  std::unordered_map<raft::group_id, raft::term> terms_;
};

}  // namespace

void serve_reports(neighbours& others, const node_parts& node, caf::actor_system& system,
                   std::string data_directory) {
  const auto sources = std::make_shared<report_sources>();
  sources->facts = node.facts;
  sources->groups = node.groups;
  sources->cluster = node.cluster;
  sources->states = node.states;
  sources->data_directory = std::move(data_directory);
  others.serve(report_part, [sources, &system](const raft::bytes&, completion done) {
    if (++sources->in_progress > reports_at_once_max) {
      --sources->in_progress;
      return done(
          raft::unexpected(error{error_code::overloaded, "too many reports are in progress", {}}));
    }
    const auto builder = std::make_shared<report_builder>(sources, std::move(done));
    actors::do_aside(system, [sources, builder] { prepare_report(*sources, builder); });
  });
}

void collect_reports(const node_parts& node, const neighbours& others,
                     std::function<void(placement::cluster_reports)> done) {
  auto asked = others.others();
  // A node that is down would delay every round by the whole timeout.
  std::erase_if(asked, [](const auto& other) { return !other.is_connected; });
  const auto tally = std::make_shared<report_tally>(asked.size() + 1, std::move(done));
  const auto add_from = [&tally](raft::node_id from) {
    return [tally, from](const result& replied) { tally->add(from, replied); };
  };
  for (const auto& other : asked) {
    others.ask(other.node, report_part, {}, report_timeout, add_from(other.node));
  }
  others.answer(report_part, {}, add_from(node.facts->self));
}

}  // namespace troupe::groups
