#include "http/wire/administration_body.hpp"

#include <cstddef>
#include <string>
#include <string_view>

#include "http/wire/error_answer.hpp"

namespace troupe::http {

namespace {

// Enough for a node's report on 10,000 groups, or the names of 50,000 in a restore.
constexpr std::size_t administration_bytes_max = 4U << 20U;
constexpr std::size_t administration_values_max = 131'072;

bool takes_administration_json(std::string_view path) {
  if (path.starts_with("/nacos/")) {
    return path.find("/core/") != std::string_view::npos ||
           path.find("/ops/") != std::string_view::npos;
  }
  // Text commands, queries and backups are not JSON, and have their own limits.
  const bool is_text = path.starts_with("/admin/v1/groups/") &&
                       (path.ends_with("/command") || path.ends_with("/query"));
  return path.starts_with("/admin/v1/") && !is_text && path != "/admin/v1/restore/backup";
}

/// Each value inside an array or object follows one of these characters. Checks no syntax.
std::size_t json_values_at_most(std::string_view text) {
  std::size_t values = 0;
  bool in_string = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"') {
      in_string = !in_string;
    } else if (in_string) {
      at += c == '\\' ? 1 : 0;
    } else if (c == '[' || c == '{' || c == ',') {
      ++values;
    }
  }
  return values;
}

}  // namespace

std::optional<response> reject_administration_body(const request& r) {
  if (r.body.size() <= administration_values_max || !takes_administration_json(r.path)) {
    return std::nullopt;
  }
  if (r.body.size() <= administration_bytes_max &&
      json_values_at_most(r.body) <= administration_values_max) {
    return std::nullopt;
  }
  return answer_of({error_code::too_large,
                    "body: an administration request may have at most " +
                        std::to_string(administration_bytes_max) + " bytes and " +
                        std::to_string(administration_values_max) + " JSON values",
                    {}});
}

}  // namespace troupe::http
