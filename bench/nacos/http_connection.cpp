#include "bench/nacos/http_connection.hpp"

#include <strings.h>

#include <charconv>
#include <optional>
#include <utility>

namespace troupe::bench::nacos {
namespace {

constexpr std::string_view line_end = "\r\n";

struct response_head {
  std::optional<std::size_t> content_bytes;
  bool is_chunked = false;
  bool closes = false;
};

std::size_t leading_number(std::string_view text, int base) {
  std::size_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number, base);
  return number;
}

bool starts_with_any_case(std::string_view text, std::string_view start) {
  return text.size() >= start.size() && strncasecmp(&text[0], &start[0], start.size()) == 0;
}

/// Each of `lines` has its line end.
response_head parse_head(std::string_view lines) {
  constexpr std::string_view length = "content-length: ";
  response_head head;
  for (; !lines.empty(); lines.remove_prefix(lines.find('\n') + 1)) {
    if (starts_with_any_case(lines, length)) {
      head.content_bytes = leading_number(lines.substr(length.size()), 10);
    }
    head.is_chunked |= starts_with_any_case(lines, "transfer-encoding: chunked");
    head.closes |= starts_with_any_case(lines, "connection: close");
  }
  return head;
}

/// Returns the size of the chunks in `input`, unless the last one is missing.
std::optional<std::size_t> join_chunks(std::string_view input, std::string& joined) {
  joined.clear();
  for (std::size_t at = 0;;) {
    const auto size_end = input.find(line_end, at);
    if (size_end == std::string_view::npos) return {};
    const auto size = leading_number(input.substr(at), 16);
    const auto data_at = size_end + line_end.size();
    at = data_at + size + line_end.size();
    if (size > input.size() || at > input.size()) return {};
    if (size == 0) return at;
    joined += input.substr(data_at, size);
  }
}

}  // namespace

void http_connection::call(std::string_view request, on_response done) {
  began_s_ = now_s();
  done_ = std::move(done);
  call_began();
  output() += request;
}

std::size_t http_connection::consume(std::string_view input) {
  const auto head_end = input.find("\r\n\r\n");
  if (head_end == std::string_view::npos) return 0;
  const auto head = parse_head(input.substr(0, head_end + line_end.size()));
  if (!done_) fail("the server sent a response without a request");
  if (!head.is_chunked && !head.content_bytes) fail("the response has no length");

  const auto body_at = head_end + 2 * line_end.size();
  const auto rest = input.substr(body_at);
  const auto size = head.is_chunked ? join_chunks(rest, joined_chunks_) : head.content_bytes;
  if (!size || *size > rest.size()) return 0;
  if (head.closes) reconnect();
  const auto body = head.is_chunked ? std::string_view(joined_chunks_) : rest.substr(0, *size);
  call_ended();
  std::exchange(done_, {})({input.starts_with("HTTP/1.1 200"), body, now_s() - began_s_});
  return body_at + *size;
}

}  // namespace troupe::bench::nacos
