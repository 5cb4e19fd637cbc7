// conflict_routes: lists the nodes that are currently rejected, and why.
// docs/specification/administration.md.
// Independent of the handshake rules.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "groups/peers/rejection.hpp"
#include "http/routes.hpp"
#include "http/wire/json_answer.hpp"

namespace troupe::http {

inline nlohmann::ordered_json describe_rejection(const groups::rejection& r) {
  const auto age = std::chrono::steady_clock::now() - r.at;
  return {{"peer", r.peer.value()},  {"address", r.address},
          {"by_peer", r.is_by_peer}, {"reason", name_of(r.reason)},
          {"message", r.message},    {"age_ms", age / std::chrono::milliseconds{1}}};
}

/// Either function may be empty.
inline void add_conflict_routes(router& routes, std::function<std::vector<std::string>()> current,
                                std::function<std::vector<groups::rejection>()> rejections) {
  /// GET /admin/v1/conflicts
  /// Returns `conflicts` as text, and `rejections` with `peer`, `address`, `by_peer`, `message`,
  /// `age_ms` and [`reason`](docs/reference/errors.md#conflicts).
  routes.add("GET", "/admin/v1/conflicts",
             [current = std::move(current), rejections = std::move(rejections)](
                 const exchange_ptr& call, const std::string&) {
               nlohmann::ordered_json shown{
                   {"conflicts", current ? current() : std::vector<std::string>{}}};
               if (rejections) {
                 auto& list = shown["rejections"] = nlohmann::ordered_json::array();
                 for (const auto& r : rejections()) list.push_back(describe_rejection(r));
               }
               call->respond(json_answer(shown));
             });
}

}  // namespace troupe::http
