// send_off: clients that are to connect to another node: when each is told, and when the connection
// of one who stayed is ended. Told the time; knows neither messages nor sockets.
//
// Many are told one after the other, so that they do not arrive together. Who understands it has
// left by himself when his time is over; others connect anew once their stream has ended.
//
// From any thread. Bound: the clients that are connected.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "nacos/grpc/requests/session.hpp"

namespace troupe::grpc {

class send_off {
 public:
  struct options {
    std::uint64_t spread_ms = 2'000;  ///< until the last of them is told
    std::uint64_t stay_ms = 2'000;    ///< for whom was told
  };
  struct client {
    std::weak_ptr<session> who;
    std::string to;  ///< host:port of HTTP, as the client's list of servers has it; empty: any
  };
  struct steps {
    std::vector<client> told;
    std::vector<client> ended;
  };

  explicit send_off(options limits) : options_(limits) {}
  send_off() : send_off(options()) {}

  /// `time_ms` from any beginning.
  void add(const std::vector<session_ptr>& who, const std::string& to, std::uint64_t time_ms);
  /// What is due by now, once.
  steps due(std::uint64_t time_ms);

 private:
  const options options_;
  std::mutex mutex_;
  std::multimap<std::uint64_t, client> to_tell_;
  std::multimap<std::uint64_t, client> to_end_;
};

}  // namespace troupe::grpc
