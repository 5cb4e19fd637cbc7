// ephemeral_display: where a node's ephemeral instances are shown, and what is known there of those
// of other nodes. A node that is alone shows its own in its catalogue; see copies/ for the others.
// Knows nothing of beats and connections.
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
  host instance;
  /// Rises with each registration, and over all nodes as far as their clocks agree, µs: the latest
  /// one of an address counts.
  std::uint64_t registered_us = 0;
  bool beats = false;  ///< else it lives as long as its client's connection
};

class ephemeral_display {
 public:
  ephemeral_display() = default;
  ephemeral_display(const ephemeral_display&) = delete;
  ephemeral_display& operator=(const ephemeral_display&) = delete;
  virtual ~ephemeral_display() = default;

  /// Registers or replaces what `r.instance.client()` publishes in the service.
  virtual std::optional<ephemeral_refusal> put_ephemeral(const service_key& key,
                                                         ephemeral_registration r) = 0;
  /// False when there was none.
  virtual bool erase_ephemeral(const service_key& key, std::string_view client) = 0;

  /// What a registration at this moment is stamped with, or a little less.
  [[nodiscard]] virtual std::uint64_t now_us() const { return 0; }

  /// This node stops: what ended connections had registered is to stay.
  [[nodiscard]] virtual bool is_leaving() const { return false; }
  /// This node stood still a moment ago: its clients may be at other nodes without its knowing.
  [[nodiscard]] virtual bool is_waking() const { return false; }

  struct elsewhere {
    host_ptr instance;  ///< null: no other node has it from a client that beats
    std::uint64_t registered_us = 0;
    bool is_without_node = false;  ///< nobody hears that node any more: take it over
  };
  /// A client gave a sign of life here for what it registered at another node, which is told.
  virtual elsewhere beaten_here(const service_key&, const std::string& /*address*/) { return {}; }
  /// Likewise when it deregisters. False when no other node has it from a client that beats.
  virtual bool withdrawn_here(const service_key&, const std::string& /*address*/) { return false; }
  /// Addresses of this node's connections that a client has registered or given up at another node
  /// since the last call.
  virtual std::vector<std::pair<service_key, std::string>> take_contested() { return {}; }
};

/// Of a node that is alone.
class own_catalogue final : public ephemeral_display {
 public:
  explicit own_catalogue(std::shared_ptr<catalogue> shown) : catalogue_(std::move(shown)) {}
  std::optional<ephemeral_refusal> put_ephemeral(const service_key& key,
                                                 ephemeral_registration r) override {
    return catalogue_->put_ephemeral(key, std::move(r.instance));
  }
  bool erase_ephemeral(const service_key& key, std::string_view client) override {
    return catalogue_->erase_ephemeral(key, client);
  }

 private:
  const std::shared_ptr<catalogue> catalogue_;
};

}  // namespace troupe::naming
