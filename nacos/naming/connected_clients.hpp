// connected_clients: the clients that hold a connection to this node, for routes that list them or
// redirect them to other nodes. Independent of the transport.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "nacos/naming/push/subscriptions.hpp"

namespace troupe::http {

struct connected_client {
  std::string id;       ///< of the connection
  std::string version;  ///< "Nacos-Java-Client:v3.0.3"
  std::string app;
  std::string ip;  ///< the remote address of the connection
  std::uint16_t port = 0;
  std::string said_ip;  ///< the address that the client declares, or else `ip`
  std::uint64_t since_ms = 0;
};

/// Thread-safe and non-blocking.
class connected_clients {
 public:
  connected_clients() = default;
  connected_clients(const connected_clients&) = delete;
  connected_clients& operator=(const connected_clients&) = delete;
  virtual ~connected_clients() = default;

  /// Sorted by id.
  [[nodiscard]] virtual std::vector<connected_client> all() const = 0;
  [[nodiscard]] virtual std::optional<connected_client> find(std::string_view id) const = 0;
  [[nodiscard]] virtual std::size_t count() const = 0;

  struct publication {
    naming::service_key service;
    std::string address;  ///< "ip:port"
  };
  /// Sorted by service.
  [[nodiscard]] virtual std::vector<publication> published_by(std::string_view id) const = 0;
  /// Like naming::subscriptions; a client is identified by its connection id.
  [[nodiscard]] virtual std::vector<naming::subscriber> subscribers(
      const naming::service_key& key) const = 0;
  [[nodiscard]] virtual std::vector<naming::service_key> subscribed_by(
      std::string_view id) const = 0;
  [[nodiscard]] virtual naming::push_counts pushes() const = 0;

  /// The addresses of the clients that listen to a configuration. `key`: see config_key().
  [[nodiscard]] virtual std::vector<std::string> listeners(const std::string& key) const = 0;
  /// The keys that clients at this address listen to.
  [[nodiscard]] virtual std::vector<std::string> listened_by(std::string_view ip) const = 0;

  /// The HTTP addresses of the responsive, ready nodes that clients can be redirected to.
  [[nodiscard]] virtual std::vector<std::string> elsewhere() const = 0;
  /// Asks clients to connect to `to`, or to any other node if it is empty, until `left` remain.
  virtual void send_away_all_but(std::size_t left, const std::string& to) = 0;
  /// False when there is no such client.
  virtual bool send_away(std::string_view id, const std::string& to) = 0;
};

}  // namespace troupe::http
