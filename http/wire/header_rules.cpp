#include "http/wire/header_rules.hpp"

#include "http/wire/error_answer.hpp"

namespace troupe::http {

namespace {

/// RFC 7230 §5.4: exactly one, without characters that end a host name.
bool is_host_right(const request& r, unsigned version) {
  int hosts = 0;
  for (const auto& [name, value] : r.headers) {
    if (!equal_ignoring_case(name, "Host")) continue;
    if (value.find_first_of(" \t,/\\?#@\"<>") != std::string_view::npos) return false;
    ++hosts;
  }
  return hosts == 1 || (hosts == 0 && version == 10);
}

/// RFC 7230 §3.3.1: with any other coding the end of the body is unknown.
bool is_coding_known(const request& r) {
  int codings = 0;
  for (const auto& [name, value] : r.headers) {
    if (!equal_ignoring_case(name, "Transfer-Encoding")) continue;
    if (!equal_ignoring_case(trimmed(value), "chunked")) return false;
    ++codings;
  }
  return codings <= 1;
}

}  // namespace

bool has_folded_line(std::string_view received) {
  if (received.starts_with('\r')) return false;  // only the header's last line is left
  for (auto end = received.find('\n'); end != std::string_view::npos;
       end = received.find('\n', end + 1)) {
    const auto next = received.substr(end + 1, 1);
    if (next == " " || next == "\t") return true;
    if (next == "\r" || next == "\n") return false;  // the header ends there
  }
  return false;
}

std::optional<response> refuse_header(const request& r, unsigned version) {
  if (!is_coding_known(r)) return invalid_argument("Transfer-Encoding: only chunked is supported");
  if (!is_host_right(r, version)) {
    return invalid_argument("Host: exactly one valid Host header is required");
  }
  // RFC 7231 §4.3.4: a part must not be stored as the whole.
  if (r.method == "PUT" && r.header("Content-Range")) {
    return invalid_argument("Content-Range: partial PUT is not supported");
  }
  const auto expected = r.header("Expect");
  if (version == 11 && expected && !equal_ignoring_case(trimmed(*expected), "100-continue")) {
    return answer_of(417, "invalid_argument", "Expect: only 100-continue is supported");
  }
  return std::nullopt;
}

}  // namespace troupe::http
