// first_schemas: gives a new tenant its schema during a rolling upgrade. A program knows only the
// schema of its own version, but the tenant needs that of the active one, which may be older. So
// its leader borrows that from another tenant on the node, or else from another node. Independent
// of what a schema says. Thread-safe and non-blocking.
//
//   serves and sends   `#schema APP`
//   bound              one schema
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "durable/host/local_replicas.hpp"

namespace troupe::durable {

/// Create it with std::make_shared.
class first_schemas : public std::enable_shared_from_this<first_schemas> {
 public:
  first_schemas(std::shared_ptr<const app_definition> app, host_services node,
                std::shared_ptr<const local_replicas> replicas)
      : app_(std::move(app)), node_(std::move(node)), replicas_(std::move(replicas)) {}

  /// From now on, other nodes can borrow from this one.
  void serve();
  /// One attempt to store the schema of this version in the group. It reports no outcome.
  void declare(const std::string& group, std::uint32_t version);

 private:
  /// Encoded; empty if this node has none of that version.
  [[nodiscard]] std::string find(std::uint32_t version);
  void keep(std::uint32_t version, std::string encoded);
  void propose(const std::string& group, std::string encoded) const;
  /// Takes a version in decimal, and responds with what find() returns.
  [[nodiscard]] std::string part() const { return "#schema " + app_->name; }

  const std::shared_ptr<const app_definition> app_;
  const host_services node_;
  const std::shared_ptr<const local_replicas> replicas_;

  std::mutex mutex_;
  std::pair<std::uint32_t, std::string> last_found_;  ///< its version, and its bytes
};

/// As this node's view of the directory has it; 0 if that does not have the app.
std::uint32_t active_version_of(const host_services& node, const std::string& app);

}  // namespace troupe::durable
