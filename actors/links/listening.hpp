// listening: opens a port on every local address of a host name: "localhost" has two, and a client
// may try either.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::actors {

using listening_sockets = std::vector<boost::asio::ip::tcp::acceptor>;

struct not_listening {
  std::string unresolved;         ///< the DNS error; empty if the host was resolved
  boost::system::error_code why;  ///< otherwise the socket error
};

/// Returns at least one socket, all with the same port; port 0 picks a free one. Addresses that
/// this machine does not have are skipped if there is another. Blocks during the DNS lookup.
raft::expected<listening_sockets, not_listening> listen_everywhere(
    const boost::asio::any_io_executor& executor, const std::string& host, std::uint16_t port);

}  // namespace troupe::actors
