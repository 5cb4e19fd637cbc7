// poll_places: limits the waiting polls of one app or store on this node, by number and by the
// client memory budget. Independent of where they wait. Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "actors/links/memory_budget.hpp"
#include "durable/protocol.hpp"

namespace troupe::durable {

class poll_places {
 public:
  /// What a poll counts against the budget, apart from its key: its query, completion and places.
  static constexpr std::uint64_t poll_bytes = 2'048;

  /// Frees its place when it is destroyed or overwritten. It must not outlive its poll_places.
  struct place {
    struct count_down {
      void operator()(std::atomic<std::size_t>* taken) const { --*taken; }
    };
    std::unique_ptr<std::atomic<std::size_t>, count_down> counted;
    actors::memory_claim memory;
  };

  /// Without `memory`, only the number is limited.
  explicit poll_places(std::size_t polls_max, std::shared_ptr<actors::memory_budget> memory = {})
      : polls_max_(polls_max), memory_(std::move(memory)) {}

  /// Error: overloaded.
  [[nodiscard]] raft::expected<place, error> take(const poll_query& query) {
    const bool has_room = ++taken_ <= polls_max_;
    place taken{decltype(place::counted)(&taken_), actors::memory_claim(memory_.get())};
    // The key is in the poll and in the index of polls.
    if (!taken.memory.grow_to(poll_bytes + 2 * query.actor.key.size())) {
      return full("the client memory budget is exhausted; try again");
    }
    if (has_room) return taken;
    return full("this node already holds " + std::to_string(polls_max_) + " polls of the group");
  }
  [[nodiscard]] std::size_t taken() const { return taken_; }

 private:
  static raft::unexpected<error> full(std::string why) {
    return raft::unexpected(error{error_code::overloaded, std::move(why), {}});
  }

  const std::size_t polls_max_;
  const std::shared_ptr<actors::memory_budget> memory_;
  std::atomic<std::size_t> taken_{0};
};

}  // namespace troupe::durable
