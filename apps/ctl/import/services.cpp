#include "apps/ctl/import/services.hpp"

namespace troupe::apps::importing {
namespace {

using nlohmann::json;

parameters service_key(const item& which, parameters more = {}) {
  more.emplace_back("namespaceId", which.name[0]);
  more.emplace_back("serviceName", which.name[1] + "@@" + which.name[2]);
  return more;
}

item part_of(item service, kind what, std::initializer_list<std::string> name) {
  service.what = what;
  service.name.insert(service.name.end(), name);
  return service;
}

/// With sorted keys, and without members that are null or `unset`.
std::string object_at(const json& in, const char* name, const json& unset = nullptr) {
  auto kept = json::object();
  const auto given = in.value(name, json());
  for (const auto& [key, value] : given.items()) {
    if (!value.is_null() && value != unset) kept[key] = value;
  }
  return kept.dump();
}

/// 1 and 1.0 are the same weight.
std::string number_at(const json& in, const char* name) {
  return json(in.at(name).get<double>()).dump();
}

record service_record(const json& service, bool is_ephemeral) {
  const auto selector = service.value("selector", json());
  const auto type = text_at(selector, "type");
  const json chosen{{"type", type}, {"expression", text_at(selector, "expression")}};
  record r{{{"ephemeral", is_ephemeral ? "true" : "false"},
            {"protectThreshold", number_at(service, "protectThreshold")},
            {"metadata", object_at(service, "metadata")},
            {"selector", type.empty() || type == "none" ? "" : chosen.dump()}}};
  r.is_default = !has_settings(r);
  return r;
}

bool has_own_settings(const json& cluster) {
  return text_at(cluster.value("healthChecker", json()), "type") != "TCP" ||
         text_at(cluster, "useIPPort4Check") == "false" || object_at(cluster, "metadata") != "{}";
}

record cluster_record(const json& cluster) {
  // Nacos 1.x probes "defCkport", and its "defaultCheckPort" is always 80.
  const auto* const port = cluster.contains("defCkport") ? "defCkport" : "defaultCheckPort";
  return {{{"healthChecker", object_at(cluster, "healthChecker", "")},
           {"checkPort", text_at(cluster, port)},
           {"useInstancePort4Check", text_at(cluster, "useIPPort4Check")},
           {"metadata", object_at(cluster, "metadata")}},
          {},
          !has_own_settings(cluster)};
}

record instance_record(const json& host, const json& cluster) {
  record r{{{"clusterName", text_at(cluster, "name")},
            {"weight", number_at(host, "weight")},
            {"enabled", text_at(host, "enabled")},
            {"metadata", object_at(host, "metadata")}}};
  const bool is_probed = text_at(cluster.at("healthChecker"), "type") != "NONE";
  (is_probed ? r.other : r.compared)["healthy"] = text_at(host, "healthy");
  return r;
}

/// False when in doubt, because a persistent service rejects ephemeral instances.
bool is_declared_persistent(const server& from, const item& which) {
  const auto found = from.find("/v2/ns/service", {{"namespaceId", which.name[0]},
                                                  {"groupName", which.name[1]},
                                                  {"serviceName", which.name[2]}});
  return found.is_object() && text_at(found.at("data"), "ephemeral") == "false";
}

inventory read_service_once(const server& from, const item& which) {
  inventory out;
  const auto shown = from.find("/v1/ns/catalog/service", service_key(which));
  if (shown.is_null()) return out;
  bool has_ephemeral_hosts = false;
  for (const auto& cluster : shown.at("clusters")) {
    const auto name = text_at(cluster, "name");
    for (const auto& host :
         from.all_pages("/v1/ns/catalog/instances", service_key(which, {{"clusterName", name}}),
                        {"list", "count"})) {
      const auto instance =
          part_of(which, kind::instance, {text_at(host, "ip"), text_at(host, "port")});
      if (host.at("ephemeral") == true) {
        has_ephemeral_hosts = true;
        if (host.at("enabled") == true) continue;
        out.notes[instance] = "is ephemeral and disabled; its client may register it as enabled";
      } else if (out.items.emplace(instance, instance_record(host, cluster)).second) {
        out.items[part_of(which, kind::cluster, {name})] = cluster_record(cluster);
      } else {
        out.unreadable[part_of(instance, kind::instance, {name})] =
            "is in several clusters; in Troupe an address is one instance of a service";
      }
    }
  }
  // Only Nacos 1.x allows both kinds in one service.
  if (has_ephemeral_hosts && !out.items.empty()) {
    out.notes[which] = "also has ephemeral instances, which a persistent service in Troupe rejects";
  }
  const bool is_ephemeral =
      out.items.empty() && (has_ephemeral_hosts || !is_declared_persistent(from, which));
  for (const auto& cluster : shown.at("clusters")) {
    if (!has_own_settings(cluster)) continue;
    const auto settings = part_of(which, kind::cluster, {text_at(cluster, "name")});
    if (is_ephemeral) {
      out.notes[settings] =
          "is of an ephemeral service; its health check and metadata are not copied";
    } else {
      out.items[settings] = cluster_record(cluster);
    }
  }
  out.items[which] = service_record(shown.at("service"), is_ephemeral);
  return out;
}

}  // namespace

inventory list_services(const server& from, const std::string& name_space) {
  inventory out;
  const parameters wanted{{"namespaceId", name_space}, {"withInstances", "false"}};
  for (const auto& row :
       from.all_pages("/v1/ns/catalog/services", wanted, {"serviceList", "count"})) {
    out.items[{kind::service, {name_space, text_at(row, "groupName"), text_at(row, "name")}}] = {};
  }
  return out;
}

inventory read_service(const server& from, const item& which) {
  // A cluster disappears with its last instance, possibly between two requests.
  for (int tries = 3;;) {
    try {
      return read_service_once(from, which);
    } catch (const refused& why) {
      if (--tries == 0) return {{}, {{which, why.what()}}, {}};
    }
  }
}

void write_naming(const server& troupe, const difference& d, const record& r) {
  const auto& name = d.which.name;
  auto all = service_key(d.which, {r.compared.begin(), r.compared.end()});
  all.insert(all.end(), r.other.begin(), r.other.end());
  const char* method = d.found == comparison_result::extra ? "DELETE" : "POST";
  if (d.which.what == kind::service) {
    troupe.write(d.found == comparison_result::different ? "PUT" : method, "/nacos/v1/ns/service",
                 all);
  } else if (d.which.what == kind::cluster) {
    all.emplace_back("clusterName", name[3]);
    troupe.write("PUT", "/nacos/v1/ns/cluster", all);
  } else {
    all.insert(all.end(), {{"ip", name[3]}, {"port", name[4]}, {"ephemeral", "false"}});
    troupe.write(method, "/nacos/v1/ns/instance", all);
  }
}

}  // namespace troupe::apps::importing
