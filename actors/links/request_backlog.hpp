// request_backlog: the requests that a connection has accepted and not yet passed on. They go to
// the service in order and in turns, because one frame can hold thousands. Between turns the thread
// serves other connections, and this one's pings and Raft messages. Independent of sockets. Not
// thread-safe.
//
//   bound    listener_options::requests_max, and the client memory of their frames
#pragma once

#include <chrono>
#include <cstddef>
#include <list>
#include <memory>
#include <vector>

#include "actors/links/peer_listener.hpp"

namespace troupe::actors {

class request_backlog {
 public:
  /// The clock is read after so many requests.
  static constexpr std::size_t slice_requests = 128;
  /// Enough for a large batch of writes. Many small frames add up to a turn, too.
  static constexpr std::chrono::microseconds turn_time{500};

  void add(std::vector<codec::request> requests, std::shared_ptr<reply_sink> sink);
  /// Passes requests on until none is left or the turn is over. True once for each turn that ends:
  /// let others run, and then call next_turn().
  [[nodiscard]] bool serve(peer_service& service);
  void next_turn() { used_ = {}; }
  /// For a connection that has closed. A sink keeps its connection alive.
  void clear() { frames_.clear(); }

 private:
  struct frame {
    std::vector<codec::request> requests;
    std::shared_ptr<reply_sink> sink;
    std::size_t served = 0;

    [[nodiscard]] std::vector<codec::request> take_slice();
  };

  std::list<frame> frames_;                     ///< a deque would cost each idle client half a KiB
  std::chrono::steady_clock::duration used_{};  ///< of this turn
};

}  // namespace troupe::actors
