#include "nacos/grpc/requests/response_body.hpp"

#include "nacos/naming/json_text.hpp"

namespace troupe::grpc {

void json_members::key(std::string_view name) {
  out_.append(",\"").append(name).append("\":");
}

json_members& json_members::text(std::string_view name, std::string_view value) {
  key(name);
  naming::append_json(out_, value);
  return *this;
}

json_members& json_members::number(std::string_view name, std::uint64_t value) {
  key(name);
  out_ += std::to_string(value);
  return *this;
}

json_members& json_members::flag(std::string_view name, bool value) {
  key(name);
  out_ += value ? "true" : "false";
  return *this;
}

json_members& json_members::json(std::string_view name, std::string_view json) {
  key(name);
  out_ += json;
  return *this;
}

message succeeded(std::string_view type, const json_members& more) {
  message m;
  m.type = type;
  constexpr std::string_view head = R"({"resultCode":200,"errorCode":0,"success":true)";
  m.body.reserve(head.size() + more.str().size() + 1);
  m.body.append(head).append(more.str()).push_back('}');
  return m;
}

message refused(std::string_view type, nacos_error code, std::string_view text,
                const json_members& more) {
  message m;
  m.type = type;
  m.body = R"({"resultCode":500,"errorCode":)" + std::to_string(static_cast<unsigned>(code)) +
           R"(,"success":false,"message":)";
  naming::append_json(m.body, text);
  m.body.append(more.str()).append("}");
  return m;
}

message error_response(nacos_error code, std::string_view text) {
  return refused("ErrorResponse", code, text);
}

message pushed(std::string_view type, std::string_view module, std::uint64_t request,
               const json_members& more) {
  message m;
  m.type = type;
  m.body = R"({"headers":{},"requestId":")" + std::to_string(request) + R"(","module":")";
  m.body.append(module).append("\"");
  m.body.reserve(m.body.size() + more.str().size() + 1);
  m.body.append(more.str()).push_back('}');
  return m;
}

}  // namespace troupe::grpc
