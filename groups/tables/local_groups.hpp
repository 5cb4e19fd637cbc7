// local_groups: finds the replica of a group on this node, by name or id, and limits its pending
// requests. Every thread may read it; the registry and the node add to it.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "actors/applying/apply_monitor.hpp"
#include "actors/published.hpp"
#include "codec/group_level.hpp"
#include "codec/group_name.hpp"
#include "groups/messages.hpp"
#include "groups/tables/awaited_groups.hpp"
#include "groups/tables/open_batch.hpp"

namespace troupe::groups {

/// Other nodes hold other data than this one, although the last entry applied is the same.
struct difference {
  raft::log_index at;
  bool is_ours = false;          ///< most nodes agree with each other, and not with this one
  bool has_no_majority = false;  ///< it is unknown which replica is wrong, so the group stops
  friend bool operator==(const difference&, const difference&) = default;
};

/// One group on this node. The actor changes when it is restarted; the rest stays.
class group_entry {
 public:
  group_entry(std::string name, raft::group_id id, std::string app = {}, bool is_of_kind = false)
      : name_(std::move(name)),
        id_(id),
        app_(std::move(app)),
        exact_name_(is_of_kind ? codec::exact_group_name(name_, id) : std::string{}),
        not_taken_(
            std::make_shared<const error>(error{error_code::no_leader,
                                                "group " + codec::quoted_group(exact_name()) +
                                                    " was restarted before it accepted the request",
                                                {}})) {}

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] raft::group_id id() const { return id_; }
  /// Empty for a group that is on every node.
  [[nodiscard]] const std::string& app() const { return app_; }
  [[nodiscard]] bool is_shard() const { return !app_.empty(); }
  [[nodiscard]] bool is_of_kind() const { return !exact_name_.empty(); }
  /// See group_spec::exact_name().
  [[nodiscard]] const std::string& exact_name() const { return is_of_kind() ? exact_name_ : name_; }
  [[nodiscard]] std::optional<group_actor> actor() const { return actor_.get(); }
  /// Until the core has taken a request, losing it means that it surely did not happen.
  [[nodiscard]] const actors::shared_error& not_taken() const { return not_taken_; }
  void set_actor(std::optional<group_actor> a) {
    if (!a) {
      set_serves(service::none);
      set_dormant(true);
      set_leads(false);
    }
    actor_.set(std::move(a));
  }
  [[nodiscard]] clock::time_point added_at() const { return added_at_; }
  /// Which requests to a shard stay on this node; see is_served().
  enum class service : std::uint8_t { none, local_reads, all };
  [[nodiscard]] service serves() const { return serves_.load(); }
  void set_serves(service s) { serves_.store(s); }
  /// The replica has no timer, or is not loaded yet, so it does nothing until it is woken.
  [[nodiscard]] bool is_dormant() const { return is_dormant_.load(); }
  void set_dormant(bool is) { is_dormant_.store(is); }
  [[nodiscard]] bool leads() const { return leads_.load(); }
  /// It leads, and no node that is still running has handed over to it.
  [[nodiscard]] bool leads_by_election() const { return leads_ && !was_handed_over_; }
  void set_leads(bool does, bool was_handed_over = false) {
    was_handed_over_.store(was_handed_over);
    leads_.store(does);
  }
  [[nodiscard]] newest_batch& proposals() { return proposals_; }
  /// What its members have agreed on; applied here.
  void agreed(codec::group_level level) { level_.store(level); }
  [[nodiscard]] codec::group_level level() const { return level_.load(); }
  /// What came of comparing replicas; none: as far as is known they are the same.
  void set_differs(std::optional<difference> found) {
    differs_.set(found);
    monitor_->mark_changed();
  }
  /// That node's replica is wrong and this one is right: the member sends it a snapshot.
  void set_to_heal(raft::node_id node) { to_heal_ = node.value(); }
  raft::node_id take_to_heal() {
    return to_heal_ == 0 ? raft::node_id{} : raft::node_id{to_heal_.exchange(0)};
  }
  [[nodiscard]] std::optional<difference> differs() const { return differs_.get(); }
  /// Its data up to there may be another node's, and not of its own making: a log that was loaded
  /// begins behind it, or a snapshot was installed.
  void loaded_behind(raft::log_index base) {
    if (!is_copy_known_.exchange(true)) copied_at_ = base.value();
  }
  void copied(raft::log_index at) {
    is_copy_known_ = true;
    copied_at_ = at.value();
  }
  [[nodiscard]] raft::log_index copied_at() const { return raft::log_index{copied_at_}; }
  /// A part of a snapshot has arrived, so the replica may be far behind.
  void note_snapshot_part() { has_snapshot_part_ = true; }
  /// Whether one has arrived since the last call.
  bool take_snapshot_part() { return has_snapshot_part_ && has_snapshot_part_.exchange(false); }
  /// The voters that a restore on this node has made learners. Below feature::closed_groups, the
  /// log does not tell them from other learners. Ascending.
  [[nodiscard]] std::vector<raft::node_id> demoted_voters() const {
    return demoted_voters_.get().value_or(std::vector<raft::node_id>{});
  }
  void set_demoted_voters(std::vector<raft::node_id> nodes) {
    demoted_voters_.set(std::move(nodes));
  }
  /// Its data were lost or damaged, and its log does not go back far enough to make them again.
  void set_lacks_data(bool does) { lacks_data_ = does; }
  [[nodiscard]] bool lacks_data() const { return lacks_data_; }
  [[nodiscard]] const std::shared_ptr<actors::apply_monitor>& monitor() const { return monitor_; }

