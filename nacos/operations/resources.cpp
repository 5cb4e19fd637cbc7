#include "nacos/operations/resources.hpp"

#include <string>

namespace troupe::http {

namespace {

resource resource_of(const char* kind, std::string_view namespace_id, std::string_view group,
                     std::string_view name) {
  return {std::string(namespace_id.empty() ? "public" : namespace_id),
          std::string(group.empty() ? "*" : group), kind + std::string(name.empty() ? "*" : name)};
}

}  // namespace

resource service_resource(std::string_view namespace_id, std::string_view group,
                          std::string_view name) {
  return resource_of("naming/", namespace_id, group, name);
}

resource service_resource(const service_request& r) {
  const auto named = validate_service(r);
  return named ? service_resource(r.namespace_id, named->service_group, named->name)
               : service_resource(r.namespace_id, r.group);
}

resource service_list_resource(const service_request& r) {
  return service_resource(r.namespace_id, r.group.empty() ? "DEFAULT_GROUP" : r.group);
}

resource config_resource(std::string_view tenant, std::string_view group,
                         std::string_view data_id) {
  return resource_of("config/", tenant, trimmed(group), trimmed(data_id));
}

}  // namespace troupe::http
