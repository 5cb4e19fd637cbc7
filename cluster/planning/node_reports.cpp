#include "cluster/planning/node_reports.hpp"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>

#include "actors/aside.hpp"
#include "actors/gather.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/format/report_format.hpp"
#include "groups/group_problem.hpp"
#include "groups/member/follower_lag.hpp"
#include "groups/member/leader_preference.hpp"

namespace troupe::groups {
namespace {

constexpr const char* report_part = "#report";
constexpr std::chrono::seconds report_timeout{2};
constexpr std::uint32_t reports_at_once_max = 32;  ///< every node may be surveying
/// RocksDB only guesses at its write buffer, and counts data that is not compacted yet.
constexpr std::uint64_t size_error_bytes = 64U << 20U;
constexpr std::uint64_t small_group_bytes = 1U << 20U;
/// Long enough for the elections that a start brings about to be over.
constexpr std::chrono::milliseconds share_after{10'000};
/// A node that cannot catch up in some group must not undo an operator's transfers forever.
constexpr std::chrono::minutes share_within{10};

// The letters of a request. On the wire: do not change.
constexpr char asks_for_wishes = 'w';
constexpr char asks_for_no_groups = 'b';
constexpr char has_its_share = 's';

raft::bytes report_request(const std::optional<leader_question>& question, raft::node_id to) {
  if (!question) return {};
  std::string letters{asks_for_wishes};
  if (question->is_brief) letters += asks_for_no_groups;
  if (placement::has(question->served, to)) letters += has_its_share;
  return raft::bytes(std::move(letters));
}

// ---- one node's report --------------------------------------------------------------------------

struct report_sources {
  std::shared_ptr<const node_facts> facts;
  std::shared_ptr<const local_groups> groups;
  std::shared_ptr<const cluster_directory> cluster;
  std::weak_ptr<const persistence::state_store> states;  ///< the node closes it before it ends
  std::string data_directory;
  std::atomic<std::uint32_t> in_progress{0};
  clock::time_point share_at = clock::now() + share_after;
  std::atomic<bool> has_share{false};
};

void add_wishes(placement::node_report& node, const report_sources& sources) {
  const auto wait = std::chrono::ceil<std::chrono::milliseconds>(sources.share_at - clock::now());
  if (!sources.has_share && -wait < share_within) {
    node.share_in_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(wait.count(), 0));
  }
  if (sources.facts->election_priority == priority_of_leaders) return;
  for (const auto& entry : sources.groups->all()) {
    if (entry->leads_by_election()) node.elected.push_back(entry->id());
  }
  std::ranges::sort(node.elected);
}

/// Blocks.
placement::node_report report_of_node(const report_sources& sources) {
  placement::node_report node;
  std::error_code failed;
  const auto space = std::filesystem::space(sources.data_directory, failed);
  // As `df` counts: without the blocks that are reserved for root.
  node.disk_bytes = failed ? 0 : space.capacity - space.free + space.available;
  node.free_bytes = failed ? 0 : space.available;
  const auto& facts = *sources.facts;
  node.election_priority = facts.election_priority;
  sources.cluster->read([&](const placement::directory& state) {
    for (const auto& [id, record] : state.nodes) node.unreachable.push_back(id);
    // Its leader may still count a replica as caught up that the program no longer runs.
    for (const auto& [id, group] : state.groups) {
      const bool is_missing = group.desired.is_voter(facts.self) && !sources.groups->find(id);
      if (is_missing) node.unfit_to_lead.push_back(id);
    }
  });
  std::erase_if(node.unreachable, [&](raft::node_id id) {
    return id == facts.self || facts.nodes->is_connected(id);
  });
  return node;
}

/// An idle group exchanges no heartbeats, so the links tell which followers respond.
placement::node_list caught_up_members(const raft::core_status& leader,
                                       const placement::node_list& unreachable) {
  placement::node_list nodes{leader.self};
  for (const auto& follower : leader.progress) {
    const bool is_current = follower.state != raft::progress_state::snapshot &&
                            !follower.match.is_none() &&
                            follower.match + follower_lag::entries_min >= leader.commit;
    if (is_current && !placement::has(unreachable, follower.id)) {
      nodes = placement::with(std::move(nodes), follower.id);
    }
  }
  return nodes;
}

void add_replica(placement::report_message& report, const group_entry& entry,
                 const group_status& status, std::optional<std::uint64_t> bytes) {
  const auto is_fault = [](const auto& p) { return impairs_replica(p.kind); };
  if (!status.available || entry.is_stand_in() || !held_up(entry).empty() ||
      std::ranges::any_of(status.problems, is_fault)) {
    report.node.unfit_to_lead.push_back(entry.id());
  }
  const auto& core = status.core;
  // Without a size, it became the leader only while this report was being made.
  if (core.soft.role != raft::role::leader || !bytes) return;
  report.groups.push_back(
      {entry.id(),
       core.hard.term,
       {{}, *bytes, core.peers, caught_up_members(core, report.node.unreachable)}});
}

/// Blocks.
void prepare_report(const report_sources& sources, bool has_wishes,
                    const actors::gather<placement::report_message>& all) {
  auto node = report_of_node(sources);
  if (has_wishes) add_wishes(node, sources);
  all.update([&](auto& report) { report.node = std::move(node); });
  const auto states = sources.states.lock();
  for (const auto& entry : sources.groups->all()) {
    const auto member = entry->actor();
    if (!member || !states) {
      all.update([&](auto& report) { report.node.unfit_to_lead.push_back(entry->id()); });
      continue;
    }
    const auto bytes =
        entry->leads() ? std::optional(states->estimated_bytes(entry->id())) : std::nullopt;
    auto add = [all, entry, bytes](const group_status& status, const std::string& /*not_ready*/) {
      all.update([&](auto& report) { add_replica(report, *entry, status, bytes); });
    };
    actors::send_urgent(
        *member, status_request{std::make_shared<std::function<void(group_status, std::string)>>(
                     std::move(add))});
  }
}

// ---- all nodes' reports -------------------------------------------------------------------------

using report_messages = std::map<raft::node_id, placement::report_message>;

/// Of two nodes that claim to lead a group, the one in the later term counts.
placement::cluster_reports merge_reports(report_messages messages) {
  placement::cluster_reports all;
  all.size_error_bytes = size_error_bytes;
  std::unordered_map<raft::group_id, raft::term> terms;
  for (auto& [from, message] : messages) {
    all.nodes[from] = std::move(message.node);
    for (auto& group : message.groups) {
      auto& newest = terms[group.id];
      if (group.term < newest) continue;
      newest = group.term;
      group.report.leader = from;
      all.groups[group.id] = std::move(group.report);
    }
  }
  return all;
}

}  // namespace

void serve_reports(neighbours& others, const cluster_parts& node, caf::actor_system& system,
                   std::string data_directory) {
  const auto sources = std::make_shared<report_sources>();
  sources->facts = node.facts;
  sources->groups = node.groups;
  sources->cluster = node.cluster;
  sources->states = node.states;
  sources->data_directory = std::move(data_directory);
  others.serve(report_part, [sources, &system](const raft::bytes& request, completion done) {
    const auto letters = request.view();
    // The planner may mean this node's previous process.
    if (letters.contains(has_its_share) && clock::now() >= sources->share_at) {
      sources->has_share = true;
    }
    if (letters.contains(asks_for_no_groups)) {
      placement::report_message brief;
      brief.node.election_priority = sources->facts->election_priority;
      add_wishes(brief.node, *sources);
      return done(response{raft::bytes(encode_report(brief)), {}, {}});
    }
    if (++sources->in_progress > reports_at_once_max) {
      --sources->in_progress;
      return done(
          raft::unexpected(error{error_code::overloaded, "too many reports are in progress", {}}));
    }
    const actors::gather<placement::report_message> all(
        [sources, done = std::move(done)](placement::report_message report) {
          --sources->in_progress;
          std::ranges::sort(report.node.unfit_to_lead);
          done(response{raft::bytes(encode_report(report)), {}, {}});
        });
    actors::do_aside(system, [sources, all, has_wishes = letters.contains(asks_for_wishes)] {
      prepare_report(*sources, has_wishes, all);
    });
  });
}

void collect_reports(const node_parts& node, const neighbours& others,
                     std::function<void(placement::cluster_reports)> done,
                     const std::optional<leader_question>& question) {
  auto asked = others.others();
  // A node that is down would delay every round by the whole timeout.
  std::erase_if(asked, [](const auto& other) { return !other.is_connected; });
  const actors::gather<report_messages> all([done = std::move(done)](report_messages messages) {
    auto merged = merge_reports(std::move(messages));
    merged.small_bytes = small_group_bytes;
    done(std::move(merged));
  });
  const auto add_from = [&all](raft::node_id from) {
    return [all, from](const result& replied) {
      if (!replied) return;
      if (auto message = placement::decode_report(replied->data.view())) {
        all.update([&](report_messages& messages) { messages[from] = *std::move(message); });
      }
    };
  };
  for (const auto& other : asked) {
    others.ask(other.node, report_part, report_request(question, other.node), report_timeout,
               add_from(other.node));
  }
  others.answer(report_part, report_request(question, node.facts->self),
                add_from(node.facts->self));
}

}  // namespace troupe::groups
