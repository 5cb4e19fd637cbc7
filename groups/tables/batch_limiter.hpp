// batch_limiter: limits how many groups of a busy node have a batch of writes in flight. The others
// wait in line while their batches grow, and a batch costs about as much as five writes. Waiting
// only pays while CPU time is short, so the limit rises whenever the node has some to spare, as it
// does with a slow disk or network. Thread-safe, and independent of Raft and of actors.
//
// Every 10 ms, the places in use are cut by a quarter if the I/O thread was busy for 75% of the
// time. Otherwise their number doubles, or becomes unlimited if some are free. A simulated node has
// two places and always counts as busy.
//
//   bound    one ticket per replica; at least 32 places per I/O thread
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <mutex>
#include <utility>

namespace troupe::groups {

class batch_limiter {
 public:
  using time_point = std::chrono::steady_clock::time_point;
  /// The share of the time since its previous call in which the calling thread had work.
  using load_meter = std::function<double()>;

  /// One group's claim. Pass it to leave() before it is destroyed.
  class ticket {
   public:
    /// `call` tells a waiting group that it has a place. It must not use the line.
    explicit ticket(std::function<void()> call) : call_(std::move(call)) {}

   private:
    friend class batch_limiter;
    enum class state : std::uint8_t { unused, waiting, placed };

    std::function<void()> call_;
    state state_ = state::unused;
    std::list<ticket*>::iterator position_;
  };

  batch_limiter(std::size_t places_min, load_meter load)
      : places_min_(places_min), load_(std::move(load)) {}

  /// True if the ticket has a place. Otherwise it waits in line, and may ask again.
  [[nodiscard]] bool take(ticket& t, time_point now);
  /// Gives up the ticket's place, or its position in the line.
  void leave(ticket& t);
  [[nodiscard]] bool has_place(const ticket& t) const;
  /// Whether a group should finish one batch before it starts the next.
  [[nodiscard]] bool is_crowded() const;

 private:
  void adapt(time_point now);
  void call_next();

  const std::size_t places_min_;
  const load_meter load_;

  mutable std::mutex guard_;
  std::size_t places_ = SIZE_MAX;
  std::size_t taken_ = 0;
  std::list<ticket*> waiting_;  ///< empty unless all places are taken
  time_point adapts_at_;
};

}  // namespace troupe::groups
