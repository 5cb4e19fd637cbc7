// metadata_list: the list of texts by name that Nacos puts into its archives, as YAML:
//
//     metadata:
//     - dataId: app.yaml
//       desc: 'it''s ours'
//
// Reads what libraries write for such a list, and people by hand; no other YAML.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::http {

using described = std::map<std::string, std::string, std::less<>>;

/// Names whose value is null are left out. The error names the line.
raft::expected<std::vector<described>, std::string> read_metadata_list(std::string_view yaml);
std::string write_metadata_list(const std::vector<described>& items);

}  // namespace troupe::http
