// queue_table: the lengths and limits of a node's queues, for monitoring. Thread-safe. Independent
// of their contents.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "troupe/status.hpp"

namespace troupe::actors {

using queue_fill = group_status::queue_fill;

/// Kept up to date by the queue's owner.
using queue_length = std::shared_ptr<std::atomic<std::size_t>>;

class queue_table {
 public:
  /// The queue is listed as long as the returned pointer is held.
  queue_length add(const char* queue, std::uint64_t limit,
                   queue_length length = std::make_shared<std::atomic<std::size_t>>(0));
  [[nodiscard]] std::vector<queue_fill> read() const;

 private:
  struct row {
    const char* queue;
    std::uint64_t limit;
    queue_length::weak_type length;
  };

  mutable std::mutex guard_;
  std::vector<row> rows_;
};

}  // namespace troupe::actors
