// The msgpack of these messages, which tests/processors/service_tokens_test.cpp and
// sign_outs_test.cpp pin.
//
//   add      = [1 1 "TOKEN_ADD" user name hash created_ms]
//   remove   = [1 1 "TOKEN_REMOVE" user name]
//   sign_out = [1 1 "TOKEN_SIGN_OUT" user sign_in]
//   record   = [1 4 4 hash created_ms]
#include "processors/configuration/token_messages.hpp"

#include "processors/configuration/account_messages.hpp"
#include "processors/configuration/configuration_part.hpp"
#include "processors/payload.hpp"

namespace troupe::processors::auth {

namespace {

constexpr payload_format token_format{configuration_format};
/// Follows the operations of account_messages.cpp. On disk: never renumber.
constexpr auto token_record_type = token_format.record<token_record>(4U);

}  // namespace

void fields(auto& f, is<token_record> auto& m) {
  f("token hash", m.hash, as::text{token_hash_bytes});
  f.require(m.hash.size() == token_hash_bytes, "token hash: must have 64 digits");
  f("created", m.created_ms);
}

void fields(auto& f, is<token_command> auto& m) {
  f("user", m.user, as::name{user_bytes_max});
  if (m.verb == verb_token_sign_out) {
    f("sign-in", m.sign_in);
    return;
  }
  f("name", m.name, as::name{token_name_bytes_max});
  if (m.verb == verb_token_add) fields(f, m.record);
}

std::string refusal_below_level(std::string_view verb) {
  return "Configuration operation failed. verb: " + std::string(verb) + " is unknown";
}

std::string encode_token_command(const token_command& c) {
  return token_format.command<token_command>(c.verb).encode(c);
}

std::string encode_token_record(const token_record& r) {
  return token_record_type.encode(r);
}

raft::expected<token_command, codec::decode_error> decode_token_command(std::string_view bytes) {
  payload_reader r(bytes, token_format.version, payload_kind::command);
  const auto verb = r.text("verb");
  if (verb != verb_token_add && verb != verb_token_remove && verb != verb_token_sign_out) {
    fail_unknown(r, verb);
  }
  return r.finish(r.read(token_command{verb, {}, {}}));
}

raft::expected<token_record, codec::decode_error> decode_token_record(std::string_view bytes) {
  return token_record_type.decode(bytes);
}

}  // namespace troupe::processors::auth
