#include "apps/ctl/placement/reasons.hpp"

#include <algorithm>
#include <map>

namespace troupe::apps {

std::string id_list(const nlohmann::json& ids) {
  std::string text;
  for (const auto& id : ids) text.append(text.empty() ? "" : ",").append(id.dump());
  return text.empty() ? "-" : text;
}

bool has_id(const nlohmann::json& ids, std::uint64_t id) {
  return std::any_of(ids.begin(), ids.end(), [id](const auto& each) { return each == id; });
}

std::string some_names(const std::vector<std::string>& names) {
  constexpr std::size_t shown_max = 8;
  std::string text;
  for (std::size_t i = 0; i < std::min(names.size(), shown_max); ++i) {
    text.append(i == 0 ? "" : ", ").append(names[i]);
  }
  if (names.size() <= shown_max) return text;
  return text + " and " + std::to_string(names.size() - shown_max) + " more";
}

std::vector<std::string> wait_lines(const nlohmann::json& waits) {
  std::map<std::string, std::vector<std::string>> by_message;
  for (const auto& wait : waits) {
    auto& groups = by_message[wait.at("message").get<std::string>()];
    if (wait.at("group").is_string()) groups.push_back(wait.at("group"));
  }
  std::vector<std::string> lines;
  for (auto& [message, groups] : by_message) {
    std::ranges::sort(groups);
    lines.push_back(groups.empty() ? message : some_names(groups) + ": " + message);
  }
  return lines;
}

std::string wait_summary(const nlohmann::json& waits) {
  std::string text;
  for (const auto& line : wait_lines(waits)) text.append(text.empty() ? "" : ". ").append(line);
  return text;
}

}  // namespace troupe::apps
