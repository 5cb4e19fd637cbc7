#include "bench/nacos/responses.hpp"

#include <charconv>
#include <cstring>

#include "bench/nacos/grpc_wire.hpp"

namespace troupe::bench::nacos {
namespace {

bool take_digits(std::string_view& text, std::size_t count, std::uint64_t& number) {
  if (text.size() < count) return false;
  const auto* end = text.data() + count;
  const bool is_number = std::from_chars(&text[0], end, number).ptr == end;
  text.remove_prefix(count);
  return is_number;
}

}  // namespace

std::optional<std::string_view> after(std::string_view text, std::string_view word) {
  if (text.empty()) return {};
  // Much faster than string_view::find when the first character is common.
  const auto* at = static_cast<const char*>(memmem(&text[0], text.size(), &word[0], word.size()));
  if (at == nullptr) return {};
  return text.substr(at - text.data() + word.size());
}

bool has_type(std::string_view grpc_message, std::string_view type) {
  constexpr std::size_t type_within_bytes = 64;
  return after(grpc_message.substr(0, type_within_bytes), type).has_value();
}

bool is_grpc_success(std::string_view body) {
  if (first_message_bytes(body) != body.size() || has_type(body, "ErrorResponse")) return false;
  const auto rest = after(body, R"("resultCode":200)");
  return rest && (rest->starts_with(',') || rest->starts_with('}'));
}

std::size_t count_hosts(std::string_view list) {
  std::size_t count = 0;
  for (; const auto rest = after(list, R"("ip":)"); ++count) list = *rest;
  return count;
}

std::optional<stamp> take_stamp(std::string_view& text) {
  const auto rest = after(text, stamp_prefix);
  if (!rest) return {};
  text = *rest;
  stamp found;
  if (!take_digits(text, key_placeholder.size(), found.key) ||
      !take_digits(text, version_placeholder.size(), found.version)) {
    return {};
  }
  return found;
}

bool contains_stamp(std::string_view text, stamp wanted) {
  while (const auto found = take_stamp(text)) {
    if (found->key == wanted.key && found->version == wanted.version) return true;
  }
  return false;
}

std::string printable(std::string_view bytes) {
  std::string text(bytes.substr(0, 300));
  for (char& c : text) {
    if (c < ' ' || c > '~' || c == '"' || c == '\\') c = ' ';
  }
  return text;
}

}  // namespace troupe::bench::nacos
