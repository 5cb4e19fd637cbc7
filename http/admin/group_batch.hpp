// group_batch: reads the body of a request that names a batch of groups.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "backup/rules/backup_contents.hpp"
#include "http/wire/json_body.hpp"

namespace troupe::http {

inline raft::expected<std::vector<std::string>, std::string> group_names_in(std::string_view body) {
  const auto read = parse_json(body);
  const auto names = read.is_object() ? read.value("groups", nlohmann::json()) : nlohmann::json();
  const auto is_text = [](const nlohmann::json& name) { return name.is_string(); };
  if (names.is_array() && names.size() <= groups::groups_per_batch &&
      std::all_of(names.begin(), names.end(), is_text)) {
    return names.get<std::vector<std::string>>();
  }
  return raft::unexpected(std::string(R"(body: must be {"groups":["…"]}, with at most 256 names)"));
}

}  // namespace troupe::http
