// heard_nodes: which other nodes answer, what they said of themselves, and who is to be asked next.
// Told the time; knows nothing of instances.
//
// A node is heard when it answers: so a connection that works in one direction only counts as none,
// on both sides.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "nacos/naming/copies/copy_messages.hpp"

namespace troupe::naming {

class heard_nodes {
 public:
  /// Questions are answered within a second. Who has not answered for so long may still be alive,
  /// but others know more of it.
  static constexpr std::uint64_t late_after_ms = 3'000;

  /// The other nodes of the cluster as they are now.
  void meet(const std::vector<raft::node_id>& others);

  [[nodiscard]] bool is_due(raft::node_id node, std::uint64_t now_ms, bool is_urgent) const;
  [[nodiscard]] std::vector<raft::node_id> all() const;
  void asked(raft::node_id node, std::uint64_t now_ms);
  void answered(raft::node_id node, const copy_answer& said, std::uint64_t now_ms);
  /// `has_no_copies`: it is an older program.
  void failed(raft::node_id node, bool has_no_copies, std::uint64_t now_ms);

  /// As it was when it last answered; nothing when it never has.
  [[nodiscard]] std::optional<instance_owner> owner_at(raft::node_id node) const;
  [[nodiscard]] bool hears(const instance_owner& who, std::uint64_t now_ms,
                           std::uint64_t within_ms = silent_after_ms) const;
  /// This node and those that answer are more than half of all.
  [[nodiscard]] bool hears_most(std::uint64_t now_ms, std::uint64_t within_ms) const;
  [[nodiscard]] std::vector<heard_owner> heard(std::uint64_t now_ms) const;
  /// Those whom clients may be sent to.
  [[nodiscard]] std::vector<raft::node_id> ready(std::uint64_t now_ms) const;
  /// It has not been reached, or is an older program.
  [[nodiscard]] bool has_nothing_to_say(raft::node_id node) const;
  /// The owners that it hears or remembers; none when it is late itself.
  [[nodiscard]] std::span<const heard_owner> known_to(raft::node_id node,
                                                      std::uint64_t now_ms) const;
  /// Whom to ask about an owner that this node does not hear: the first node that hears it, else
  /// the one that remembers most.
  [[nodiscard]] raft::node_id best_teller(const instance_owner& who, std::uint64_t now_ms) const;

 private:
  struct other {
    std::uint32_t unanswered = 0;
    std::uint64_t next_ms = 0;  ///< no question before
    std::uint64_t answered_ms = 0;
    bool has_answered = false;
    bool has_failed = false;  ///< the last time
    bool has_copies = false;
    copy_answer said;  ///< without the news
  };

  [[nodiscard]] bool is_heard(const other& o, std::uint64_t now_ms, std::uint64_t within_ms) const {
    return o.has_answered && now_ms - o.answered_ms < within_ms;
  }

  std::map<raft::node_id, other> others_;
};

}  // namespace troupe::naming
