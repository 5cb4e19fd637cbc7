// answer_body: the JSON of what is told to clients, written so that strict readers take it: no
// null, and the fields that every answer has. Knows nothing of what is answered.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "nacos/grpc/message.hpp"

namespace troupe::grpc {

/// What clients compare: never change.
enum class nacos_error : std::uint16_t {
  starting = 300,      ///< as an ErrorResponse: the client takes the next server
  not_found = 300,     ///< of a configuration: the client forgets what it had
  unregistered = 301,  ///< the client connects anew
  unknown_type = 302,
  invalid = 400,
  forbidden = 403,
  failed = 500,
  unreadable = 502,
  too_much = 503,
  too_many_patterns = 50310,  ///< clients tell these two to whoever watches
  too_many_names = 50311,
};

/// Members of an object, each behind a comma.
class json_members {
 public:
  json_members& text(std::string_view name, std::string_view value);
  json_members& number(std::string_view name, std::uint64_t value);
  json_members& flag(std::string_view name, bool value);
  /// `json` is written as it is.
  json_members& json(std::string_view name, std::string_view json);

  [[nodiscard]] const std::string& str() const { return out_; }

 private:
  void key(std::string_view name);
  std::string out_;
};

message succeeded(std::string_view type, const json_members& more = {});
message refused(std::string_view type, nacos_error code, std::string_view text,
                const json_members& more = {});
/// Refuses whatever was asked.
message error_response(nacos_error code, std::string_view text);
/// What the server asks of a client, on its stream.
message pushed(std::string_view type, std::string_view module, std::uint64_t request,
               const json_members& more = {});

}  // namespace troupe::grpc
