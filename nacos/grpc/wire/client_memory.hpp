// client_memory: accounts for the memory of one client's messages in one direction, against the
// client's own limit and the node's budget for all clients. Independent of message contents.
//
// Thread-safe and non-blocking.
#pragma once

#include <cstdint>
#include <utility>

#include "actors/links/memory_budget.hpp"

namespace troupe::grpc {

class client_memory {
 public:
  /// The budget of `of_all` must outlive this object; if null, only the client's own limit applies.
  client_memory(std::uint64_t bytes_max, actors::memory_source of_all)
      : of_one_(bytes_max, actors::memory_budget::of_one_client{}), of_all_(std::move(of_all)) {}

  [[nodiscard]] std::uint64_t used_bytes() const { return of_one_.used_bytes(); }
  [[nodiscard]] bool is_full() const { return used_bytes() >= of_one_.bytes_max(); }

 private:
  friend class client_claim;
  actors::memory_budget of_one_;
  actors::memory_source of_all_;
};

/// Reserves memory for the lifetime of one message. One thread at a time.
class client_claim {
 public:
  client_claim() = default;
  explicit client_claim(client_memory& of) : in_one_(&of.of_one_), in_all_(of.of_all_) {}

  /// Grows the reservation to `bytes` in total. Returns false if a limit would be exceeded.
  [[nodiscard]] bool grow_to(std::uint64_t bytes) {
    return in_one_.grow_to(bytes) && in_all_.grow_to(bytes);
  }
  /// Counts `bytes` even if a limit is exceeded.
  void hold(std::uint64_t bytes) {
    in_one_.hold(bytes);
    in_all_.hold(bytes);
  }

 private:
  actors::memory_claim in_one_;
  actors::memory_claim in_all_;
};

}  // namespace troupe::grpc
