// token_messages: the commands and records of service tokens, which exist from feature level 4, and
// the command that signs out. Structs own no texts. Independent of HTTP and of how tokens are made.
// token_messages.cpp has the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"

namespace troupe::processors::auth {

constexpr std::size_t token_name_bytes_max = 128;
constexpr std::size_t token_hash_bytes = 64;
constexpr std::size_t tokens_per_user_max = 100;

// Verbs are texts in the log: never change.
constexpr std::string_view token_verb_prefix = "TOKEN_";
constexpr std::string_view verb_token_add = "TOKEN_ADD";  ///< refused if the name exists
constexpr std::string_view verb_token_remove = "TOKEN_REMOVE";
constexpr std::string_view verb_token_sign_out = "TOKEN_SIGN_OUT";  ///< from level 8; idempotent

struct token_record {
  std::string_view hash;  ///< SHA-256 of the token, in hexadecimal
  std::uint64_t created_ms = 0;
  friend bool operator==(const token_record&, const token_record&) = default;
};

/// The reply is a write_reply.
struct token_command {
  std::string_view verb;
  std::string_view user;
  std::string_view name;      ///< empty for verb_token_sign_out
  token_record record{};      ///< only for verb_token_add
  std::uint64_t sign_in = 0;  ///< only for verb_token_sign_out
  friend bool operator==(const token_command&, const token_command&) = default;
};

/// The refusal below level 4, which is what a release without tokens replies.
std::string refusal_below_level(std::string_view verb);

std::string encode_token_command(const token_command& c);
std::string encode_token_record(const token_record& r);
raft::expected<token_command, codec::decode_error> decode_token_command(std::string_view bytes);
raft::expected<token_record, codec::decode_error> decode_token_record(std::string_view bytes);

}  // namespace troupe::processors::auth
