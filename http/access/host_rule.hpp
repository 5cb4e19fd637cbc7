// host_rule: the defence against DNS rebinding. A page whose own host name starts to resolve to
// loopback is same-origin with the node, and only the Host header shows it. Independent of users
// and routes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::http {

struct host_rule {
  std::uint16_t port = 0;          ///< the node's HTTP port; 0: every host is accepted
  std::vector<std::string> names;  ///< besides IP addresses and private names; "*" is any name

  /// `host` is the value of the Host header. One with another port came through a proxy or tunnel,
  /// because a browser names the port to which it connects.
  [[nodiscard]] bool accepts(std::string_view host) const;
};

}  // namespace troupe::http
