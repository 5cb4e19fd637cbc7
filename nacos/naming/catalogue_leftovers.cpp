// What the catalogue holds that nobody may need any more.
#include "nacos/naming/catalogue.hpp"
#include "nacos/naming/catalogue_slot.hpp"

namespace troupe::naming {

void catalogue::add_leftovers(const slot& s, catalogue_leftovers& to) {
  if (s.record && s.entries.empty() && !s.record->created_by_user && !s.settings) {
    to.services.push_back({s.key, s.record->changed_ms});
  }
  if (s.settings && !s.settings->ephemeral && !s.exists()) to.settings.push_back(s.key);
  if (s.overlays.empty()) return;
  std::set<std::string> tags;
  for (const auto& [client, e] : s.entries) tags.insert(e.registered->tag());
  for (const auto& [tag, laid] : s.overlays) {
    if (!tags.contains(tag)) to.overlays.push_back({s.key, tag});
  }
}

catalogue_leftovers catalogue::leftovers() const {
  catalogue_leftovers out;
  each_slot([&](const slot& s) { add_leftovers(s, out); });
  return out;
}

}  // namespace troupe::naming
