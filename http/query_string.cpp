#include "http/query_string.hpp"

#include "http/wire/error_answer.hpp"

namespace troupe::http {

namespace {

constexpr std::uint64_t timeout_ms_max = 60'000;

}  // namespace

raft::unexpected<response> malformed_part(std::string message) {
  return raft::unexpected(invalid_argument(std::move(message)));
}

or_refusal<query_string> read_query(const request& r, std::chrono::milliseconds timeout_default) {
  query_string q;
  q.timeout = timeout_default;
  if (!q.values.add_form(r.query)) {
    return malformed_part("query: a '%' is not followed by two hexadecimal digits");
  }
  if (const auto text = q.values.find("timeout_ms")) {
    const auto ms = parse_number(*text, 1, timeout_ms_max);
    if (!ms) return malformed_part("timeout_ms: is not a number from 1 to 60000");
    q.timeout = std::chrono::milliseconds(static_cast<std::chrono::milliseconds::rep>(*ms));
  }
  return q;
}

or_refusal<query_options> read_options(const query_string& q) {
  query_options o;
  o.timeout = q.timeout;
  const auto wanted = q.values.find("consistency").value_or("linearizable");
  if (wanted == "local") {
    o.consistency = consistency::local;
  } else if (wanted != "linearizable") {
    return malformed_part("consistency: is neither \"linearizable\" nor \"local\"");
  }
  return o;
}

}  // namespace troupe::http
