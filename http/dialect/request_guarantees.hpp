// request_guarantees: the headers by which a request to a Nacos route asks for more than Nacos
// guarantees. Independent of the routes that honour them, and of troupectl, which sends them.
#pragma once

namespace troupe::http {

/// `linearizable` or `local`. nacos/behaviour#local-reads.
inline constexpr const char* consistency_header = "X-Troupe-Consistency";
/// Like `casMd5`, but a configuration that does not exist does not match.
inline constexpr const char* if_match_header = "X-Troupe-If-Match";

template <class Request>
bool asks_for_linearizable(const Request& r) {
  return r.header(consistency_header) == "linearizable";
}

}  // namespace troupe::http
