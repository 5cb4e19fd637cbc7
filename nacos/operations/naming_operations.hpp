// naming_operations: registers and removes instances and lists services, for HTTP and gRPC.
// Persistent instances go through their Raft group; ephemeral ones stay on this node.
// nacos/behaviour#registration, #kinds. Independent of transports.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "nacos/operations/naming_requests.hpp"
#include "nacos/operations/naming_services.hpp"
#include "nacos/operations/naming_writes.hpp"

namespace troupe::http {

class naming_operations {
 public:
  naming_operations(const view_ptr& view, naming_services services, const server_options& options)
      : services_(std::move(services)), writes_(view, options) {}

  /// Registers either kind. If `r` does not specify one, the operator's switch decides.
  void register_instance(const caller& by, registration r, const std::function<void()>& then,
                         const propose_options& options = {});
  /// Registers an ephemeral instance that heartbeats keep alive.
  std::optional<refusal> register_ephemeral(registration r);
  /// Replaces the ephemeral instances that a connection has in one service.
  std::optional<refusal> publish(const std::string& connection, const naming::service_key& service,
                                 std::vector<registration> instances);
  void deregister_persistent(const caller& by, const registration& r,
                             const std::function<void()>& then,
                             const propose_options& options = {});

 private:
  void propose(const caller& by, std::string_view verb, const registration& r,
               const processors::naming::stamp& stamp, const std::function<void()>& then,
               const propose_options& options) const;

  naming_services services_;
  naming_writes writes_;
};

/// Nacos's exact text for an instance of the wrong kind. `is_persistent` is the service's kind.
std::string mixing_text(const naming::service_key& s, bool is_persistent);

struct naming_page {
  std::uint64_t number = 1;  ///< from 1
  std::uint64_t size = 1;

  /// Whether the item with this index, counted from 0, is on the page.
  [[nodiscard]] bool holds(std::uint64_t at) const { return at / size == number - 1; }
};

struct service_names {
  std::uint64_t count = 0;  ///< on all pages
  std::vector<std::string> names;
};

/// Lists the services of the request's namespace and group. Scans the namespace if a service was
/// created or removed since the last list.
service_names list_service_names(const naming::catalogue& all, const service_request& r,
                                 const naming_page& page);

}  // namespace troupe::http
