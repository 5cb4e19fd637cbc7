// refusal: the error result of a Nacos operation, and the client that receives it.
// nacos/behaviour#answers. Independent of individual operations and of transports.
#pragma once

#include <string>
#include <string_view>

#include "http/dialect/nacos_result.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe::http {

struct refusal {
  unsigned status = 400;  ///< an HTTP status; clients try the next server on 5xx
  nacos_code code = nacos_code::parameter_validate_error;
  std::string text;
  std::string result_text{};  ///< replaces `text` in a Result, unless empty
};

template <class T>
using checked = raft::expected<T, refusal>;

/// 400: the request is invalid.
refusal invalid(std::string text, nacos_code code = nacos_code::parameter_validate_error);
/// 400 `Param '<parameter>' is illegal, <why>`.
refusal illegal(std::string_view parameter, std::string_view why,
                nacos_code code = nacos_code::parameter_validate_error);
/// 400: a required parameter is absent. The naming and configuration APIs differ in `text`.
refusal absent(std::string_view parameter, std::string text);
/// A read or write of a Raft group failed. nacos/behaviour#failures.
refusal failure_of(const error& why, std::string_view raft_group);

/// The text alone, for API v1 and gRPC.
response refusal_text(const refusal& why);
/// A Result with code and text, for API v2 and v3.
response refusal_result(const refusal& why);

/// The client of an asynchronous operation. The operation continues on the strand of `call` and
/// sends refusals itself; it reports success to a callback.
struct caller {
  exchange_ptr call;
  response (*format)(const refusal&) = refusal_text;

  void refuse(const refusal& why) const { call->respond(format(why)); }
};

}  // namespace troupe::http
