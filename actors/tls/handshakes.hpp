// handshakes: the TLS handshakes that are under way at one kind of port. OpenSSL allocates what a
// client's hello claims, 150 KiB for nine bytes, so their number has a limit. Knows nothing of TLS.
//
// From any thread. At the limit a stalled one makes room; without one the newcomer is refused, so
// that those of a crowd which have begun can finish.
#pragma once

#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <mutex>

namespace troupe::actors {

class handshakes {
 public:
  using clock = std::chrono::steady_clock;
  static constexpr std::size_t count_max = 1'024;
  static constexpr std::chrono::seconds stalled_after{2};

  /// Without `patience` the oldest always makes room.
  [[nodiscard]] bool begin(int descriptor, clock::time_point now,
                           clock::duration patience = stalled_after) {
    const std::lock_guard lock(guard_);
    if (all_.size() == count_max) {
      if (now - all_.front().since < patience && patience != clock::duration::zero()) return false;
      ::shutdown(all_.front().descriptor, SHUT_RDWR);  // its owner wakes, and closes it
      all_.pop_front();
    }
    all_.push_back({descriptor, now});
    return true;
  }

  /// Before the descriptor is closed.
  void end(int descriptor) {
    const std::lock_guard lock(guard_);
    std::erase_if(all_, [descriptor](const one& h) { return h.descriptor == descriptor; });
  }

 private:
  struct one {
    int descriptor;
    clock::time_point since;
  };
  std::mutex guard_;
  std::deque<one> all_;  ///< the oldest first
};

}  // namespace troupe::actors
