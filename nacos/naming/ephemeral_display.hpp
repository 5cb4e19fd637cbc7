// ephemeral_display: where a node publishes its ephemeral instances and learns about those of other
// nodes. A single node uses its own catalogue; see copies/ for clusters. Independent of heartbeats
// and connections.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "nacos/naming/catalogue.hpp"

namespace troupe::naming {

struct ephemeral_registration {
  host_ptr instance;
  /// In µs. Increases with each registration, also across nodes as far as their clocks agree. The
  /// latest registration of an address wins.
  std::uint64_t registered_us = 0;
  bool beats = false;  ///< otherwise it lives as long as its client's connection
};

class ephemeral_display {
 public:
  ephemeral_display() = default;
  ephemeral_display(const ephemeral_display&) = delete;
  ephemeral_display& operator=(const ephemeral_display&) = delete;
  virtual ~ephemeral_display() = default;

  /// Registers or replaces what `r.instance->client()` publishes in the service.
  virtual std::optional<ephemeral_refusal> put_ephemeral(const service_key& key,
                                                         ephemeral_registration r) = 0;
  /// Returns false if there was no such instance.
  virtual bool erase_ephemeral(const service_key& key, std::string_view client) = 0;

  /// A lower bound for the timestamp of a registration made now.
  [[nodiscard]] virtual std::uint64_t now_us() const { return 0; }

  /// True while this node shuts down: the instances of closed connections must be kept.
  [[nodiscard]] virtual bool is_leaving() const { return false; }
  /// True shortly after the process was suspended: its clients may have moved to other nodes.
  [[nodiscard]] virtual bool is_waking() const { return false; }

  struct elsewhere {
    host_ptr instance;  ///< null: no other node has it from a heartbeat client
    std::uint64_t registered_us = 0;
    bool is_without_node = false;  ///< its node is unreachable: take the instance over
  };
  /// A client sent a heartbeat here for an instance of another node, which is notified.
  virtual elsewhere beaten_here(const service_key&, const std::string& /*address*/) { return {}; }
  /// The same for deregistration. False if no other node has it from a heartbeat client.
  virtual bool withdrawn_here(const service_key&, const std::string& /*address*/) { return false; }
  /// Addresses of this node's connections that were registered or deregistered at another node
  /// since the last call.
  virtual std::vector<std::pair<service_key, std::string>> take_contested() { return {}; }
};

/// The implementation for a single node.
class own_catalogue final : public ephemeral_display {
 public:
  explicit own_catalogue(std::shared_ptr<catalogue> shown) : catalogue_(std::move(shown)) {}
  std::optional<ephemeral_refusal> put_ephemeral(const service_key& key,
                                                 ephemeral_registration r) override {
    return catalogue_->put_ephemeral(key, *r.instance);
  }
  bool erase_ephemeral(const service_key& key, std::string_view client) override {
    return catalogue_->erase_ephemeral(key, client);
  }

 private:
  const std::shared_ptr<catalogue> catalogue_;
};

}  // namespace troupe::naming
