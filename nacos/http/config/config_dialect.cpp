#include "nacos/http/config/config_dialect.hpp"

#include "http/wire/json_answer.hpp"
#include "processors/configuration.hpp"

namespace troupe::http {

std::string_view tenant_parameter(config_dialect d) {
  return d == config_dialect::v1 ? "tenant" : "namespaceId";
}

const char* group_parameter(config_dialect d) {
  return d == config_dialect::v3 ? "groupName" : "group";
}

std::string_view user_parameter(config_dialect d) {
  return d == config_dialect::v1 ? "src_user" : "srcUser";
}

caller caller_of(exchange_ptr call, config_dialect d) {
  return {std::move(call), d == config_dialect::v1 ? refusal_text : refusal_result};
}

response config_answer(config_dialect d, nlohmann::ordered_json data) {
  return d == config_dialect::v1 ? json_answer(data) : result_ok(std::move(data));
}

response config_refusal(config_dialect d, unsigned status, nacos_code code,
                        const std::string& text) {
  return config_refusal(d, {status, code, text});
}

response config_refusal(config_dialect d, const refusal& why) {
  return d == config_dialect::v1 ? refusal_text(why) : refusal_result(why);
}

response config_invalid(config_dialect d, const std::string& text) {
  return config_refusal(d, 400, nacos_code::parameter_validate_error, text);
}

response config_failed(config_dialect d, const error& why) {
  return config_refusal(d, failure_of(why, processors::configuration::group_name));
}

}  // namespace troupe::http
