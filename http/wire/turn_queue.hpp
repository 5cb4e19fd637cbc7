// turn_queue: lets a few holders work at once, and the others in the order in which they asked.
// Independent of the work. Thread-safe and non-blocking.
//
//   bound   none of its own: each waiter is a watch, and holds no data while it waits
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>

namespace troupe::http {

/// Create it with std::make_shared.
class turn_queue : public std::enable_shared_from_this<turn_queue> {
 public:
  /// It ends when its last copy is destroyed.
  using turn = std::shared_ptr<void>;
  using ticket = std::uint64_t;

  explicit turn_queue(std::size_t turns) : free_(turns) {}

  /// Null if the caller would have to wait.
  [[nodiscard]] turn try_take();
  /// Calls `granted` at once, or on the thread that ends a turn. It must not block.
  ticket wait(std::function<void(turn)> granted);
  /// False if the turn was granted already.
  bool cancel(ticket waiter);
  /// Drops all waiters.
  void clear();

 private:
  turn make_turn();
  void grant(std::unique_lock<std::mutex> lock);

  std::mutex mutex_;
  std::size_t free_;
  ticket next_ticket_ = 0;
  std::map<ticket, std::function<void(turn)>> waiting_;
  bool is_granting_ = false;
};

}  // namespace troupe::http
