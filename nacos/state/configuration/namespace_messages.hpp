// namespace_messages: the commands that change Nacos namespaces (isolation units of services and
// configurations), and their replies. Structs own no texts: those point into what the caller
// holds, or into the bytes that were decoded. Knows nothing of HTTP and of how namespaces are
// stored. nacos/behaviour#namespaces.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"

namespace troupe::processors::spaces {

// Limits in bytes. The HTTP interface checks Nacos's own limits, which count characters.
constexpr std::size_t id_bytes_max = 128;
constexpr std::size_t show_name_bytes_max = 1'024;
constexpr std::size_t description_bytes_max = 1'024;
constexpr std::size_t namespaces_max = 10'000;

/// Exists without being stored and can be neither added, changed nor removed.
constexpr std::string_view default_id = "public";

// Verbs are texts in the log: never change.
constexpr std::string_view verb_prefix = "NAMESPACE_";
constexpr std::string_view verb_add = "NAMESPACE_ADD";        ///< refused when the id exists
constexpr std::string_view verb_update = "NAMESPACE_UPDATE";  ///< refused when it does not
constexpr std::string_view verb_remove = "NAMESPACE_REMOVE";  ///< idempotent

struct record {
  std::string_view show_name;
  std::string_view description;
  friend bool operator==(const record&, const record&) = default;
};

struct command {
  std::string_view verb;
  std::string_view id;
  spaces::record record;  ///< empty for verb_remove
  friend bool operator==(const command&, const command&) = default;
};

struct write_reply {
  bool changed = false;  ///< false: the state was as asked for already
  friend bool operator==(const write_reply&, const write_reply&) = default;
};

std::string encode(const command& c);
std::string encode(const write_reply& r);
/// As it stands in the state. On disk.
std::string encode_record(const record& r);

/// Limits are checked here.
raft::expected<command, codec::decode_error> decode_command(std::string_view bytes);
raft::expected<write_reply, codec::decode_error> decode_write_reply(std::string_view bytes);
raft::expected<record, codec::decode_error> decode_record(std::string_view bytes);

}  // namespace troupe::processors::spaces
