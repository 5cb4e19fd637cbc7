// open_batch: proposals that share one message to their group actor, because a message costs more
// than a proposal. Callers on any thread add to it until the group actor takes it: while it is in
// the mailbox, and while the group waits for its turn. If the batch is dropped, so are its
// proposals. Independent of the group actor.
//
//   bound    node_facts.requests_max: proposals are admitted first
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "groups/messages.hpp"

namespace troupe::groups {

class open_batch {
 public:
  explicit open_batch(std::size_t expected = 0) { proposals_.reserve(expected); }

  /// False if the batch has been taken; `r` is then unchanged.
  [[nodiscard]] bool add(propose_request& r);
  /// Closes the batch.
  [[nodiscard]] std::vector<propose_request> take();

  struct portion {
    std::vector<propose_request> proposals;
    std::uint64_t cost = 0;  ///< see cost_of()
    bool is_last = false;    ///< the batch is closed
  };
  /// The oldest proposals, up to and including the one that reaches `cost_max`.
  [[nodiscard]] portion take_up_to(std::uint64_t cost_max);
  /// The proposals whose deadline is no later than `cutoff`, and that have waited for half of their
  /// timeout. The batch stays open.
  [[nodiscard]] std::vector<propose_request> take_due(clock::time_point now,
                                                      clock::time_point cutoff);

 private:
  void drop_taken();

  std::mutex guard_;
  std::vector<propose_request> proposals_;
  std::size_t first_ = 0;  ///< the proposals before it have been taken
  bool is_taken_ = false;
};

/// The batch that a group's next proposal joins.
class newest_batch {
 public:
  /// Returns a new batch, which the caller must send, or null if `r` joined one already sent.
  [[nodiscard]] std::shared_ptr<open_batch> add(propose_request r);

 private:
  std::mutex guard_;
  std::weak_ptr<open_batch> batch_;
  std::size_t added_ = 0;  ///< to that batch; the next one probably gets as many
};

}  // namespace troupe::groups
