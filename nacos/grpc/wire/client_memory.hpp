// client_memory: what the messages of one client take, in one direction, and whether there is room
// for more: within the client's own limit, and within that of all clients of the node. Knows
// nothing of what is in them.
//
// From any thread; nobody waits.
#pragma once

#include <cstdint>

#include "actors/links/memory_budget.hpp"

namespace troupe::grpc {

class client_memory {
 public:
  /// `of_all` must outlive it; null: only the client's own limit counts.
  client_memory(std::uint64_t bytes_max, actors::memory_budget* of_all)
      : of_one_(bytes_max), of_all_(of_all) {}

  [[nodiscard]] std::uint64_t used_bytes() const { return of_one_.used_bytes(); }
  [[nodiscard]] bool is_full() const { return used_bytes() >= of_one_.bytes_max(); }

 private:
  friend class client_claim;
  actors::memory_budget of_one_;
  actors::memory_budget* of_all_;
};

/// Of one message, for as long as it is there. One thread at a time.
class client_claim {
 public:
  client_claim() = default;
  explicit client_claim(client_memory& of) : in_one_(&of.of_one_), in_all_(of.of_all_) {}

  /// Asks for so many bytes in all. False: there is no room.
  [[nodiscard]] bool grow_to(std::uint64_t bytes) {
    return in_one_.grow_to(bytes) && in_all_.grow_to(bytes);
  }
  /// Counts what is held in any case.
  void hold(std::uint64_t bytes) {
    in_one_.hold(bytes);
    in_all_.hold(bytes);
  }

 private:
  actors::memory_claim in_one_;
  actors::memory_claim in_all_;
};

}  // namespace troupe::grpc
