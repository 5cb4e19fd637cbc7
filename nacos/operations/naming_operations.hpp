// naming_operations: registers and removes instances and lists services, for HTTP and gRPC.
// Persistent instances go through their Raft group; ephemeral ones stay on this node.
// nacos/behaviour#registration, #kinds. Independent of transports.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "nacos/operations/naming_catch_up.hpp"
#include "nacos/operations/naming_requests.hpp"
#include "nacos/operations/naming_services.hpp"
#include "nacos/operations/naming_writes.hpp"

namespace troupe::http {

class naming_operations : public std::enable_shared_from_this<naming_operations> {
 public:
  /// `write_timeout` includes the time to catch up.
  naming_operations(const view_ptr& view, naming_services services, const server_options& options,
                    std::chrono::milliseconds write_timeout = propose_options{}.timeout);

  /// Registers either kind. If `r` does not specify one, the operator's switch decides.
  void register_instance(const caller& by, registration r, const std::function<void()>& then);
  /// Registers an ephemeral instance that heartbeats keep alive. Does not catch up.
  std::optional<refusal> register_ephemeral(registration r);
  /// Replaces the ephemeral instances that a connection has in one service. A call that waits to
  /// catch up never undoes a later one.
  void publish(const caller& by, const std::string& connection, const naming::service_key& service,
               std::vector<registration> instances, const std::function<void()>& then);
  /// If `r` specifies no kind, removes the ephemeral instance, or else the persistent one.
  void deregister_instance(const caller& by, const registration& r,
                           const std::function<void()>& then);

  [[nodiscard]] const naming_catch_up_ptr& catching_up() const { return catch_up_; }

 private:
  /// A call of publish(): its connection, its service and its number in order of arrival.
  using publication = std::tuple<std::string, naming::service_key, std::uint64_t>;
  struct pending_registration;
  using pending_ptr = std::shared_ptr<pending_registration>;

  [[nodiscard]] bool is_ephemeral(const naming::service_key& service) const;
  [[nodiscard]] bool is_ephemeral(const registration& r) const;
  /// Whether TRY_ADD can express `r` and will probably succeed. The catalogue may be stale: if the
  /// group rejects it, nothing is written, and the node catches up and decides again. A
  /// registration that needs a snowflake id always catches up, because it reuses the stored id.
  [[nodiscard]] bool can_skip_catch_up(const registration& r) const;
  void register_persistent(const caller& by, registration r, const std::function<void()>& then);
  void register_after_catch_up(const caller& by, const pending_ptr& p);
  void register_now(const caller& by, registration r, const std::function<void()>& then,
                    std::chrono::milliseconds timeout);
  void publish_now(const caller& by, const publication& id, bool has_waited,
                   std::vector<registration> instances, const std::function<void()>& then);
  void propose(const caller& by, std::string_view verb, const registration& r,
               const processors::naming::stamp& stamp, const std::function<void()>& then,
               std::chrono::milliseconds timeout) const;

  view_ptr view_;
  naming_services services_;
  naming_writes writes_;
  std::chrono::milliseconds write_timeout_;
  naming_catch_up_ptr catch_up_;
  std::atomic<std::uint64_t> publications_{0};
  std::mutex publish_mutex_;
  /// Those that are catching up, which limits them, unless a later one has replaced them.
  std::set<publication> waiting_;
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
