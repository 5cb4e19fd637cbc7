// size_counter: the states of this node that wait for a count of their size, for a quota. The
// content checker's thread reads them, one slice at a time. Independent of quotas. Thread-safe.
//
// After a start, all groups with a size limit need a count. They get it one after the other, so
// that few views are held. Those for which commands wait go first, and take turns.
//
//   bound  two places for each replica
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>

#include "persistence/metered_state.hpp"

namespace troupe::groups {

class size_counter {
 public:
  struct job {
    std::weak_ptr<persistence::metered_state> state;
    std::function<void()> done;  ///< also after a failure; called on the counting thread
  };

  void add(job wanted, bool is_urgent);
  /// `wake` is called under a lock when a job is added.
  void connect(std::function<void()> wake);
  /// Drops all jobs, also later ones. No count may be running.
  void stop();

  enum class slice : std::uint8_t { none, background, urgent };
  /// Blocks for one slice, and returns what kind of job it was for.
  slice count_next();

 private:
  std::mutex guard_;
  std::function<void()> wake_;
  bool is_stopped_ = false;
  std::deque<job> urgent_;
  std::deque<job> background_;
};

}  // namespace troupe::groups
