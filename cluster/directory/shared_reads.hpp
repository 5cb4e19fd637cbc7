// shared_reads: lets a flood of callers share linearizable reads of one group, so that they neither
// fill its queue nor delay others. Each caller's read begins after its call. Independent of the
// group and of clocks. Thread-safe.
//
//   bound    `alone_max` reads, and then one for each pause and timeout; callers bound the rest
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "troupe/group.hpp"

namespace troupe::groups {

/// Create it with std::make_shared.
class shared_reads : public std::enable_shared_from_this<shared_reads> {
 public:
  using reader = std::function<void(std::chrono::milliseconds timeout, completion done)>;
  /// Runs the task after a short pause, in which more callers may arrive.
  using pause = std::function<void(std::function<void()> task)>;

  /// While fewer are in flight, a caller gets a read of its own at once.
  static constexpr std::size_t alone_max = 64;

  shared_reads(reader read, pause later) : read_(std::move(read)), later_(std::move(later)) {}

  /// A shared read may time out up to 100 ms early.
  void read(std::chrono::milliseconds timeout, completion done);

 private:
  void read_gathered();

  const reader read_;
  const pause later_;
  std::mutex guard_;
  std::size_t alone_ = 0;
  std::map<std::chrono::milliseconds, std::vector<completion>> gathered_;  ///< by timeout
};

}  // namespace troupe::groups
