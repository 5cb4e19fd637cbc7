// copies: the ephemeral instances of all nodes as this one knows them, and what it asks and answers
// to know them. Every node owns what its own clients register, and holds a copy of what the others
// own; nothing of it is agreed on, so it works in every partition and without a leader. Told the
// time; knows no clock, thread, socket or catalogue. nacos-interfaces#copies.
//
// Nodes are not told of changes, they ask for them: "what is new since revision 812?" The answer
// waits until there is something, or for a second. So nobody has to remember what a link was told,
// a lost answer is asked for again, what waits for a slow link are the records themselves, and each
// answer proves that both directions work.
//
// One address is shown once, however many publish it: the latest registration counts, on all nodes
// alike.
//
// Bounds: instances: those of the owners, who refuse their clients beyond theirs; visits: one an
// instance.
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
#include "nacos/naming/copies/heard_nodes.hpp"
#include "nacos/naming/copies/owner_copy.hpp"
#include "nacos/naming/copies/owner_records.hpp"
#include "nacos/naming/copies/telling.hpp"

namespace troupe::naming {

struct copies_options {
  instance_owner self;
  /// So long the instances of a node stay that nobody hears any more: some clients need 44 s to
  /// register elsewhere.
  std::uint64_t grace_ms = 60'000;
};

class copies {
 public:
  /// Time of day and time that only rises.
  copies(copies_options o, std::uint64_t wall_ms, std::uint64_t steady_ms);

  /// Before anything else is called at a later time.
  void advance(std::uint64_t steady_ms);
  /// It stood still a moment ago, and may not have heard yet what happened meanwhile.
  [[nodiscard]] bool is_waking() const { return now_ms_ - woke_ms_ < heard_nodes::late_after_ms; }
  /// On which the nodes agree.
  [[nodiscard]] const cluster_time& time() const { return time_; }

  // ---- what the clients of this node do
  /// Registered here, or changed.
  void publish(const instance_name& name, host_ptr instance, std::uint64_t registered_us,
               bool beats);
  /// False when it was not.
  bool withdraw(const instance_name& name);
  /// A client was here about an instance of another node; that one is told. The record of it; null
  /// when there is none whose client beats.
  const owner_records::record* visited(const instance_name& name, bool deregisters);
  /// The owner of what is shown under this name is silent, stops, or has restarted.
  [[nodiscard]] bool is_without_owner(const instance_name& name) const;
  /// This node stops. What its clients had here stays where they are known.
  void leave() { leaving_ = true; }
  void set_ready(bool is_ready) { ready_ = is_ready; }
  /// Names of this node's connections that a client has registered or given up at another node:
  /// the connection here may be dead.
  std::set<instance_name> take_contested() { return std::exchange(contested_, {}); }

  // ---- starting
  /// What the last run of this node saved. It counts for what the other nodes do not know better.
  void recall(saved_copies saved, std::uint64_t wall_ms);
  /// One step of the start; true when another one can follow at once.
  bool catch_up();
  /// It has been told everything that the nodes it hears know, or has waited ten seconds for that,
  /// and has added what it recalls. Before that its lists may be shorter than theirs.
  [[nodiscard]] bool has_caught_up() const { return has_caught_up_; }
  /// Adds the next portion; false when `to` has everything. Records may change between two calls.
  bool save_some(saved_copies& to) const;

  // ---- what is to be shown
  /// The names of which something else may be to be shown than before; some of them when there are
  /// many.
  std::vector<instance_name> take_changed();
  /// Names that stand, some more with each call, all of them again and again.
  std::vector<instance_name> next_names(std::size_t most);
  /// What all nodes together have under this name; null: nothing.
  host_ptr shown(const instance_name& name);

  // ---- the other nodes
  void meet(const std::vector<raft::node_id>& others) { heard_.meet(others); }
  /// Those that are to be asked now.
  [[nodiscard]] std::vector<raft::node_id> due() const;
  copy_question ask(raft::node_id node);
  void take(raft::node_id node, const copy_answer& answer);
  void failed(raft::node_id node, bool has_no_copies);
  /// Nothing while there is no news, unless it has to be `now`.
  std::optional<copy_answer> answer(const copy_question& question, bool now);

  /// Owners that have been silent for too long lose a portion; true when there is more.
  bool expire();

  struct owner_figures {
    instance_owner who;
    std::size_t instances = 0;
    std::uint64_t silent_ms = 0;
  };
  [[nodiscard]] std::vector<owner_figures> figures() const;
  /// The other nodes that clients may be sent to.
  [[nodiscard]] std::vector<raft::node_id> ready_nodes() const { return heard_.ready(now_ms_); }

 private:
  struct candidate {
    owner_records::record* record = nullptr;
    owner_copy* of = nullptr;  ///< null: this node's own
    instance_owner owner;
  };

  [[nodiscard]] std::vector<candidate> candidates(const instance_name& name);
  /// A later registration stood in its place and went: it counts only if its node lives.
  bool is_back(const candidate& c);
  void take_news(const instance_owner& teller, const owner_news& news);
  /// Another node knows `of`, and this one has less of it.
  [[nodiscard]] bool lacks(const heard_owner& of) const;
  [[nodiscard]] bool is_recalling(const instance_owner& owner) const;
  [[nodiscard]] bool has_heard_all() const;
  [[nodiscard]] std::vector<heard_owner> known_owners(const instance_owner& asker) const;
  [[nodiscard]] std::uint64_t grace_of(const owner_copy& c) const;
  /// Clients that were told to go need less time for it.
  [[nodiscard]] std::uint64_t leaving_grace_ms() const { return options_.grace_ms / 3 * 2; }
  /// Who has not been heard for so long is silent; well before its time is over.
  [[nodiscard]] std::uint64_t patience_ms() const {
    return std::min(silent_after_ms, options_.grace_ms / 3);
  }

  /// Leaves room for what happened before this node started.
  static constexpr std::uint64_t start_ms = std::uint64_t{1} << 54U;

  const copies_options options_;
  cluster_time time_;
  std::uint64_t steady_ms_;
  std::uint64_t now_ms_ = start_ms;  ///< as steady_ms_, without what this node slept through
  std::uint64_t awake_since_ms_ = start_ms;  ///< since then some node has always been running
  std::uint64_t heard_few_ms_ = start_ms;    ///< when it last heard no more than half of all nodes
  std::uint64_t woke_ms_ = 0;
  bool has_asked_all_ = false;
  bool has_caught_up_ = false;
  bool leaving_ = false;
  bool ready_ = false;

  owner_records own_;
  std::map<instance_owner, owner_copy> copies_;
  /// Those whose time is over, and when that was: others may remember them for a moment longer.
  std::map<instance_owner, std::uint64_t> over_;
  heard_nodes heard_;
  std::set<instance_name> changed_;
  std::set<instance_name> contested_;
  std::deque<owner_news> recalled_;  ///< not taken yet
  copy_position named_;              ///< where next_names() goes on
  /// Of an owner: what would be shown again if it were heard.
  std::map<instance_owner, std::set<instance_name>> hidden_;
  std::map<instance_owner, std::set<visit>> visits_;
  std::map<raft::node_id, std::vector<visit>> told_visits_;  ///< in questions without an answer
};

}  // namespace troupe::naming
