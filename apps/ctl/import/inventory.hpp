// inventory: a server's contents in a form common to Nacos and Troupe, and the differences between
// two inventories. Independent of requests.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace troupe::apps::importing {

/// In write order: each kind depends only on earlier ones.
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

/// Keyed by the names of the parameters that set them.
using fields = std::map<std::string, std::string>;

struct record {
  fields compared{};
  fields other{};           ///< needed to write it but not compared, such as probed health
  bool is_default = false;  ///< a service or cluster as the registration of an instance creates it
};

struct inventory {
  std::map<item, record> items;
  std::map<item, std::string> unreadable;  ///< listed by the server, and why there is no record
  std::map<item, std::string> notes;       ///< for the operator: skipped on purpose, and why
  void merge(inventory part);
};

enum class comparison_result : std::uint8_t { same, missing, different, extra };
constexpr std::array result_names{"same", "missing", "different", "extra"};

struct difference {
  item which;
  comparison_result found;
  std::string why{};  ///< the fields that differ, or why it was not written
};

struct comparison {
  std::map<kind, std::array<std::size_t, result_names.size()>> counts;
  std::vector<difference> differences;
  std::map<item, std::string> notes;
};

/// Whether a service has other settings than a registration gives it.
bool has_settings(const record& service);

/// Ephemeral services are compared only if both servers have them, because their clients create
/// them. The password of Troupe's administrator, whose token the import uses, is not compared.
comparison compare(const inventory& nacos, const inventory& troupe);

/// A field of a response as text; empty if it is absent or null.
std::string text_at(const nlohmann::json& object, const char* name);

}  // namespace troupe::apps::importing
