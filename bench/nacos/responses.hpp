// responses: finds what the loads check in a response. Independent of sockets. It searches for text
// instead of parsing JSON, which would cost more than the server spends on the response.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::bench::nacos {

/// Identifies a write. It is part of each configuration, and of the metadata of an instance.
struct stamp {
  std::uint64_t key = 0;
  std::uint64_t version = 0;
};
constexpr std::string_view stamp_prefix = "stamp-";
/// Requests are encoded with these, which are then overwritten by digits.
constexpr std::string_view key_placeholder = "KKKKKKKK";
constexpr std::string_view version_placeholder = "VVVVVVVVVVVVVVVV";

/// The text after the first occurrence of `word`.
std::optional<std::string_view> after(std::string_view text, std::string_view word);
bool has_type(std::string_view grpc_message, std::string_view type);
/// Exactly one gRPC message, which is no ErrorResponse and has the result code 200.
bool is_grpc_success(std::string_view body);
std::size_t count_hosts(std::string_view list);

/// Takes the next stamp from the start of `text`, and leaves the text after it.
std::optional<stamp> take_stamp(std::string_view& text);
bool contains_stamp(std::string_view text, stamp wanted);

/// The start of `bytes`, fit for a JSON string.
std::string printable(std::string_view bytes);

}  // namespace troupe::bench::nacos
