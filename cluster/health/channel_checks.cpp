// What groups report about their channels. One fault may concern thousands of groups, so a finding
// covers many. A leader reports only its oldest stalled channel. The times are kept in memory, so a
// stall counts from the leader's election at the earliest, and a restart forgets a gap.
#include <algorithm>
#include <utility>

#include "cluster/health/checks.hpp"

namespace troupe::health {
namespace {

/// An election, a move or a backup holds up a channel for less.
constexpr std::uint64_t stalled_ms_max = 30'000;
/// A removal takes a few round trips.
constexpr std::uint64_t closing_ms_max = 10'000;
constexpr std::size_t stalled_receivers_max = 16;

using group_names = std::vector<std::string>;

void note_groups(findings& out, finding_kind kind, std::string evidence, remedy fix,
                 group_names groups) {
  out.push_back({kind, std::move(evidence), std::move(fix), {}, groups.front()});
  if (groups.size() == 1) return;
  groups.resize(std::min(groups.size(), listed_groups_max));
  out.back().groups = std::move(groups);
}

/// The channels to one receiver.
struct stalled_receiver {
  const channel_report* oldest = nullptr;
  group_names senders;  ///< first that of `oldest`
};

class channel_check {
 public:
  explicit channel_check(const cluster_picture& cluster) {
    for (const auto* node : cluster.nodes()) {
      for (const auto& [group, channels] : node->channels) {
        if (channels.has_recent_gap) with_gaps_.insert(group);
        // A follower or a deposed leader may be behind.
        const auto* own = lookup(node->replicas, group);
        if (own != nullptr && own == cluster.leader_of(group)) add(group, channels);
      }
    }
  }

  void run(findings& out) {
    check_frozen(out);
    check_closing(out);
    check_stalls(out);
    check_gaps(out);
  }

 private:
  void add(const std::string& group, const channel_report& channels) {
    if (channels.is_frozen) frozen_.push_back(group);
    if (channels.closing_ms > closing_ms_max) closing_.push_back(group);
    if (channels.stalled_ms <= stalled_ms_max) return;
    auto& to = stalls_[channels.receiver];
    to.senders.push_back(group);
    if (to.oldest != nullptr && to.oldest->stalled_ms >= channels.stalled_ms) return;
    to.oldest = &channels;
    std::swap(to.senders.front(), to.senders.back());
  }

  void check_frozen(findings& out) {
    if (frozen_.empty()) return;
    std::ranges::sort(frozen_);
    note_groups(out, kind_named("channels_frozen"),
                "an unfinished restore holds up the messages of " + first_few(frozen_),
                remedy().ctl("wait for the restore. If it has failed, repeat the same command, as "
                             "in docs/how-to/backup.md; every group needs a leader for that: ",
                             {"status"}),
                frozen_);
  }

  void check_closing(findings& out) {
    if (closing_.empty()) return;
    std::ranges::sort(closing_);
    note_groups(out, kind_named("removal_unfinished"),
                "an unfinished removal keeps " + first_few(closing_) +
                    " from sending and receiving messages",
                remedy().offer("it cannot be undone, so repeat it for each group; its error names "
                               "any group that it waits for: ",
                               {action::remove_group, {}, closing_.front()}),
                closing_);
  }

  void check_stalls(findings& out) const {
    std::vector<const stalled_receiver*> all;
    all.reserve(stalls_.size());
    for (const auto& [receiver, stall] : stalls_) all.push_back(&stall);
    std::ranges::stable_sort(all, std::greater{},
                             [](const auto* stall) { return stall->oldest->stalled_ms; });
    const auto shown = std::min(all.size(), stalled_receivers_max);
    for (std::size_t i = 0; i < shown; ++i) note_stall(*all[i], out);
    if (shown == all.size()) return;
    out.back().evidence +=
        "; " + std::to_string(all.size() - shown) + " more receiver(s) take no messages either";
  }

  static void note_stall(const stalled_receiver& stall, findings& out) {
    const auto& oldest = *stall.oldest;
    auto ends = stall.senders;
    if (!std::ranges::contains(ends, oldest.receiver)) {
      ends.insert(ends.begin() + 1, oldest.receiver);
    }
    note_groups(out, kind_named("channel_stalled"),
                "group " + oldest.receiver + " takes no messages from " + first_few(stall.senders) +
                    " (" + std::to_string(oldest.queued) + " waiting; for " +
                    std::to_string(oldest.stalled_ms / 1'000) + " s): " + oldest.why,
                remedy().ctl("the messages are kept, and arrive once the receiver works again; "
                             "to see its state: ",
                             {"group", "show", oldest.receiver}),
                std::move(ends));
  }

  void check_gaps(findings& out) const {
    if (with_gaps_.empty()) return;
    const group_names groups(with_gaps_.begin(), with_gaps_.end());
    note_groups(out, kind_named("channel_gap"),
                "messages to " + first_few(groups) + " were lost or repeated in a rollback",
                remedy("compare the data of those groups with that of their senders; this is "
                       "reported for 24 hours"),
                groups);
  }

  group_names frozen_;
  group_names closing_;
  std::map<std::string, stalled_receiver> stalls_;
  std::set<std::string> with_gaps_;
};

}  // namespace

void check_channels(const cluster_picture& cluster, findings& out) {
  channel_check(cluster).run(out);
}

}  // namespace troupe::health
