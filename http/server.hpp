// server: the HTTP interface of a node (docs/reference/http.md) on one port. Knows nothing of Raft,
// disks and configuration files; groups are asked through cluster_view.
//
// Runs on the io_context that it is given, with as many threads as call run() there: a connection
// has a strand and no thread of its own. Bounds: connections_max connections, which tenants share
// (actors/links/client_slots.hpp), each with one request in work; a request is at most
// header_bytes_max + body_bytes_max. Beyond a bound the connection is answered and closed.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/queue_table.hpp"
#include "groups/cluster_view.hpp"
#include "groups/peers/rejection.hpp"
#include "http/access/access_services.hpp"
#include "http/cluster/cluster_services.hpp"
#include "http/extension.hpp"
#include "http/wire/request_counts.hpp"
#include "http/wire/server_options.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"
#include "troupe/processor.hpp"

namespace boost::asio {
class io_context;
}

namespace troupe::groups {
class cluster_directory;
}

namespace troupe::http {

/// What handlers stand on beside the groups; apps/ and the tests make it.
struct server_parts {
  access_services access;
  cluster_services cluster;
  std::vector<extension> extensions{};
  /// Which nodes are refused at present, and why, for people; empty: none.
  std::function<std::vector<std::string>()> conflicts = {};
  /// Of HTTP and of gRPC; never null.
  std::shared_ptr<request_counts> requests = std::make_shared<request_counts>();
  std::map<std::string, text_form> forms{};  ///< of the groups that can be called with text
  /// Of HTTP and of gRPC; never null.
  std::shared_ptr<actors::queue_table> queues = std::make_shared<actors::queue_table>();
  /// The same as `conflicts`, for programs; empty: not reported.
  std::function<std::vector<groups::rejection>()> rejections = {};
  /// Null: every group is on every node.
  std::shared_ptr<groups::cluster_directory> directory{};
};

class server {
 public:
  /// `io` must outlive the server and every completion that the view's groups still owe.
  server(boost::asio::io_context& io, server_options options, std::shared_ptr<cluster_view> view,
         const server_parts& parts);
  ~server();  ///< stops
  server(const server&) = delete;
  server& operator=(const server&) = delete;

  /// Binds and listens. The error names the setting, its value and what to do. Called once.
  raft::expected<void, error> start();
  /// Closes the port, answers those who wait for a change, and lets each connection end with the
  /// answer that it is owed. From any thread.
  void drain();
  /// After drain(): blocks until every request that had come is answered, or for `patience`.
  void await_answers(std::chrono::milliseconds patience);
  /// Closes the port and every connection; unanswered requests get no answer. From any thread.
  void stop();

  [[nodiscard]] std::uint16_t port() const;  ///< that start() bound; 0 before
  [[nodiscard]] std::size_t connections() const;
  [[nodiscard]] std::size_t connections_max() const;
  /// Method and pattern of each route: "/kv/v1/{...}".
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> routes() const;

 private:
  class core;
  std::shared_ptr<core> core_;
};

}  // namespace troupe::http
