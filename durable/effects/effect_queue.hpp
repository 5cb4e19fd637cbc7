// effect_queue: the order in which the waiting effects of one type start. Independent of what they
// contain, and of clocks.
//
// First attempts start in rounds, with one effect of each actor per round, so an actor's backlog
// delays another actor's effect by one attempt. Retries that are due take turns with them.
//
//   bound   the shard's limit on pending effects; under 200 bytes each
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::durable {

class effect_queue {
 public:
  /// `actor` is a hash of its address. Both do nothing if the effect is already queued.
  void add(std::uint64_t id, std::uint64_t actor);
  void add_retry(std::uint64_t id, std::uint64_t due_ms);
  /// The effect must be queued.
  void remove(std::uint64_t id);
  /// Removes and returns the next effect. Needs ready() > 0.
  std::uint64_t pop(std::uint64_t now_ms);

  [[nodiscard]] std::size_t size() const { return places_.size(); }
  /// How many effects could start now, counted up to `at_most`.
  [[nodiscard]] std::size_t ready(std::uint64_t now_ms, std::size_t at_most) const;
  /// When the first retry that is not due yet will be; never_ms if there is none.
  [[nodiscard]] std::uint64_t next_retry_ms(std::uint64_t now_ms) const;
  /// 0 unless the effect waits for a retry.
  [[nodiscard]] std::uint64_t retry_ms(std::uint64_t id) const;
  /// Ascending, from `from` to before `to`.
  [[nodiscard]] std::vector<std::uint64_t> ids_in(std::uint64_t from, std::uint64_t to) const;

 private:
  struct place {
    std::uint64_t order = 0;  ///< the round, or when the retry is due
    std::uint64_t actor = 0;
    bool is_retry = false;
  };
  using ordered_ids = std::set<std::pair<std::uint64_t, std::uint64_t>>;  ///< order and ID

  std::map<std::uint64_t, place> places_;  ///< by ID
  ordered_ids first_attempts_;
  ordered_ids retries_;
  std::uint64_t round_ = 0;                                       ///< has started, and is closed
  std::unordered_map<std::uint64_t, std::uint64_t> last_rounds_;  ///< by actor
  bool is_turn_of_retries_ = false;
};

}  // namespace troupe::durable
