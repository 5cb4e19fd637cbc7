// credentials: how a native client authenticates. They follow the fields of its hello, and are a
// separate type because hellos are kept in memory. Independent of permissions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"

namespace troupe::codec {

struct hello;

constexpr std::size_t user_bytes_max = 128;
constexpr std::size_t secret_bytes_max = 4'096;

struct credentials {
  std::string user;    ///< empty: the secret is an access token
  std::string secret;  ///< empty: there are none
  friend bool operator==(const credentials&, const credentials&) = default;
};

/// A client's hello.
std::string encode(const hello& h, const credentials& by);
/// Returns empty credentials if the hello has none.
raft::expected<credentials, decode_error> decode_credentials(std::string_view hello_body);

}  // namespace troupe::codec
