// cluster_name: the name by which nodes and data directories are matched: the configured name, and
// the program's variant in parentheses if it has one. Versions that do not know variants see
// another name, and so reject such a node or directory too.
#pragma once

#include <string>
#include <string_view>

namespace troupe::codec {

inline std::string full_cluster_name(const std::string& name, const std::string& variant) {
  return variant.empty() ? name : name + " (" + variant + ")";
}

/// The configured name.
inline std::string_view without_variant(std::string_view full_name) {
  return full_name.ends_with(')') ? full_name.substr(0, full_name.rfind(" (")) : full_name;
}

}  // namespace troupe::codec
