// address: parses and formats host:port, with IPv6 addresses in brackets, as in [::1]:7101. No
// other code does so. Independent of DNS and sockets.
#pragma once

#include <arpa/inet.h>

#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::codec {

struct host_port {
  std::string host;  ///< a name or an address; an IPv6 address without its brackets
  std::string port;  ///< digits
};

/// With or without a zone, as in fe80::1%eth0.
inline bool is_ipv6(std::string_view host) {
  const std::string address(host.substr(0, host.find('%')));
  std::array<unsigned char, sizeof(in6_addr)> bytes{};
  return inet_pton(AF_INET6, address.c_str(), bytes.data()) == 1;
}

/// Strips the brackets from "[::1]"; returns other text unchanged.
inline std::string_view without_brackets(std::string_view host) {
  const bool has_them = host.size() > 2 && host.front() == '[' && host.back() == ']';
  return has_them ? host.substr(1, host.size() - 2) : host;
}

/// Brackets an IPv6 address unless it has brackets; returns other text unchanged.
inline std::string with_brackets(std::string_view host) {
  const std::string plain(without_brackets(host));
  return plain.find(':') == std::string::npos ? plain : '[' + plain + ']';
}

inline std::string join_address(std::string_view host, std::string_view port) {
  return with_brackets(host).append(":").append(port);
}

/// Empty unless the text is host:port with a port from 0 to 65535. An IPv6 address without brackets
/// is split at its last colon, because some clusters were configured that way.
inline std::optional<host_port> split_address(std::string_view text) {
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos || colon == 0 || colon + 1 == text.size()) {
    return std::nullopt;
  }
  std::uint16_t port = 0;
  const auto* end = text.data() + text.size();
  const auto [stop, failed] = std::from_chars(text.data() + colon + 1, end, port);
  if (failed != std::errc{} || stop != end) return std::nullopt;
  const auto host = text.substr(0, colon);
  const auto plain = without_brackets(host);
  const bool must_be_v6 = plain != host || host.find_first_of("[]:") != std::string_view::npos;
  if (must_be_v6 && !is_ipv6(plain)) return std::nullopt;
  return host_port{std::string(plain), std::string(text.substr(colon + 1))};
}

inline bool is_loopback_host(std::string_view host) {
  if (host == "localhost" || host == "::1") return true;
  // RFC 5735: all of 127.0.0.0/8. A name that merely begins so may resolve to anything.
  return host.starts_with("127.") &&
         host.find_first_not_of("0123456789.") == std::string_view::npos;
}

/// Whether only this machine can reach host:port.
inline bool is_loopback(std::string_view address) {
  const auto at = split_address(address);
  return at && is_loopback_host(at->host);
}

}  // namespace troupe::codec
