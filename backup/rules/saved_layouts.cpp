#include "backup/rules/saved_layouts.hpp"

#include <nlohmann/json.hpp>
#include <set>

namespace troupe::groups {

nlohmann::json describe_layout(const codec::backup_app& kind) {
  auto shown = nlohmann::json::object();
  if (kind.has_zones) shown["has_zones"] = true;
  if (kind.has_tenants) shown["has_tenants"] = true;
  if (kind.layout != codec::kind_layout{}) {
    shown["placement"] = {{"replicas", kind.layout.replicas},
                          {"zones", kind.layout.zones},
                          {"one_per_zone", kind.layout.one_per_zone}};
  }
  return shown;
}

void read_layout(const nlohmann::json& shown, codec::backup_app& kind) {
  const auto layout = shown.value("placement", nlohmann::json::object());
  const auto zones = layout.value("zones", std::set<std::string>{});
  kind.layout = {layout.value("replicas", std::uint32_t{0}),
                 {zones.begin(), zones.end()},
                 layout.value("one_per_zone", false)};
  kind.has_zones = shown.value("has_zones", false) || !zones.empty();
  kind.has_tenants = shown.value("has_tenants", false);
}

}  // namespace troupe::groups
