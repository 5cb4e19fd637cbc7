// exposure: what a port needs before it may listen beyond loopback. The server and the library
// share this rule, and each words the result with the names of its own settings.
#pragma once

#include <cstdint>
#include <string_view>

#include "actors/tls/settings.hpp"
#include "codec/address.hpp"

namespace troupe::actors {

enum class missing_protection : std::uint8_t { none, tls, tls_for_clients, authentication };

/// The first protection that a port at `address` is missing.
inline missing_protection missing_protection_at(std::string_view address, const tls_settings& tls,
                                                bool authenticates) {
  if (codec::is_loopback(address)) return missing_protection::none;
  if (tls.certificate.empty()) return missing_protection::tls;
  if (tls.mode != tls_mode::all) return missing_protection::tls_for_clients;
  return authenticates ? missing_protection::none : missing_protection::authentication;
}

}  // namespace troupe::actors
