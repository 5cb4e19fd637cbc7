// http_cluster: simulated nodes that host worker apps and serve the real HTTP routes of apps and
// workers. Independent of the pipe, and of what the requests mean.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "apps/simulator/nodes/node_world.hpp"
#include "http/wire/exchange.hpp"

namespace troupe::simulated {

using header_list = std::vector<std::pair<std::string, std::string>>;

struct sent_request {
  node_id to{};
  std::string client{};  ///< a worker or a client, which has one connection to each node
  std::string method{};
  std::string target{};
  header_list headers{};
  std::string body{};
};

enum class delivery : std::uint8_t {
  responded,
  part,         ///< of a streamed response; more follows
  unreachable,  ///< the node has not got the request
  broken,       ///< the node has stopped since
};

class http_cluster : public node_world {
 public:
  using response_callback = std::function<void(delivery, const http::response&)>;

  /// Returns once the cluster is founded. `time` is that of its wall clocks then.
  http_cluster(std::uint64_t seed, std::uint32_t nodes, duration time, bool is_verbose);
  ~http_cluster();
  http_cluster(const http_cluster&) = delete;
  http_cluster& operator=(const http_cluster&) = delete;

  [[nodiscard]] const node_set& members() const { return members_; }
  /// Calls `done` from later events, unless the request is cancelled: for each part of a stream,
  /// and then once more. Returns its ID.
  std::uint64_t send(sent_request request, response_callback done);
  /// The client no longer waits.
  void cancel(std::uint64_t request);
  /// The client's process has ended.
  void disconnect(const std::string& client);

  // These do nothing if the node is already in that state.
  void kill(node_id id);
  void restart(node_id id);
  /// From its peers. Clients still reach it.
  void set_isolated(node_id id, bool is_isolated);
  /// When the latest of these faults began or ended, or a client disconnected.
  [[nodiscard]] duration last_fault() const { return last_fault_; }

 private:
  class connected_exchange;
  struct pending {
    node_id to;
    std::string client;
    response_callback done;
    std::weak_ptr<connected_exchange> served{};
    duration last_delivery{};  ///< a connection keeps the order of its parts
  };
  struct node_routes;

  duration latency();
  void arrive(std::uint64_t id, sent_request request);
  void deliver(std::uint64_t id, delivery how, http::response response = {});

  node_set members_;
  node_set isolated_;
  std::map<node_id, std::weak_ptr<node_routes>> routes_;
  std::map<std::uint64_t, pending> pending_;
  std::uint64_t last_request_ = 0;
  duration last_fault_ = -std::chrono::hours{1};
};

}  // namespace troupe::simulated
