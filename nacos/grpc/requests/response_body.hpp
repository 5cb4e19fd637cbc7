// response_body: builds the JSON of responses and pushes so that strict parsers accept it: no
// nulls, and all common fields present. Independent of request types.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "nacos/grpc/message.hpp"

namespace troupe::grpc {

/// Clients compare these numbers: never change them.
enum class nacos_error : std::uint16_t {
  starting = 300,      ///< in an ErrorResponse: the client tries the next server
  not_found = 300,     ///< for a configuration: the client drops its copy
  unregistered = 301,  ///< the client reconnects
  unknown_type = 302,
  invalid = 400,
  forbidden = 403,
  failed = 500,
  unreadable = 502,
  too_much = 503,
  too_many_patterns = 50310,  ///< clients pass these two on to the watcher
  too_many_names = 50311,
};

/// The members of a JSON object, each preceded by a comma.
class json_members {
 public:
  json_members& text(std::string_view name, std::string_view value);
  json_members& number(std::string_view name, std::uint64_t value);
  json_members& flag(std::string_view name, bool value);
  /// `json` is written unescaped.
  json_members& json(std::string_view name, std::string_view json);

  [[nodiscard]] const std::string& str() const { return out_; }

 private:
  void key(std::string_view name);
  std::string out_;
};

message succeeded(std::string_view type, const json_members& more = {});
message refused(std::string_view type, nacos_error code, std::string_view text,
                const json_members& more = {});
/// A rejection that is valid for every request type.
message error_response(nacos_error code, std::string_view text);
/// A request from the server to a client, sent on the client's stream.
message pushed(std::string_view type, std::string_view module, std::uint64_t request,
               const json_members& more = {});

}  // namespace troupe::grpc
