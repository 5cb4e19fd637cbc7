// handshakes: limits the TLS handshakes in progress at one kind of port. OpenSSL allocates the size
// that a client's hello claims, 150 KiB for nine bytes received. Independent of TLS itself.
//
// Thread-safe. At the limit the address that has the most handshakes loses its oldest. If that is
// the new one's address, a stalled handshake is evicted. If none is stalled the new one is
// rejected, so that those in progress can finish during a burst. A handshake counts as stalled
// after 2 s, and on the peer port at once.
#pragma once

#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <mutex>
#include <string>

#include "actors/fair_shares.hpp"

namespace troupe::actors {

class handshakes {
 public:
  using clock = std::chrono::steady_clock;
  static constexpr std::size_t count_max = 1'024;
  static constexpr std::chrono::seconds stalled_after{2};

  /// With a `stall_timeout` of zero the oldest is always evicted.
  [[nodiscard]] bool begin(int descriptor, clock::time_point now,
                           clock::duration stall_timeout = stalled_after,
                           const std::string& address = {}) {
    const std::lock_guard lock(guard_);
    if (all_.size() == count_max) {
      auto evicted = all_.begin();
      if (const auto larger = shares_.gives_way_to(address)) {
        evicted = std::ranges::find(all_, *larger, &one::address);
      } else if (now - evicted->since < stall_timeout && stall_timeout != clock::duration::zero()) {
        return false;
      }
      ::shutdown(evicted->descriptor, SHUT_RDWR);  // its owner wakes, and closes it
      erase(evicted);
    }
    all_.push_back({descriptor, now, address});
    shares_.add(address);
    return true;
  }

  /// Call before closing the descriptor.
  void end(int descriptor) {
    const std::lock_guard lock(guard_);
    const auto found = std::ranges::find(all_, descriptor, &one::descriptor);
    if (found != all_.end()) erase(found);
  }

 private:
  struct one {
    int descriptor;
    clock::time_point since;
    std::string address;
  };

  void erase(const std::deque<one>::iterator& at) {
    shares_.remove(at->address);
    all_.erase(at);
  }

  fair_shares<std::string> shares_;
  std::mutex guard_;
  std::deque<one> all_;  ///< the oldest first
};

}  // namespace troupe::actors
