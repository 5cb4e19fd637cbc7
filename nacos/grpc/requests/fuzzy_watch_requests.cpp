#include "nacos/grpc/requests/fuzzy_watch_requests.hpp"

#include <utility>

#include "nacos/config/config_tenant.hpp"
#include "nacos/grpc/requests/unary_call.hpp"
#include "nacos/operations/resources.hpp"

namespace troupe::grpc {

namespace {

constexpr std::string_view default_namespace = "public";

/// Configurations of the default namespace are stored with an empty tenant.
std::string_view tenant_of(std::string_view namespace_id) {
  return namespace_id == default_namespace ? std::string_view() : namespace_id;
}

/// A watch needs read permission for its whole namespace.
http::resource services_in(std::string_view namespace_id) {
  return http::service_resource(http::trimmed(namespace_id));
}
http::resource configurations_in(std::string_view namespace_id) {
  return http::config_resource(http::canonical_tenant(http::trimmed(namespace_id)));
}

std::string namespace_of(const unary_call& call) {
  const auto pattern = fuzzy_pattern::read(text_at(call.body(), "groupKeyPattern"));
  return pattern ? std::string(pattern->namespace_id()) : std::string();
}
resources all_services(unary_call& call) {
  return {services_in(namespace_of(call))};
}
resources all_configurations(unary_call& call) {
  return {configurations_in(namespace_of(call))};
}

void watch(const std::shared_ptr<fuzzy_watchers>& by, const call_ptr& call) {
  const auto pattern = text_at(call->body(), "groupKeyPattern");
  const auto& who = call->who();
  const auto type = text_at(call->body(), "watchType");
  if (type == "CANCEL_WATCH") {
    by->ignore(who, pattern);
    return call->succeed();
  }
  if (!type.empty() && type != "WATCH") {
    return call->refuse(nacos_error::invalid,
                        "watchType: " + type + " is neither WATCH nor CANCEL_WATCH");
  }
  std::vector<std::string> known;
  for (const auto& each : field_at(call->body(), "receivedGroupKeys")) {
    if (each.is_string()) known.push_back(each.get<std::string>());
  }
  const auto seen = by->watch(who, pattern, flag_at(call->body(), "initializing"), known);
  if (who->has_ended()) by->forget(who);
  switch (seen) {
    case fuzzy_watchers::outcome::watching:
      return call->succeed();
    case fuzzy_watchers::outcome::unreadable:
      return call->refuse(nacos_error::invalid,
                          "groupKeyPattern: " + pattern + " is not namespace>>group>>name");
    case fuzzy_watchers::outcome::too_many_patterns:
      return call->refuse(nacos_error::too_many_patterns,
                          "this node has reached its limit of patterns");
    case fuzzy_watchers::outcome::too_many_names:
      return call->refuse(nacos_error::too_many_names,
                          "too many names match the pattern; use a more specific one");
  }
}

std::function<void(const call_ptr&)> watching(const std::shared_ptr<fuzzy_watchers>& by) {
  // Scans the whole namespace.
  return [by](const call_ptr& call) { call->post_aside([by, call] { watch(by, call); }); };
}

}  // namespace

watched_names watched_services(const std::shared_ptr<const naming::catalogue>& services) {
  watched_names w;
  w.module = "naming";
  w.sync_type = "NamingFuzzyWatchSyncRequest";
  w.change_type = "NamingFuzzyWatchChangeNotifyRequest";
  w.key = "serviceKey";
  w.change_member = "changedType";
  w.added = "ADD_SERVICE";
  w.removed = "DELETE_SERVICE";
  w.batch_size = 10;
  w.resource = services_in;
  w.text = [](const resource_name& n) {
    std::string out(n.namespace_id);
    return out.append("@@").append(n.group).append("@@").append(n.name);
  };
  w.exists = [services](const resource_name& n) {
    return services
        ->summary_of({std::string(n.namespace_id), std::string(n.group), std::string(n.name)})
        .has_value();
  };
  w.each = [services](const std::string& in, const watched_names::visitor& visit) {
    const auto keys = services->keys_in(in);
    for (const auto& key : *keys) {
      if (!visit({key.namespace_id, key.service_group, key.name})) return;
    }
  };
  return w;
}

watched_names watched_configurations(const std::shared_ptr<const http::config_table>& configs) {
  watched_names w;
  w.module = "config";
  w.sync_type = "ConfigFuzzyWatchSyncRequest";
  w.change_type = "ConfigFuzzyWatchChangeNotifyRequest";
  w.key = "groupKey";
  w.change_member = "changeType";
  w.added = "ADD_CONFIG";
  w.removed = "DELETE_CONFIG";
  w.batch_size = 20;
  w.resource = configurations_in;
  w.text = [](const resource_name& n) {
    // None of the parts can contain the separator.
    std::string out(n.name);
    return out.append("+").append(n.group).append("+").append(n.namespace_id);
  };
  w.exists = [configs](const resource_name& n) {
    return !configs->md5(http::config_key({tenant_of(n.namespace_id), n.group, n.name})).empty();
  };
  w.each = [configs](const std::string& in, const watched_names::visitor& visit) {
    for (const auto& key : configs->keys(tenant_of(in))) {
      if (!visit(watched_name(key))) return;
    }
  };
  return w;
}

resource_name watched_name(std::string_view config_key) {
  const auto names = http::config_names(config_key);
  return {names.tenant.empty() ? default_namespace : names.tenant, names.config_group,
          names.data_id};
}

void add_fuzzy_watch_requests(request_kinds& kinds, const std::shared_ptr<fuzzy_watchers>& services,
                              const std::shared_ptr<fuzzy_watchers>& configurations) {
  kinds["NamingFuzzyWatchRequest"] = {"NamingFuzzyWatchResponse",
                                      "/nacos/v1/ns/catalog/services",
                                      http::access_mode::read,
                                      all_services,
                                      nullptr,
                                      watching(services)};
  kinds["ConfigFuzzyWatchRequest"] = {"ConfigFuzzyWatchResponse",
                                      "/nacos/v1/cs/history/configs",
                                      http::access_mode::read,
                                      all_configurations,
                                      nullptr,
                                      watching(configurations)};
}

}  // namespace troupe::grpc
