// request_kinds: what is known of each request that clients send: how its answer is called, how its
// refusals look, who answers it, and the route of the HTTP interface that asks the same, by which
// the same rules decide who may. Knows nothing of sessions and connections.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/wire/request_counts.hpp"
#include "http/wire/text_forms.hpp"
#include "nacos/grpc/requests/request_body.hpp"
#include "nacos/grpc/requests/response_body.hpp"

namespace troupe::grpc {

class unary_call;
using call_ptr = std::shared_ptr<unary_call>;

/// A message's body as a request over HTTP says it.
struct plain_request {
  std::shared_ptr<http::parameters> form = std::make_shared<http::parameters>();
  std::vector<std::pair<std::string, std::string>> headers;
};

struct request_kind {
  std::string_view answer;  ///< its type
  std::string_view method;
  std::string_view path;
  /// May take large texts out of the body.
  plain_request (*read)(body_json& body) = nullptr;
  /// What its refusals have to say besides; clients cannot read them otherwise.
  json_members (*refusal)(const body_json& body) = nullptr;
  std::function<void(const call_ptr&)> handle;
  std::shared_ptr<http::route_tally> tally{};  ///< where its answers are counted
};

using request_kind_ptr = std::shared_ptr<const request_kind>;
using request_kinds = std::map<std::string, request_kind, std::less<>>;

/// No members.
inline json_members nothing_more(const body_json&) {
  return {};
}

/// Adds the field unless it is absent.
inline void add_field(plain_request& to, const char* name, const body_json& from, const char* key) {
  if (!field_at(from, key).is_null()) to.form->add(name, text_at(from, key));
}

}  // namespace troupe::grpc