  /// Called before the group's replica starts. A gate is set at most once.
  void describe(const group_spec& spec) {
    if (spec.gate && gate() == nullptr) {
      gate_owner_ = spec.gate;
      gate_.store(spec.gate.get(), std::memory_order_release);
    }
    has_channels_ = spec.has_channels();
    is_stand_in_ = spec.is_stand_in;
  }
  /// See group_spec. True until the group is described.
  [[nodiscard]] bool has_channels() const { return has_channels_.load(); }
  [[nodiscard]] request_gate* gate() const { return gate_.load(std::memory_order_acquire); }
  /// Once this is false, gate() is final.
  [[nodiscard]] bool is_stand_in() const { return is_stand_in_.load(); }

  /// Unanswered requests of this node's callers; bounds the mailboxes behind it.
  bool admit(std::uint64_t bytes, std::uint32_t requests_max, std::uint64_t bytes_max) {
    const bool few = waiting_.fetch_add(1) < requests_max;
    const bool small = waiting_bytes_.fetch_add(bytes) + bytes <= bytes_max;
    if (few && small) return true;
    leave(bytes);
    return false;
  }
  void leave(std::uint64_t bytes) {
    waiting_.fetch_sub(1);
    waiting_bytes_.fetch_sub(bytes);
  }
  [[nodiscard]] std::uint32_t waiting() const { return waiting_.load(); }
  [[nodiscard]] std::uint64_t waiting_bytes() const { return waiting_bytes_.load(); }

  /// False once the group is known to go on without this node: what stands here is old then.
  [[nodiscard]] bool takes_part() const { return takes_part_.load(); }
  void set_takes_part(bool does) { takes_part_.store(does); }

 private:
  std::string name_;
  raft::group_id id_;
  std::string app_;
  std::string exact_name_;
  clock::time_point added_at_ = clock::now();
  std::atomic<service> serves_{service::none};
  std::atomic<bool> is_dormant_{true};
  std::atomic<bool> leads_{false};
  std::atomic<bool> was_handed_over_{false};
  actors::shared_error not_taken_;
  std::atomic<std::uint32_t> waiting_{0};
  std::atomic<std::uint64_t> waiting_bytes_{0};
  std::shared_ptr<request_gate> gate_owner_;
  std::atomic<request_gate*> gate_{nullptr};
  std::atomic<bool> is_stand_in_{false};
  std::atomic<bool> has_channels_{true};
  std::atomic<bool> takes_part_{true};
  std::atomic<bool> lacks_data_{false};
  std::atomic<bool> has_snapshot_part_{false};
  std::atomic<bool> is_copy_known_{false};
  std::atomic<std::uint64_t> copied_at_{0};
  std::atomic<codec::group_level> level_{codec::group_level::level_0};
  actors::published<group_actor> actor_;
  newest_batch proposals_;
  actors::published<difference> differs_;
  actors::published<std::vector<raft::node_id>> demoted_voters_;
  std::atomic<std::uint64_t> to_heal_{0};
  std::shared_ptr<actors::apply_monitor> monitor_ =
      std::make_shared<actors::apply_monitor>(name_, id_);
};

/// It needs the state of a node that has applied more.
inline bool wants_data(const group_entry& g) {
  const auto held = g.monitor()->held();
  return g.lacks_data() || (held && held->can_be_given);
}

