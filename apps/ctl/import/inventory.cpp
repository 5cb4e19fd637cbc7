#include "apps/ctl/import/inventory.hpp"

#include <utility>

namespace troupe::apps::importing {
namespace {

std::string differing_fields(const fields& wanted, const fields& found) {
  std::string names;
  for (const auto& [name, value] : wanted) {
    const auto at = found.find(name);
    if (at != found.end() && at->second == value) continue;
    names.append(names.empty() ? "" : ", ").append(name);
  }
  return names;
}

bool is_ephemeral_service(const item& which, const record& r) {
  return which.what == kind::service && r.compared.at("ephemeral") == "true";
}

bool is_administrator(const inventory& all, const item& which) {
  if (which.what == kind::role) return which.name[0] == administrator_role;
  return which.what == kind::user &&
         all.items.contains({kind::role, {administrator_role, which.name[0]}});
}

}  // namespace

std::string path_of(const item& which) {
  std::string path;
  for (const auto& part : which.name) path.append(path.empty() ? "" : "/").append(part);
  return path;
}

bool has_settings(const record& service) {
  const auto& f = service.compared;
  return f.at("protectThreshold") != "0.0" || f.at("metadata") != "{}" || !f.at("selector").empty();
}

void inventory::merge(inventory part) {
  items.merge(part.items);
  unreadable.merge(part.unreadable);
  notes.merge(part.notes);
}

comparison compare(const inventory& nacos, const inventory& troupe) {
  comparison out{{}, {}, nacos.notes};
  const auto count = [&out](const item& which, comparison_result found, std::string why = {}) {
    ++out.counts[which.what].at(static_cast<std::size_t>(found));
    if (found != comparison_result::same) out.differences.push_back({which, found, std::move(why)});
  };
  for (const auto& [which, why] : nacos.unreadable) count(which, comparison_result::missing, why);
  for (const auto& [which, wanted] : nacos.items) {
    const auto found = troupe.items.find(which);
    if (found != troupe.items.end()) {
      const auto names = differing_fields(wanted.compared, found->second.compared);
      if (!names.empty() && is_administrator(troupe, which)) {
        out.notes[which] = "Troupe's administrator keeps its current password";
      } else {
        count(which, names.empty() ? comparison_result::same : comparison_result::different, names);
      }
    } else if (!is_ephemeral_service(which, wanted)) {
      count(which, comparison_result::missing);
    } else if (has_settings(wanted)) {
      out.notes[which] =
          "is ephemeral; import its settings once a client has registered it in Troupe";
    }
  }
  for (const auto& [which, found] : troupe.items) {
    if (nacos.items.contains(which) || nacos.unreadable.contains(which)) continue;
    // Nacos does not show the settings of a cluster without instances.
    if (which.what == kind::cluster) continue;
    if (is_ephemeral_service(which, found) || is_administrator(troupe, which)) continue;
    count(which, comparison_result::extra);
  }
  return out;
}

std::string text_at(const nlohmann::json& object, const char* name) {
  const auto at = object.find(name);
  if (at == object.end() || at->is_null()) return {};
  return at->is_string() ? at->get<std::string>() : at->dump();
}

}  // namespace troupe::apps::importing
