// turn_queue: lets a few holders work at once, and the others' tenants in rotation.
// A tenant does not wait behind another that holds more turns, but gets an extra one, up to twice
// the usual number. Independent of the work. Thread-safe and non-blocking.
//
//   bound   none of its own: each waiter is a watch, and holds no data while it waits. A server
//           sends a large page of events to 8 watches at once
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include "actors/fair_shares.hpp"

namespace troupe::http {

/// Create it with std::make_shared.
class turn_queue : public std::enable_shared_from_this<turn_queue> {
 public:
  /// It ends when its last copy is destroyed.
  using turn = std::shared_ptr<void>;
  /// A tenant, and a number that rises.
  using ticket = std::pair<std::uint64_t, std::uint64_t>;

  explicit turn_queue(std::size_t turns) : turns_(turns) {}

  /// Null if the caller would have to wait.
  [[nodiscard]] turn try_take(std::uint64_t tenant = 0);
  /// Calls `granted` at once, or on the thread that ends a turn. It must not block.
  ticket wait(std::function<void(turn)> granted, std::uint64_t tenant = 0);
  /// False if the turn was granted already.
  bool cancel(ticket which);
  /// Drops all waiters.
  void clear();

 private:
  turn make_turn(std::uint64_t tenant);
  void grant(std::unique_lock<std::mutex> lock);

  std::mutex mutex_;
  const std::size_t turns_;
  actors::fair_shares<std::uint64_t> taken_;
  std::uint64_t next_number_ = 0;
  std::uint64_t last_tenant_ = 0;  ///< whose waiter got a turn last
  std::map<ticket, std::function<void(turn)>> waiting_;
  bool is_granting_ = false;
};

}  // namespace troupe::http
