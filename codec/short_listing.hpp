// short_listing: keeps a list of groups that a person reads from growing with the groups of a kind.
// Independent of what is listed about them.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::codec {

class short_listing {
 public:
  static constexpr std::size_t shown_max = 16;

  /// Counts the group. False after `shown_max` names with the same text before the colon.
  bool shows(std::string_view group) {
    const auto colon = group.find(':');
    return colon == std::string_view::npos ||
           ++counts_[std::string(group.substr(0, colon))] <= shown_max;
  }
  /// How many were not shown, by kind or app.
  [[nodiscard]] std::map<std::string, std::size_t> omitted() const {
    std::map<std::string, std::size_t> all;
    for (const auto& [prefix, count] : counts_) {
      if (count > shown_max) all[prefix] = count - shown_max;
    }
    return all;
  }
  /// Such as "84 more of tenant".
  [[nodiscard]] std::vector<std::string> omissions() const {
    std::vector<std::string> all;
    for (const auto& [prefix, count] : omitted()) {
      all.push_back(std::to_string(count) + " more of " + prefix);
    }
    return all;
  }

 private:
  std::map<std::string, std::size_t> counts_;
};

/// "orders, tenant:a, tenant:b, 84 more of tenant"
inline std::string list_of_groups(const std::vector<std::string>& groups) {
  short_listing listing;
  std::string text;
  const auto add = [&text](const std::string& item) { text += (text.empty() ? "" : ", ") + item; };
  for (const auto& group : groups) {
    if (listing.shows(group)) add(group);
  }
  for (const auto& rest : listing.omissions()) add(rest);
  return text;
}

}  // namespace troupe::codec
