#include "processors/refusals.hpp"

namespace troupe::processors {

reply rejection(error_reason reason, std::string why) {
  auto rejected = reply::refused(std::move(why));
  rejected.reason = reason;
  return rejected;
}

reply operation_failed(std::string_view of_what, const std::string& detail) {
  return reply::refused(std::string(of_what) + " operation failed. " + detail);
}

}  // namespace troupe::processors
