#include "nacos/operations/refusal.hpp"

#include <utility>

#include "http/dialect/naming_parameters.hpp"

namespace troupe::http {

refusal invalid(std::string text, nacos_code code) {
  return {400, code, std::move(text)};
}

refusal illegal(std::string_view parameter, std::string_view why, nacos_code code) {
  return invalid(illegal_parameter(parameter, why).body, code);
}

refusal absent(std::string_view parameter, std::string text) {
  return {400, nacos_code::parameter_missing, std::move(text),
          "Required parameter '" + std::string(parameter) + "' type String is not present"};
}

refusal failure_of(const error& why, std::string_view raft_group) {
  const auto text = failure_text(why, raft_group);
  if (why.code == error_code::invalid_argument || why.code == error_code::too_large) {
    return invalid(text);
  }
  return {500, nacos_code::server_error, "caused: " + text + ";", text};
}

response refusal_text(const refusal& why) {
  return plain_text(why.status, why.text);
}

response refusal_result(const refusal& why) {
  return result_error(why.status, why.code, why.result_text.empty() ? why.text : why.result_text);
}

}  // namespace troupe::http
