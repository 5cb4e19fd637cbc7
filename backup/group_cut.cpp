#include "backup/group_cut.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <ranges>
#include <set>
#include <utility>

#include "actors/callback.hpp"
#include "actors/logging.hpp"
#include "backup/group_calls.hpp"
#include "backup/repetition.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "codec/group_name.hpp"
#include "groups/channels/channel_pause.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

constexpr int cut_attempts_max = 4;
/// For which messages wait if the saver dies.
constexpr std::chrono::milliseconds cut_pause_duration{10'000};
constexpr std::chrono::milliseconds cut_pause_timeout{2'000};

std::vector<std::vector<std::string>> in_batches(const std::vector<std::string>& names) {
  std::vector<std::vector<std::string>> batches;
  for (const auto& name : names) {
    if (batches.empty() || batches.back().size() == groups_per_batch) batches.emplace_back();
    batches.back().push_back(name);
  }
  return batches;
}

/// Null unless it is a kind's group.
const raft::group_id* listed_id(const cut_members& listed, const std::string& name) {
  if (codec::app_of_shard(name) == name) return nullptr;
  return placement::lookup(listed.directory->group_ids, name);
}

/// Adds the groups that were removed after they were listed, and those that may be missing writes.
void note_trouble(const group_cut::batch& batch, const cut_members& listed,
                  std::map<std::string, codec::tenant_id>& gone, std::set<std::string>& outdated) {
  for (const auto& [name, group] : std::views::zip(batch.names, batch.pinned.groups)) {
    const auto* const id = listed_id(listed, name);
    if (id != nullptr && group.id != *id) gone.emplace(name, codec::tenant_id_of(*id));
    if (group.outcome == job_outcome::warned) outdated.insert(name);
  }
}

void repair(node& on, const std::vector<actors::broken_channel>& broken, const cut_members& listed,
            const std::function<bool()>& is_stopped) {
  std::vector<group_request> repairs;
  for (const auto& channel : broken) {
    const auto& name = channel.repaired_group();
    const auto* const id = listed_id(listed, name);
    repairs.push_back({id != nullptr ? codec::exact_group_name(name, *id) : name, channel.repair});
  }
  // The next attempt shows what they have achieved.
  static_cast<void>(call_each(on, request_kind::channel, repairs, cut_patience, is_stopped));
}

}  // namespace

/// A node that misses it goes unnoticed, but the check finds the messages that it has moved.
class group_cut::pause {
 public:
  explicit pause(node& on) : node_(on) { set(cut_pause_duration); }
  ~pause() {
    actors::call_back([this] { set({}); });
  }
  pause(const pause&) = delete;
  pause& operator=(const pause&) = delete;

  /// Fails if it has lapsed, because a group that is not listed may then have received messages.
  error renew() {
    const auto age = clock::now() - set_at_;
    if (age >= cut_pause_duration) {
      return {error_code::no_leader, "the nodes respond too slowly", {}};
    }
    if (age >= cut_pause_duration / 10) set(cut_pause_duration);
    return {};
  }

 private:
  void set(std::chrono::milliseconds duration) {
    set_at_ = clock::now();
    awaited<node_replies> confirmed;
    pause_channels(*node_.inside().others, node_.inside().facts->self, id_, duration,
                   cut_pause_timeout, confirmed.taker());
    confirmed.wait({});
  }

  node& node_;
  const std::uint64_t id_ = draw_group_id().value();
  clock::time_point set_at_;
};

group_cut::group_cut(node& on, const durable::app_views& views, std::chrono::milliseconds timeout,
                     std::function<error()> at_work)
    : node_(on), views_(views), timeout_(timeout), at_work_(std::move(at_work)) {}

group_cut::~group_cut() {
  actors::call_back([this] { drop(); });
}

error group_cut::make(std::vector<std::string> expected, const lister& list) {
  for (int attempts = 1;; ++attempts) {
    const bool is_last = attempts == cut_attempts_max;
    drop();
    if (auto why = await_leaders(expected); why.code != error_code::ok) return why;
    const auto listed = pin_all(list, is_last);
    if (listed) expected = listed->names;
    const auto repeats = listed ? check(*listed, is_last) : raft::unexpected(listed.error());
    if (repeats && !*repeats) return {};
    if (!repeats && (is_last || !may_pass(repeats.error()))) return repeats.error();
  }
}

/// Before the pause, so that no message waits for a group that has no leader.
error group_cut::await_leaders(const std::vector<std::string>& names) {
  job_report troubles;
  for (const auto& name : wait_.hopeless) troubles.add(name, job_outcome::warned);
  for (const auto& some : in_batches(names)) {
    if (auto why = at_work_(); why.code != error_code::ok) return why;
    wait_.patience = patience_for_batch(timeout_, troubles);
    for (const auto& name : views_.await_leaders(some, wait_)) {
      troubles.add(name, job_outcome::warned);
      wait_.hopeless.insert(name);
    }
  }
  return {};
}

raft::expected<cut_members, error> group_cut::pin_all(const lister& list, bool is_last) {
  const auto begun = clock::now();
  pause paused(node_);
  auto listed = list();
  if (!listed) return listed;
  wait_.patience = std::min(timeout_, cut_patience);
  for (auto& names : in_batches(listed->names)) {
    auto pinned = views_.pin_groups(names, wait_);
    if (!pinned) return raft::unexpected(pinned.error());
    const bool has_waited =
        std::ranges::any_of(pinned->groups, &durable::group_export::was_awaited_in_vain);
    batches_.push_back({std::move(names), *std::move(pinned)});
    auto why = paused.renew();
    if (has_waited && !is_last) why = {error_code::no_leader, "a group has lost its leader", {}};
    if (why.code == error_code::ok) why = at_work_();
    if (why.code != error_code::ok) return raft::unexpected(std::move(why));
  }
  actors::log_info("a backup has paused the messages between {} groups for {} ms",
                   listed->names.size(),
                   std::chrono::ceil<std::chrono::milliseconds>(clock::now() - begun).count());
  return listed;
}

raft::expected<bool, error> group_cut::check(const cut_members& listed, bool is_last) {
  std::vector<actors::saved_channels> saved;
  std::map<std::string, codec::tenant_id> gone;
  std::set<std::string> outdated;
  for (const auto& each : batches_) {
    if (auto why = at_work_(); why.code != error_code::ok) return raft::unexpected(std::move(why));
    auto some = views_.fetch_channels(each.names, each.pinned);
    if (!some) return raft::unexpected(some.error());
    std::ranges::move(*some, std::back_inserter(saved));
    note_trouble(each, listed, gone, outdated);
  }
  auto broken = actors::check_channels(saved);
  // They have a warning already, and no leader that could apply a repair.
  std::erase_if(broken, [&](const auto& c) { return outdated.contains(c.repaired_group()); });
  const auto doubts = doubts_about(saved, broken, gone);
  const auto frozen = frozen_among(saved);
  // During a restore, what one group has received may be of a history that is being discarded.
  if (!doubts.empty() && frozen.empty() && !is_last) {
    repair(node_, broken, listed, [this] { return at_work_().code != error_code::ok; });
    return true;
  }
  warn(frozen);
  warn(doubts);
  return false;
}

void group_cut::warn(const channel_doubts& doubts) {
  for (auto& [names, pinned] : batches_) {
    for (auto&& [name, group] : std::views::zip(names, pinned.groups)) {
      const auto* const why = placement::lookup(doubts, name);
      if (why == nullptr || group.outcome != job_outcome::done) continue;
      group.outcome = job_outcome::warned;
      group.message = *why;
    }
  }
}

group_cut::batch group_cut::take_batch() {
  if (batches_.empty()) return {};
  auto first = std::move(batches_.front());
  batches_.pop_front();
  return first;
}

void group_cut::keep() const {
  for (const auto& each : batches_) views_.keep(each.pinned.view);
}

void group_cut::drop() {
  for (const auto& each : std::exchange(batches_, {})) views_.drop(each.pinned.view);
}

}  // namespace troupe::groups
