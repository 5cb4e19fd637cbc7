// metadata_list: the YAML file in which a Nacos archive describes its configurations:
//
//     metadata:
//     - dataId: app.yaml
//       desc: 'it''s ours'
//
// libyaml parses it, so every scalar style works. Aliases, nested values and %TAG directives are
// rejected, which keeps time and memory proportional to the input.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::http {

using metadata_item = std::map<std::string, std::string, std::less<>>;

constexpr std::size_t metadata_items_max = 65'535;
constexpr std::size_t metadata_item_fields_max = 32;

/// Fields whose value is null are omitted. The error starts with the line number.
raft::expected<std::vector<metadata_item>, std::string> read_metadata_list(std::string_view yaml);
std::string write_metadata_list(const std::vector<metadata_item>& items);

}  // namespace troupe::http
