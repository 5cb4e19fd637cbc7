#include "nacos/naming/probes/prober.hpp"

#include <tuple>

#include "codec/address.hpp"

namespace troupe::naming {

std::string probe_target::label() const {
  return checker.type + ' ' + codec::join_address(host, std::to_string(port));
}

bool probe_target_order::operator()(const probe_target& a, const probe_target& b) const {
  const auto all_of = [](const probe_target& t) {
    const auto& c = t.checker;
    return std::tie(t.host, t.port, c.type, c.path, c.headers, c.expected_code, c.user, c.password,
                    c.command);
  };
  return all_of(a) < all_of(b);
}

}  // namespace troupe::naming
