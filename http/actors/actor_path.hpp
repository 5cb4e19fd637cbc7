// actor_path: splits a path under /actors/v1, and derives the permission that a request needs.
// Independent of what the routes do.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "durable/host/hosted_app.hpp"
#include "durable/protocol.hpp"
#include "http/access/access_rules.hpp"

namespace troupe::http {

class guard;

inline constexpr std::string_view actors_root = "/actors/v1";
inline constexpr std::string_view actors_prefix = "/actors/v1/";
/// No type has this name.
inline constexpr std::string_view end_user_tokens_segment = "end-user-tokens";

/// /actors/v1/{app}/{type}[/{key}[/{name}]], with each segment percent-decoded.
struct actor_path {
  std::string app;
  durable::actor_address actor;
  std::string name;
  std::size_t segments = 0;
  bool has_unused_key = false;  ///< a parameter `key` without the segment `-`

  [[nodiscard]] bool is_openapi() const { return segments == 2 && actor.type == "openapi.json"; }
  [[nodiscard]] bool is_of_tokens() const {
    return segments == 2 && actor.type == end_user_tokens_segment;
  }
};

/// Nullopt unless the path has two to four segments after the prefix, none empty or malformed. The
/// parameter `key` replaces the key segment `-`, because URL parsers remove the keys `.` and `..`.
std::optional<actor_path> parse_actor_path(const request& r);

/// Admits any account or end user, for a request whose permission is confirmed later.
access_need need_of_any_caller(access_mode how);
access_need need_of_call(bool is_query);

/// `app` is null if the node has no app of that name.
access_need actor_need_of(const request& r, const actor_path& path, const durable::hosted_app* app);

/// For an admitted call, watch or list: whether the sender gets only the texts of rejections. That
/// holds for every end user. From any thread.
bool hides_exceptions(const guard& door, const exchange& call);

}  // namespace troupe::http
