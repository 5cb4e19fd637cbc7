// error_response: what a client is told when nobody can answer its request as it should be
// answered. Knows nothing of requests.
#pragma once

#include <string>
#include <string_view>

#include "nacos/grpc/message.hpp"

namespace troupe::grpc {

/// `why` stands in JSON as it is.
inline message error_response(std::string_view why) {
  return {
      "ErrorResponse",
      R"({"resultCode":500,"errorCode":500,"success":false,"message":")" + std::string(why) + "\"}",
      {},
      {}};
}

}  // namespace troupe::grpc
