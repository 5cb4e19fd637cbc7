// copies: this node's view of the ephemeral instances of all nodes, and the sync protocol that
// maintains it. Each node owns what its own clients register and holds a copy of every other node's
// instances. There is no consensus, so it works in any partition and without a leader. The caller
// supplies the time. Independent of threads, sockets and the catalogue. nacos/behaviour#copies.
//
// Nodes pull changes: "what changed after revision 812?" The response waits for a change, for at
// most one second. So no node tracks what it has sent, a lost response is simply requested again, a
// slow link needs no queue besides the records themselves, and each response proves that both
// directions work.
//
// Each response has the instance count. On a mismatch the receiver requests a full sync, as it does
// after missing the ten minutes for which removals are kept. Before its next request, a node pauses
// 1 ms for each service that had changed, and at most 20 ms. So single changes arrive at once, and
// a busy owner sends batches.
//
// An address is listed once, however many nodes publish it: the latest registration wins on all
// nodes. A deregistration names the registration that it ends, so it spares a later one however
// long it is in transit.
//
// Limits: each owner limits its own instances; there is one pending visit per registration, and
// missed_max deregistrations per unreachable peer, beyond which the oldest are dropped.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "nacos/naming/copies/cluster_time.hpp"
#include "nacos/naming/copies/copy_messages.hpp"
#include "nacos/naming/copies/owner_copy.hpp"
#include "nacos/naming/copies/owner_records.hpp"
#include "nacos/naming/copies/peer_liveness.hpp"
#include "nacos/naming/copies/sync_rounds.hpp"
#include "nacos/naming/copies/update_batch.hpp"

namespace troupe::naming {

struct copies_options {
  instance_owner self;
  /// How long the instances of an unreachable node are kept. Some clients need 44 s to register
  /// elsewhere.
  std::uint64_t grace_ms = 60'000;
};

class copies {
 public:
  static constexpr std::size_t missed_max = 20'000;

  /// Takes the wall-clock time and the monotonic time.
  copies(copies_options o, std::uint64_t wall_ms, std::uint64_t steady_ms);

  /// Call this first whenever time has passed.
  void advance(std::uint64_t steady_ms);
  /// True shortly after the process was suspended: it may have missed changes.
  [[nodiscard]] bool is_waking() const { return now_ms_ - woke_ms_ < peer_liveness::late_after_ms; }
  /// The time of day that the nodes share.
  [[nodiscard]] const cluster_time& time() const { return time_; }
  /// The highest timestamp of any registration that another node has reported.
  [[nodiscard]] std::uint64_t latest_registered_us() const { return latest_registered_us_; }

  // ---- clients of this node
  /// Registers or changes an instance that this node owns.
  void publish(const instance_name& name, host_ptr instance, std::uint64_t registered_us,
               bool beats);
  /// Returns false if the instance was not registered here.
  bool withdraw(const instance_name& name);
  /// A client contacted this node about another node's instance; the owner is notified. Returns the
  /// record, or null if there is none whose client sends heartbeats.
  const owner_records::record* visited(const instance_name& name, bool deregisters);
  /// Sends a deregistration to a peer whose registrations this node may have missed.
  void withdraw_at(raft::node_id node, const instance_name& name, std::uint64_t until_us);
  /// True if another node has this instance, or has not confirmed its removal yet.
  [[nodiscard]] bool is_elsewhere(const instance_name& name) const;
  /// True if the owner of this instance is unresponsive, shutting down or has restarted.
  [[nodiscard]] bool is_without_owner(const instance_name& name) const;
  /// This node is shutting down. Its peers keep its instances.
  void leave() { leaving_ = true; }
  void set_ready(bool is_ready) { ready_ = is_ready; }
  /// Instances of this node's connections that were registered or deregistered at another node.
  /// Their connections here may be dead.
  std::set<instance_name> take_contested() { return std::exchange(contested_, {}); }

  // ---- startup
  /// Loads what the previous run saved. It is used where the peers have nothing newer.
  void recall(saved_copies saved, std::uint64_t wall_ms);
  /// Runs one startup step. Returns true if another can follow immediately.
  bool catch_up();
  /// True once this node has synced with all responsive peers, or has waited ten seconds, and has
  /// merged its saved instances. Until then its lists may be shorter than theirs.
  [[nodiscard]] bool has_caught_up() const { return has_caught_up_; }
  /// Adds the next batch; returns false when `to` is complete. Records may change between calls.
  bool save_some(saved_copies& to) const;

  // ---- visible instances
  /// Returns one batch of the names whose visible instance may have changed. Call it after each
  /// call that changes records: it removes as many names as one response adds.
  std::vector<instance_name> take_changed();
  /// Returns the next registered names, cycling through all of them.
  std::vector<instance_name> next_names(std::size_t most);
  /// The instance that wins for this name across all owners, or null.
  host_ptr shown(const instance_name& name);