/// Why the group is not ready here; empty when it holds nothing up.
inline std::string held_up(const group_entry& g) {
  if (g.lacks_data()) return g.name() + ": waits for a snapshot from another node";
  // One command may run out of memory on every node; see readiness_reason().
  if (const auto held = g.monitor()->held(); held && !held->is_skippable) {
    return g.name() + ": entry " + to_string(held->at.index) + " waits for " + held->lacks;
  }
  const auto differs = g.differs();
  if (!differs || !differs->is_ours) return {};
  return g.name() + ": data differs from the majority at entry " + to_string(differs->at);
}

using group_entry_ptr = std::shared_ptr<group_entry>;

/// Has the replica look at the tables that it reads, and load if it has not yet.
inline void wake_now(const group_entry& entry) {
  if (const auto replica = entry.actor()) actors::send_urgent(*replica, actors::due{});
}

/// Whether a request that `needs` this much stays on this node. `entry` may be null.
inline bool is_served(const group_entry_ptr& entry, group_entry::service needs) {
  return entry && (!entry->is_shard() || (entry->serves() >= needs && entry->takes_part()));
}

constexpr group_entry::service service_for(consistency wanted) {
  return wanted == consistency::local ? group_entry::service::local_reads
                                      : group_entry::service::all;
}

/// Entries under evenly spread keys. Reads take no lock; one thread writes at a time.
class entry_index {
 public:
  /// Give `name` if the key is its hash: a user can choose two names with the same one.
  [[nodiscard]] group_entry_ptr find(raft::group_id key, const std::string* name = nullptr) const {
    const auto part = parts_[key.value() % parts_.size()].load();
    if (part == nullptr) return nullptr;
    for (auto at = std::ranges::lower_bound(*part, key, {}, &slot::key);
         at != part->end() && at->key == key; ++at) {
      if (name == nullptr || at->entry->name() == *name) return at->entry;
    }
    return nullptr;
  }
  [[nodiscard]] std::vector<group_entry_ptr> all() const {
    std::vector<group_entry_ptr> entries;
    for (const auto& held : parts_) {
      const auto part = held.load();
      if (part == nullptr) continue;
      for (const auto& each : *part) entries.push_back(each.entry);
    }
    return entries;
  }
  /// Replaces the entry of group `id`. Null removes it.
  void set(raft::group_id key, raft::group_id id, const group_entry_ptr& entry) {
    auto& held = parts_[key.value() % parts_.size()];
    const auto before = held.load();
    auto changed = before ? std::make_shared<shelf>(*before) : std::make_shared<shelf>();
    std::erase_if(*changed, [&](const slot& s) { return s.key == key && s.entry->id() == id; });
    const auto at = std::ranges::lower_bound(*changed, key, {}, &slot::key);
    if (entry) changed->insert(at, {key, entry});
    held.store(std::move(changed));
  }

 private:
  struct slot {
    raft::group_id key;
    group_entry_ptr entry;
  };
  /// Sorted by key, and replaced as a whole at each change. With a single part, each of ten
  /// thousand groups would copy all the others.
  using shelf = std::vector<slot>;

  std::array<std::atomic<std::shared_ptr<const shelf>>, 256> parts_;
};

/// A shard's entry is removed when its replica leaves this node, and a later replica gets a new
/// one. So keep the shared pointer while using an entry or its gate. Other entries stay.
class local_groups {
 public:
  /// By name or exact name. Null when there is no such group.
  [[nodiscard]] group_entry_ptr find(const std::string& name) const {
    if (auto entry = by_name_.find(codec::group_id_of(name), &name)) return entry;
    const auto entry = by_id_.find(codec::split_exact_name(name).id);
    return entry != nullptr && entry->exact_name() == name ? entry : nullptr;
  }
  [[nodiscard]] group_entry_ptr find(raft::group_id id) const { return by_id_.find(id); }
  [[nodiscard]] std::vector<group_entry_ptr> all() const { return by_id_.all(); }
  /// No entry with another id may have this name.
  void put(const group_entry_ptr& entry) {
    const std::lock_guard lock(writing_);
    by_id_.set(entry->id(), entry->id(), entry);
    by_name_.set(codec::group_id_of(entry->name()), entry->id(), entry);
  }
  void remove(raft::group_id id) {
    const std::lock_guard lock(writing_);
    const auto entry = by_id_.find(id);
    if (!entry) return;
    by_name_.set(codec::group_id_of(entry->name()), id, nullptr);
    by_id_.set(id, id, nullptr);
  }
  [[nodiscard]] awaited_groups& awaited() { return awaited_; }

 private:
  awaited_groups awaited_;
  std::mutex writing_;
  entry_index by_id_;
  entry_index by_name_;  ///< by the hash of the name, which is not the id of a shard
};

}  // namespace troupe::groups
