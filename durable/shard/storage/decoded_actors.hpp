// decoded_actors: the C++ objects of recently used large actors, so that a handler need not decode
// its state. Independent of entries and batches: an object is used only for the very bytes that it
// was encoded to, so it cannot be stale.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <string>
#include <string_view>

#include "durable/app_definition.hpp"
#include "durable/protocol.hpp"

namespace troupe::durable {

/// Not thread-safe, so queries do not use it.
class decoded_actors {
 public:
  /// A smaller state is quick to decode, and most apps have too many of them.
  static constexpr std::size_t state_bytes_min = 4096;

  /// Above `bytes_max`, the least recently used are dropped.
  explicit decoded_actors(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// Removes the object, so that a handler which fails leaves no trace. Null if there is none for
  /// this state.
  actor_object take(const actor_address& actor, std::string_view state);
  void keep(const actor_address& actor, std::string_view state, decoded_actor decoded);
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct kept_actor {
    actor_address address;
    std::string state;
    actor_object object;
    std::size_t bytes = 0;
  };
  using position = std::list<kept_actor>::iterator;

  kept_actor remove(position at);

  const std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::list<kept_actor> oldest_first_;
  std::map<actor_address, position> by_address_;
};

}  // namespace troupe::durable
