#include "nacos/http/naming/naming_dialect.hpp"

#include <utility>

#include "http/wire/json_answer.hpp"
#include "nacos/http/naming/service_parameters.hpp"

namespace troupe::http {

response naming_dialect::done() const {
  return v1_ ? plain_text(200, "ok") : result_ok("ok");
}

response naming_dialect::data(nlohmann::ordered_json value) const {
  if (!v1_) return result_ok(std::move(value));
  auto bare = json_answer(value);
  bare.content_type = "application/json;charset=UTF-8";
  return bare;
}

response naming_dialect::refused(nacos_code code, std::string text, unsigned status) const {
  return refused({status, code, std::move(text)});
}

response naming_dialect::refused(const refusal& why) const {
  return v1_ ? refusal_text(why) : refusal_result(why);
}

response naming_dialect::missing(std::string_view parameter) const {
  return refused(required(parameter));
}

response naming_dialect::dressed(response plain, nacos_code code) const {
  return v1_ ? std::move(plain) : result_error(plain.status, code, std::move(plain.body));
}

response naming_dialect::failed(const error& why, std::string_view raft_group) const {
  return refused(failure_of(why, raft_group));
}

}  // namespace troupe::http
