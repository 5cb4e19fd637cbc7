// client: access to a cluster's groups from a process that is not a node. It finds leaders,
// pipelines and batches requests, and retries only those that were not applied. Independent of
// processors.
//
// A client logs to spdlog's default logger only if the program has installed a named one.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "raft/expected.hpp"
#include "troupe/group.hpp"
#include "troupe/kinds.hpp"
#include "troupe/tls.hpp"

namespace troupe {

struct client_options {
  std::vector<std::string> endpoints;  ///< peer addresses as host:port; one live node is enough
  std::string cluster;                 ///< the expected cluster name; empty: any
  std::size_t threads = 1;             ///< for I/O and completions; 0: half of the cores
  std::string user;                    ///< required if nodes run with --auth
  std::string password;                ///< the user's password; without a user, an access token
  /// Null: no TLS. Otherwise the value of tls_context::load({.authority = "ca.pem"}), where
  /// an empty authority trusts the system's CAs.
  tls_ptr tls{};
};

/// Thread-safe. Only the destructor blocks. Its base creates, removes and lists groups. It follows
/// a group that moves, so it must be able to reach every node's peer address.
class client : public group_catalog {
 public:
  /// Returns at once and connects in the background; requests wait for a connection until their
  /// timeout. Fails with invalid_argument if there is no endpoint or one is not host:port. If the
  /// nodes reject the credentials, requests fail at their timeout with refused and access_denied.
  static raft::expected<std::unique_ptr<client>, error> connect(client_options options);
  /// Completes every request in flight, possibly with outcome_unknown, and joins the threads. In a
  /// completion it cannot, and aborts the process with a message.
  ~client() override;
  client(const client&) = delete;
  client& operator=(const client&) = delete;

  /// A handle to the group. If the group does not exist, its requests fail with unknown_group.
  [[nodiscard]] troupe::group group(const std::string& name);
  /// Transfers the group's leadership to `peer`: a node ID in decimal, or a peer address.
  void transfer(const std::string& group, const std::string& peer, completion done);

  /// Internal.
  class internals;
  [[nodiscard]] internals& inside() { return *internals_; }

 private:
  explicit client(std::shared_ptr<internals> parts);
  void ask_catalog(const codec::catalog_request& request, std::chrono::milliseconds timeout,
                   completion done) override;

  std::shared_ptr<internals> internals_;
};

}  // namespace troupe
