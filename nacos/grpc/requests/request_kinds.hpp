// request_kinds: describes each request type: its response type, the access that it needs, the
// fields of its rejections, and its handler. Independent of sessions and connections.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "http/access/account_table.hpp"
#include "http/wire/request_counts.hpp"
#include "nacos/grpc/requests/request_body.hpp"
#include "nacos/grpc/requests/response_body.hpp"

namespace troupe::grpc {

class unary_call;
using call_ptr = std::shared_ptr<unary_call>;
using resources = std::vector<http::resource>;

struct request_kind {
  std::string_view response_type;
  /// The equivalent HTTP route. Operators' switches close routes by their path.
  std::string_view path;
  http::access_mode mode = http::access_mode::read;
  /// What the user needs permission for. Null: signing in is enough.
  resources (*touched)(unary_call& call) = nullptr;
  /// The fields without which clients cannot parse a rejection. Null: none.
  json_members (*refusal)(const body_json& body) = nullptr;
  std::function<void(const call_ptr&)> handle;
  std::shared_ptr<http::route_tally> tally{};  ///< counts the responses

  [[nodiscard]] json_members refusal_fields(const body_json& body) const {
    return refusal != nullptr ? refusal(body) : json_members{};
  }
};

using request_kind_ptr = std::shared_ptr<const request_kind>;
using request_kinds = std::map<std::string, request_kind, std::less<>>;

}  // namespace troupe::grpc
