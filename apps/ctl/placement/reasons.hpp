// reasons: short texts for lists of nodes, groups and waits, which may be thousands long. Sends no
// requests.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace troupe::apps {

/// "1,2,3", or "-" if there are none.
std::string id_list(const nlohmann::json& ids);
bool has_id(const nlohmann::json& ids, std::uint64_t id);
/// "a, b, c and 5 more"
std::string some_names(const std::vector<std::string>& names);
/// One line per distinct message: "shop:1, shop:4: no other node can take the replica".
std::vector<std::string> wait_lines(const nlohmann::json& waits);
/// Those lines as one.
std::string wait_summary(const nlohmann::json& waits);

}  // namespace troupe::apps
