#include "apps/ctl/node_response.hpp"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "codec/bounded_json.hpp"
#include "http/dialect/nacos_texts.hpp"

namespace troupe::apps {
namespace {

/// The JSON result of every write has one of these members, except for an actor's own result.
constexpr std::array result_members{"accepted", "accessToken", "committed", "copy",   "count",
                                    "created",  "deleted",     "differing", "in_use", "kept",
                                    "level",    "possible",    "removed",   "state",  "succeeded",
                                    "taken",    "time_ms",     "token",     "user",   "username",
                                    "version",  "view",        "withdrawn"};

/// A Nacos route's 503 makes troupectl repeat a write, and a gateway in Java uses the same formats
/// for its own. So it also needs one of a node's reasons.
constexpr std::array unavailable_reasons{http::not_up_mark, http::password_queue_mark,
                                         http::cannot_check_mark, http::may_be_behind_mark,
                                         http::no_leader_node_mark};

bool has_members(const nlohmann::json& body, std::initializer_list<const char*> names) {
  return std::ranges::all_of(names, [&](const char* name) { return body.contains(name); });
}

bool is_nacos_text(const http_answer& answer) {
  return header_of(answer, "Content-Type") == "text/plain;charset=UTF-8";
}

bool is_nacos_result(const nlohmann::json& body) {
  return has_members(body, {"code", "message", "data"}) && body.at("code").is_number();
}

bool uses_nacos_formats(std::string_view path) {
  return path.starts_with("/nacos/") || path.starts_with("/admin/v1/import/");
}

bool is_node_error(std::string_view path, const http_answer& answer) {
  const auto body = read_json<nlohmann::json>(answer.body).value;
  if (has_members(body, {"code", "message", "retriable"})) {
    return body.at("code").is_string() && body.at("retriable").is_boolean();
  }
  if (!uses_nacos_formats(path)) return false;
  if (answer.status == 503) {
    return std::ranges::any_of(unavailable_reasons, [&](std::string_view reason) {
      return answer.body.find(reason) != std::string::npos;
    });
  }
  const bool is_denial = (answer.status == 403 || answer.status == 429) &&
                         has_members(body, {"timestamp", "status", "error", "message", "path"});
  return is_denial || is_nacos_text(answer) || is_nacos_result(body);
}

bool is_node_result(bool is_read, std::string_view path, const http_answer& answer) {
  const auto has = [&](const char* header) { return !header_of(answer, header).empty(); };
  if (has("Troupe-Cursor") || has("Troupe-Index") || has("Config-Type")) return true;
  if (answer.status != 200) return false;
  const auto type = header_of(answer, "Content-Type");
  if (path.starts_with("/admin/v1/groups/") && std::ranges::count(path, '/') == 5 &&
      (path.ends_with("/command") || path.ends_with("/query"))) {
    return type == "text/plain; charset=utf-8" && has("X-Content-Type-Options");
  }
  if (uses_nacos_formats(path) && is_nacos_text(answer)) {
    return answer.body == (is_read ? "" : "ok");
  }
  if (is_read) {
    if (path == "/nacos/v1/cs/configs") {
      // A configuration's content has Config-Type, so this is a list or a description.
      const auto body = read_json<nlohmann::json>(answer.body).value;
      return type == "application/zip" || body.contains("pageItems") || body.contains("dataId") ||
             is_nacos_result(body);
    }
    if (path.starts_with("/kv/v1/")) return type == "application/octet-stream" && has("ETag");
    return type.starts_with("application/") || type.starts_with("text/plain; version=");
  }
  const auto body = read_json<nlohmann::json>(answer.body).value;
  if (path.starts_with("/actors/")) return has_members(body, {"token", "caller"});
  if (uses_nacos_formats(path) && (body.is_boolean() || is_nacos_result(body))) return true;
  return std::ranges::any_of(result_members, [&](const char* name) { return body.contains(name); });
}

}  // namespace

bool is_from_node(const http_request& request, const http_answer& answer) {
  if (header_of(answer, "Server") == "troupe") return true;
  const auto path = std::string_view(request.target).substr(0, request.target.find('?'));
  return answer.status >= 400 ? is_node_error(path, answer)
                              : is_node_result(request.method == "GET", path, answer);
}

}  // namespace troupe::apps
