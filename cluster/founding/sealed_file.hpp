// sealed_file: a small file of the data directory that holds one sealed record, whose key is the
// file's name. Both functions block. docs/specification/disk-format.md#data-directory.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <utility>

#include "codec/decode_error.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/sealed_record.hpp"

namespace troupe::groups {

inline persistence::status write_sealed(const std::string& path, std::string_view key,
                                        std::string body) {
  return persistence::replace_file(path, persistence::seal(key, std::move(body)));
}

/// An empty value if there is no such file. Fails with the reason, and `remedy` if it is corrupt.
template <class Value>
raft::expected<Value, std::string> read_sealed(
    const std::string& path, std::string_view key,
    raft::expected<Value, codec::decode_error> (*decode)(std::string_view),
    const char* remedy = "remove it and restart") {
  std::error_code unknown;
  if (!std::filesystem::exists(path, unknown) && !unknown) return Value{};
  const auto text = persistence::read_file(path);
  if (!text) return raft::unexpected(text.error().message());
  const auto body = persistence::unseal(key, *text);
  if (!body) return raft::unexpected(path + " is corrupt; " + remedy);
  auto value = decode(*body);
  if (!value) return raft::unexpected(path + ": " + value.error().what);
  return std::move(*value);
}

}  // namespace troupe::groups
