// waiting_queries: the limit on a node's queries with query_options::after. They may wait for long,
// so they do not count among their group's pending requests, where they would crowd out commands.
// Thread-safe. Independent of where the queries wait.
//
//   bound    count_max queries with bytes_max in total; more are overloaded
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <mutex>

#include "actors/result.hpp"

namespace troupe::groups {

class waiting_queries : public std::enable_shared_from_this<waiting_queries> {
 public:
  /// Below the pending requests of one connection, which must leave room for commands.
  static constexpr std::size_t count_max = 10'000;
  static constexpr std::size_t bytes_max = 64U << 20U;

  /// The query keeps its place until the promise is completed. Null: `done` has got the error.
  [[nodiscard]] actors::promise_ptr admit(std::size_t bytes, completion done,
                                          actors::shared_error if_dropped);
  /// Fails these queries, and all later ones, with shutting_down.
  void drain();

 private:
  std::mutex guard_;
  std::list<std::weak_ptr<actors::promise>> waiting_;
  std::size_t bytes_ = 0;
  bool is_draining_ = false;
};

}  // namespace troupe::groups
