#include "codec/group_name.hpp"

#include <xxhash.h>

#include <algorithm>
#include <charconv>

namespace troupe::codec {
namespace {

// Not std::isalpha: what is a letter must not depend on a locale.
bool is_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}
bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

}  // namespace

bool is_valid_group_name(std::string_view name) {
  return !name.empty() && name.size() <= group_name_bytes_max && is_letter(name.front()) &&
         std::all_of(name.begin(), name.end(),
                     [](char c) { return is_letter(c) || is_digit(c) || c == '_' || c == '-'; });
}

std::string shard_group_name(std::string_view app, std::uint32_t shard, std::uint32_t shard_count) {
  return shard_count == 1 ? std::string(app) : std::string(app) + ':' + std::to_string(shard);
}

bool is_valid_kind(std::string_view kind) {
  return is_valid_group_name(kind) && kind != "cluster";
}

std::string_view kind_named_by(std::string_view name) {
  const auto colon = name.find(':');
  if (colon == std::string_view::npos) return {};
  const auto kind = name.substr(0, colon);
  const auto key = name.substr(colon + 1);
  const bool is_key =
      !key.empty() && key.size() <= group_key_bytes_max && std::ranges::all_of(key, [](char c) {
        return is_letter(c) || is_digit(c) || c == '.' || c == '_' || c == '-';
      });
  return is_key && is_valid_kind(kind) ? kind : std::string_view{};
}

std::string describe_bare_kind(const std::string& kind) {
  return kind + " is a kind; name one of its groups, as in " + kind + ":KEY";
}

std::string exact_group_name(std::string_view name, raft::group_id id) {
  return std::string(name) + '@' + std::to_string(id.value());
}

name_and_id split_exact_name(std::string_view text) {
  const auto at = text.find('@');
  if (at == std::string_view::npos) return {text, {}};
  const auto* const end = text.data() + text.size();
  std::uint64_t id = 0;
  const auto read = std::from_chars(text.data() + at + 1, end, id);
  const auto name = text.substr(0, at);
  if (read.ptr != end || id == 0 || kind_named_by(name).empty()) return {text, {}};
  return {name, raft::group_id{id}};
}

std::string quoted_group(std::string_view exact_name) {
  return '\'' + std::string(exact_name) + '\'';
}

std::string_view exact_name_quoted_in(std::string_view message, std::string_view name) {
  const auto quote = message.find('\'' + std::string(name) + '@');
  if (quote == std::string_view::npos) return {};
  message.remove_prefix(quote + 1);
  const auto quoted = message.substr(0, message.find('\''));
  return split_exact_name(quoted).id.is_none() ? std::string_view{} : quoted;
}

raft::group_id group_id_of(std::string_view name) {
  if (name == directory_group_name) return raft::group_id{1};
  const std::uint64_t hash = XXH64(name.data(), name.size(), 0);
  // 0 means "none"; the one name in 2^64 that hashes to it shares an id with another one.
  return raft::group_id{hash == 0 ? 1 : hash};
}

}  // namespace troupe::codec
