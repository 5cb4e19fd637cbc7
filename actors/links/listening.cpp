#include "actors/links/listening.hpp"

#include <boost/asio/ip/v6_only.hpp>
#include <utility>

#include "actors/links/name_lookup.hpp"

namespace troupe::actors {

using boost::asio::ip::tcp;

namespace {

/// `alone`: this is the only address of its host name, so [::] may accept IPv4 too.
boost::system::error_code open(tcp::acceptor& socket, const tcp::endpoint& at, bool alone) {
  boost::system::error_code failed;
  socket.open(at.protocol(), failed);
  // A listener that was just stopped must not block the port for minutes.
  if (!failed) socket.set_option(tcp::acceptor::reuse_address(true), failed);
  if (!failed && !alone && at.address().is_v6()) {
    socket.set_option(boost::asio::ip::v6_only(true), failed);
  }
  if (!failed) socket.bind(at, failed);
  if (!failed) socket.listen(boost::asio::socket_base::max_listen_connections, failed);
  return failed;
}

/// A name may resolve to addresses that this machine lacks: containers often have no IPv6.
bool is_not_ours(const boost::system::error_code& failed) {
  return failed == boost::system::errc::address_not_available ||
         failed == boost::asio::error::address_family_not_supported;
}

raft::expected<listening_sockets, not_listening> open_all(
    const boost::asio::any_io_executor& executor, const host_addresses& host, std::uint16_t port) {
  listening_sockets all;
  boost::system::error_code last;
  for (const auto& address : host.found) {
    tcp::acceptor socket(executor);
    const auto failed = open(socket, {address, port}, host.found.size() == 1);
    if (!failed) {
      if (port == 0) port = socket.local_endpoint().port();
      all.push_back(std::move(socket));
    } else if (is_not_ours(failed)) {
      last = failed;
    } else {
      return raft::unexpected(not_listening{{}, failed});
    }
  }
  if (all.empty()) return raft::unexpected(not_listening{{}, last});
  return all;
}

}  // namespace

raft::expected<listening_sockets, not_listening> listen_everywhere(
    const boost::asio::any_io_executor& executor, const std::string& host, std::uint16_t port) {
  constexpr int tries_max = 16;
  const auto known = look_up(host);
  if (known.found.empty()) return raft::unexpected(not_listening{known.why, {}});
  for (int tries = 1;; ++tries) {
    auto opened = open_all(executor, known, port);
    // A port that is free at the first address may be in use at the next; try another one then.
    const bool try_another = port == 0 && !opened && tries < tries_max &&
                             opened.error().why == boost::asio::error::address_in_use;
    if (!try_another) return opened;
  }
}

}  // namespace troupe::actors