  // ---- peers
  void set_peers(const std::vector<raft::node_id>& others);
  /// Starts a round that fetches all changes of the peers and delivers all visits.
  sync_rounds::ticket begin_round() { return rounds_.begin(now_ms_); }
  [[nodiscard]] std::optional<sync_rounds::outcome> outcome_of(const sync_rounds::ticket& t) const {
    return rounds_.outcome_of(t, now_ms_);
  }
  /// The peers that are due for a request.
  [[nodiscard]] std::vector<raft::node_id> due() const;
  /// The time until the peer may be asked again; 0 if it may be asked now.
  [[nodiscard]] std::uint64_t pause_left_ms(raft::node_id node) const {
    return peers_.pause_left_ms(node, now_ms_);
  }
  /// A request in flight. Pass it to take() or failed() when it ends.
  struct sent_request {
    raft::node_id to;
    sync_request question;
    std::size_t missed = 0;  ///< this many of the first visits come from withdraw_at()
    bool has_all_visits = true;
  };
  sent_request ask(raft::node_id node);
  void take(const sent_request& sent, const sync_response& answer);
  void failed(const sent_request& sent, bool has_no_copies);
  /// Returns nothing if there are no changes, unless `now` is set.
  std::optional<sync_response> answer(const sync_request& question, bool now);

  /// Removes one batch of an expired owner's instances. Returns true if there may be more.
  bool expire();

  struct owner_figures {
    instance_owner who;
    std::size_t instances = 0;
    std::uint64_t silent_ms = 0;
  };
  [[nodiscard]] std::vector<owner_figures> figures() const;
  /// The peers that clients may be redirected to.
  [[nodiscard]] std::vector<raft::node_id> ready_nodes() const { return peers_.ready(now_ms_); }

 private:
  struct candidate {
    owner_records::record* record = nullptr;
    owner_copy* of = nullptr;  ///< null: owned by this node
    instance_owner owner;
  };

  [[nodiscard]] std::vector<candidate> candidates(const instance_name& name);
  /// A superseded record becomes visible again only if its owner is alive.
  bool is_back(const candidate& c);
  void add_visits(sent_request& sent);
  void apply_update(const instance_owner& source, const owner_update& update);
  /// True if a peer has more of the owner `of` than this node.
  [[nodiscard]] bool is_behind(const owner_status& of) const;
  [[nodiscard]] bool is_recalling(const instance_owner& owner) const;
  [[nodiscard]] bool is_synced_with_peers() const;
  [[nodiscard]] std::vector<owner_status> known_owners(const instance_owner& asker) const;
  [[nodiscard]] std::uint64_t grace_of(const owner_copy& c) const;
  /// Redirected clients need less time to register elsewhere.
  [[nodiscard]] std::uint64_t leaving_grace_ms() const { return options_.grace_ms / 3 * 2; }
  /// After this long an owner counts as unresponsive, well before its grace period ends.
  [[nodiscard]] std::uint64_t unresponsive_after_ms() const {
    return std::min(silent_after_ms, options_.grace_ms / 3);
  }

  /// An offset, so that times before this node's start are representable.
  static constexpr std::uint64_t start_ms = std::uint64_t{1} << 54U;

  const copies_options options_;
  cluster_time time_;
  std::uint64_t steady_ms_;
  std::uint64_t now_ms_ = start_ms;          ///< steady_ms_ minus the time spent suspended
  std::uint64_t awake_since_ms_ = start_ms;  ///< some node has been running ever since
  std::uint64_t no_majority_ms_ = start_ms;  ///< when it last reached no majority
  std::uint64_t woke_ms_ = 0;
  bool has_asked_all_ = false;
  bool has_caught_up_ = false;
  bool leaving_ = false;
  bool ready_ = false;
  std::uint64_t latest_registered_us_ = 0;

  owner_records own_;
  std::map<instance_owner, owner_copy> copies_;
  /// Expired owners and when they expired. Peers may remember them a little longer.
  std::map<instance_owner, std::uint64_t> over_;
  peer_liveness peers_;
  sync_rounds rounds_;
  std::deque<instance_name> changed_;
  std::set<instance_name> contested_;
  std::deque<owner_update> recalled_;  ///< saved instances not merged yet
  copy_position named_;              ///< where next_names() continues
  /// Per owner, the instances that become visible again if it responds.
  std::map<instance_owner, std::set<instance_name>> hidden_;
  std::map<instance_owner, std::set<visit>> visits_;
  std::set<instance_owner> urgent_;  ///< owners with a deregistration among their visits
  std::map<raft::node_id, std::deque<visit>> missed_;  ///< see withdraw_at(); oldest first
};

}  // namespace troupe::naming
