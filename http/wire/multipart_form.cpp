#include "http/wire/multipart_form.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace troupe::http {

namespace {

constexpr std::string_view line_end = "\r\n";

/// Removes and returns the text before `end`, and removes `end`. Empty if `end` is not found.
std::optional<std::string_view> take_until(std::string_view& text, std::string_view end) {
  const auto at = find_bytes(text, end);
  if (at == std::string_view::npos) return std::nullopt;
  const auto before = text.substr(0, at);
  text.remove_prefix(at + end.size());
  return before;
}

/// The value of `name` in `form-data; name="a;b"; filename=c`. RFC 7578 §4.2: browsers write %22
/// for a quotation mark in it, others \".
std::optional<std::string> attribute(std::string_view header, std::string_view name) {
  while (take_until(header, ";")) {
    auto rest = trimmed(header);
    const auto equals = rest.find('=');
    if (equals == std::string_view::npos) return std::nullopt;
    const bool is_it = equal_ignoring_case(trimmed(rest.substr(0, equals)), name);
    rest.remove_prefix(equals + 1);
    const bool is_quoted = rest.starts_with('"');
    std::string value;
    std::size_t at = is_quoted ? 1 : 0;
    for (; at < rest.size() && rest[at] != (is_quoted ? '"' : ';'); ++at) {
      if (is_quoted && rest[at] == '\\' && at + 1 < rest.size()) ++at;
      value += rest[at];
    }
    if (is_it) return is_quoted ? value : std::string(trimmed(value));
    header = rest.substr(std::min(at, rest.size()));
  }
  return std::nullopt;
}

std::optional<std::string> name_of_part(std::string_view head) {
  while (const auto line = take_until(head, line_end)) {
    const auto colon = line->find(':');
    if (colon == std::string_view::npos) continue;
    if (equal_ignoring_case(line->substr(0, colon), "Content-Disposition")) {
      return attribute(line->substr(colon + 1), "name");
    }
  }
  return std::nullopt;
}

}  // namespace

void add_multipart(parameters& to, std::string_view content_type, std::string_view body) {
  visit_multipart(content_type, body, std::string_view::npos,
                  [&to](std::string name, std::string_view value) {
                    to.add(std::move(name), std::string(value));
                  });
}

void visit_multipart(std::string_view content_type, std::string_view body,
                     std::size_t head_bytes_max,
                     const std::function<void(std::string name, std::string_view value)>& visit) {
  const auto type = trimmed(content_type.substr(0, content_type.find(';')));
  const auto boundary = attribute(content_type, "boundary");
  if (!equal_ignoring_case(type, "multipart/form-data") || !boundary || boundary->empty()) return;
  // RFC 2046 §5.1.1: a delimiter begins a line, and the line end before it belongs to it.
  const auto delimiter = std::string(line_end) + "--" + *boundary;
  const auto first = std::string_view(delimiter).substr(line_end.size());
  if (body.starts_with(first)) {
    body.remove_prefix(first.size());
  } else if (!take_until(body, delimiter)) {
    return;
  }
  std::size_t head_bytes = 0;
  while (!body.starts_with("--") && take_until(body, line_end)) {
    const auto part = take_until(body, delimiter);
    if (!part) return;
    const auto head = find_bytes(*part, "\r\n\r\n");
    head_bytes += std::min(head, part->size()) + line_end.size();
    if (head_bytes > head_bytes_max) return;
    if (head == std::string_view::npos) continue;
    if (auto name = name_of_part(part->substr(0, head + line_end.size()))) {
      visit(std::move(*name), part->substr(head + 2 * line_end.size()));
    }
  }
}

}  // namespace troupe::http
