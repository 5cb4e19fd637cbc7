// inventory: what a server holds, in one form for Nacos and for Troupe, and how two inventories
// differ. Knows nothing of requests.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace troupe::apps::moving {

/// In the order in which they are written: each needs only kinds before it.
enum class kind : std::uint8_t {
  name_space,  ///< named by its id
  config,      ///< namespace, group, data id
  beta,        ///< likewise
  service,     ///< namespace, group, name
  cluster,     ///< its service, name
  instance,    ///< its service, ip, port
  user,        ///< name
  role,        ///< role, user
  permission,  ///< role, resource, action
};
constexpr std::array kind_names{"namespace", "configuration", "beta", "service",   "cluster",
                                "instance",  "user",          "role", "permission"};
constexpr const char* name_of(kind what) {
  return kind_names.at(static_cast<std::size_t>(what));
}

constexpr const char* default_namespace = "public";
constexpr const char* administrator_role = "ROLE_ADMIN";

struct item {
  kind what;
  std::vector<std::string> name;
  friend auto operator<=>(const item&, const item&) = default;
};
/// "public/DEFAULT_GROUP/app.yaml"
std::string path_of(const item& which);

/// By the names of the parameters that set them.
using fields = std::map<std::string, std::string>;

struct record {
  fields compared{};
  fields other{};  ///< needed to write it, and free to differ: the health of a probed instance
};

struct inventory {
  std::map<item, record> items;
  std::map<item, std::string> unreadable;  ///< listed by the server, and why there is no record
  std::map<item, std::string> notes;       ///< for the operator: left out on purpose, and why
  void merge(inventory part);
};

enum class verdict : std::uint8_t { same, missing, different, extra };
constexpr std::array verdict_names{"same", "missing", "different", "extra"};

struct difference {
  item which;
  verdict found;
  std::string why{};  ///< the fields that differ, or why it was not written
};

struct comparison {
  std::map<kind, std::array<std::size_t, verdict_names.size()>> counts;
  std::vector<difference> differences;
  std::map<item, std::string> notes;
};

/// Ephemeral services count only where both servers have them: their clients bring them. Nor does
/// the password of Troupe's administrator count, whose token the import runs with.
comparison compare(const inventory& nacos, const inventory& troupe);

/// A member of an answer as text; empty when it is absent or null.
std::string text_at(const nlohmann::json& object, const char* name);

}  // namespace troupe::apps::moving
