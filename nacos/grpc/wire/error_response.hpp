// error_response: the response to a request that cannot be handled normally. Independent of request
// types.
#pragma once

#include <string>
#include <string_view>

#include "nacos/grpc/message.hpp"

namespace troupe::grpc {

/// `why` is inserted into the JSON without escaping.
inline message error_response(std::string_view why) {
  return {
      "ErrorResponse",
      R"({"resultCode":500,"errorCode":500,"success":false,"message":")" + std::string(why) + "\"}",
      {},
      {}};
}

}  // namespace troupe::grpc
