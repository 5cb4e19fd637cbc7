// connected: implements connected_clients, through which HTTP routes list this node's gRPC clients
// and redirect them to other nodes. Independent of routes.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "nacos/grpc/requests/client_redirects.hpp"
#include "nacos/grpc/requests/config_watchers.hpp"
#include "nacos/grpc/requests/service_subscribers.hpp"
#include "nacos/grpc/requests/session_table.hpp"
#include "nacos/naming/connected_clients.hpp"
#include "nacos/naming/ephemeral_instances.hpp"

namespace troupe::grpc {

class connected final : public http::connected_clients {
 public:
  struct parts {
    std::shared_ptr<session_table> sessions;
    std::shared_ptr<service_subscribers> subscribers;
    std::shared_ptr<config_watchers> watchers;
    std::shared_ptr<const naming::ephemeral_instances> ephemeral;
    std::shared_ptr<client_redirects> redirects;
    std::function<std::vector<std::string>()> elsewhere;
    std::function<std::uint64_t()> steady_ms;
  };

  explicit connected(parts of) : of_(std::move(of)) {}

  [[nodiscard]] std::vector<http::connected_client> all() const override;
  [[nodiscard]] std::optional<http::connected_client> find(std::string_view id) const override;
  [[nodiscard]] std::size_t count() const override { return of_.sessions->size(); }
  [[nodiscard]] std::vector<publication> published_by(std::string_view id) const override;
  [[nodiscard]] std::vector<naming::subscriber> subscribers(
      const naming::service_key& key) const override {
    return of_.subscribers->subscribers(key);
  }
  [[nodiscard]] std::vector<naming::service_key> subscribed_by(std::string_view id) const override;
  [[nodiscard]] naming::push_counts pushes() const override { return of_.subscribers->counts(); }
  [[nodiscard]] std::vector<std::string> listeners(const std::string& key) const override {
    return of_.watchers->listeners(key);
  }
  [[nodiscard]] std::vector<std::string> listened_by(std::string_view ip) const override {
    return of_.watchers->listened_by(ip);
  }
  [[nodiscard]] std::vector<std::string> elsewhere() const override {
    return of_.elsewhere ? of_.elsewhere() : std::vector<std::string>();
  }
  /// The most recently connected clients are redirected.
  void send_away_all_but(std::size_t left, const std::string& to) override;
  bool send_away(std::string_view id, const std::string& to) override;

 private:
  const parts of_;
};

}  // namespace troupe::grpc
