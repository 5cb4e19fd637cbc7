#include "codec/credentials.hpp"

#include "codec/hello.hpp"
#include "codec/limits.hpp"
#include "codec/packing.hpp"
#include "codec/tape.hpp"

namespace troupe::codec {
namespace {

constexpr std::size_t credential_tokens_max = 64;
constexpr std::uint32_t credential_fields = 2;
/// The field count of a hello with credentials; see docs/specification/wire-format.md.
constexpr std::uint32_t fields_with_credentials = 12;

credentials take_credentials(cursor& c) {
  credentials found;
  const auto count = c.array("hello", 6, 32);
  const auto protocol = c.number("hello.protocol", UINT32_MAX);
  if (protocol != protocol_version || count < fields_with_credentials) return found;
  static_cast<void>(c.text("hello.cluster", cluster_bytes_max));
  for (const auto* field : {"hello.node", "hello.target", "hello.incarnation"}) {
    static_cast<void>(c.number(field));
  }
  static_cast<void>(c.text("hello.address", address_bytes_max));
  for (const auto* field : {"hello.birth", "hello.level", "hello.group", "hello.lineage"}) {
    static_cast<void>(c.number(field));
  }
  found.user = c.text("hello.user", user_bytes_max);
  found.secret = c.text("hello.secret", secret_bytes_max);
  return found;
}

}  // namespace

std::string encode(const hello& h, const credentials& by) {
  auto out = encode(h);
  if (by.secret.empty()) return out;
  // msgpack has the number of fields of a short array in its first byte.
  out.front() = static_cast<char>(out.front() + credential_fields);
  string_sink sink{out};
  string_packer p(sink);
  pack_text(p, cut_text(by.user, user_bytes_max));
  pack_text(p, cut_text(by.secret, secret_bytes_max));
  return out;
}

raft::expected<credentials, decode_error> decode_credentials(std::string_view hello_body) {
  return decode_whole(hello_body, "hello", credential_tokens_max, take_credentials);
}

}  // namespace troupe::codec
