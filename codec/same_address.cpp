#include "codec/same_address.hpp"

#include <algorithm>
#include <array>
#include <string>

#include "codec/address.hpp"

namespace troupe::codec {
namespace {

constexpr std::string_view local_name = "localhost";
constexpr std::string_view local_v4 = "127.0.0.1";
constexpr std::string_view local_v6 = "::1";

/// A connection to a wildcard goes to loopback.
std::string ip_text(int family, const void* bytes) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  const std::string_view ip = inet_ntop(family, bytes, text.data(), text.size());
  if (ip == "0.0.0.0") return std::string(local_v4);
  return std::string(ip == "::" ? local_v6 : ip);
}

std::string canonical_host(std::string host) {
  const auto zone_at = std::min(host.find('%'), host.size());
  if (in6_addr v6{}; inet_pton(AF_INET6, host.substr(0, zone_at).c_str(), &v6) == 1) {
    constexpr std::size_t mapped_at = 12;
    if (IN6_IS_ADDR_V4MAPPED(&v6)) return ip_text(AF_INET, &v6.s6_addr[mapped_at]);
    return ip_text(AF_INET6, &v6) + host.substr(zone_at);
  }
  // Like the resolver, this also reads 127.1 and 0x7f000001.
  if (in_addr v4{}; inet_aton(host.c_str(), &v4) != 0) return ip_text(AF_INET, &v4);
  for (auto& c : host) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  if (host.ends_with('.')) host.pop_back();
  // RFC 6761 §6.3.
  return host.ends_with(".localhost") ? std::string(local_name) : host;
}

}  // namespace

bool is_same_host(std::string_view a, std::string_view b) {
  const auto first = split_address(a);
  const auto second = split_address(b);
  if (!first || !second) return a == b;
  const auto one = canonical_host(first->host);
  const auto other = canonical_host(second->host);
  const auto names = [](const std::string& name, const std::string& ip) {
    return name == local_name && (ip == local_v4 || ip == local_v6);
  };
  return one == other || names(one, other) || names(other, one);
}

bool is_same_address(std::string_view a, std::string_view b) {
  const auto first = split_address(a);
  const auto second = split_address(b);
  if (!first || !second) return a == b;
  return std::stoul(first->port) == std::stoul(second->port) && is_same_host(a, b);
}

bool is_local_address(std::string_view address) {
  const auto at = split_address(address);
  if (!at) return false;
  const auto host = canonical_host(at->host);
  const bool is_v4 = host.find_first_not_of("0123456789.") == std::string::npos;
  return host == local_name || host == local_v6 || (is_v4 && host.starts_with("127."));
}

}  // namespace troupe::codec
