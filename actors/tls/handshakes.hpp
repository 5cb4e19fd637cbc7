// handshakes: limits the TLS handshakes in progress at one kind of port. OpenSSL allocates the size
// that a client's hello claims, 150 KiB for nine bytes received. Independent of TLS itself.
//
// Thread-safe. At the limit a stalled handshake is evicted. If none is stalled the new one is
// rejected, so that those in progress can finish during a burst.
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

  /// With a `stall_timeout` of zero the oldest is always evicted.
  [[nodiscard]] bool begin(int descriptor, clock::time_point now,
                           clock::duration stall_timeout = stalled_after) {
    const std::lock_guard lock(guard_);
    if (all_.size() == count_max) {
      if (now - all_.front().since < stall_timeout && stall_timeout != clock::duration::zero()) {
        return false;
      }
      ::shutdown(all_.front().descriptor, SHUT_RDWR);  // its owner wakes, and closes it
      all_.pop_front();
    }
    all_.push_back({descriptor, now});
    return true;
  }

  /// Call before closing the descriptor.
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
