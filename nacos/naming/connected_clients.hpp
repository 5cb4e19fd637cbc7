// connected_clients: the clients that keep a connection to this node, as routes show them and as
// operators send them to other nodes. Knows nothing of how they are connected.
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
  std::string ip;  ///< of the other end of the connection
  std::uint16_t port = 0;
  std::string said_ip;  ///< what the client believes to have
  std::uint64_t since_ms = 0;
};

/// From any thread; waits for nothing.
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
  /// As of naming::subscriptions; a client is named by its connection's id.
  [[nodiscard]] virtual std::vector<naming::subscriber> subscribers(
      const naming::service_key& key) const = 0;
  [[nodiscard]] virtual std::vector<naming::service_key> subscribed_by(
      std::string_view id) const = 0;
  [[nodiscard]] virtual naming::push_counts pushes() const = 0;

  /// Who listens to a configuration: addresses. `key`: see config_key().
  [[nodiscard]] virtual std::vector<std::string> listeners(const std::string& key) const = 0;
  /// What those at this address listen to: keys.
  [[nodiscard]] virtual std::vector<std::string> listened_by(std::string_view ip) const = 0;

  /// Where they could go: other nodes that are heard and ready, by their addresses of HTTP.
  [[nodiscard]] virtual std::vector<std::string> elsewhere() const = 0;
  /// Asks clients to connect to `to`, or to any other node when it is empty, until `left` stay.
  virtual void send_away_all_but(std::size_t left, const std::string& to) = 0;
  /// False when there is no such client.
  virtual bool send_away(std::string_view id, const std::string& to) = 0;
};

}  // namespace troupe::http
