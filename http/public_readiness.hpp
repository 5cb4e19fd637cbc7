// public_readiness: the reasons why a node is not ready, for a sender that must not learn the names
// of a kind's groups. Pure, and independent of the route.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "codec/group_name.hpp"

namespace troupe::http {

/// Replaces the reasons of the groups `KIND:KEY` by one count for each kind. An app's shards have
/// such names too, and a node that is starting cannot always tell them apart.
inline std::vector<std::string> without_group_keys(std::vector<std::string> reasons) {
  std::map<std::string, std::size_t> counts;
  std::erase_if(reasons, [&counts](std::string_view reason) {
    auto group = reason.substr(0, reason.find(' '));
    if (group.ends_with(':')) group.remove_suffix(1);
    const auto kind = codec::kind_named_by(group);
    if (!kind.empty()) ++counts[std::string(kind)];
    return !kind.empty();
  });
  for (const auto& [kind, count] : counts) {
    reasons.push_back(kind + ": " + std::to_string(count) + " not ready");
  }
  return reasons;
}

}  // namespace troupe::http
