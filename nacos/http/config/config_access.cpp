#include "nacos/http/config/config_access.hpp"

#include "nacos/http/config/config_parameters.hpp"
#include "nacos/http/config/config_task.hpp"
#include "nacos/http/config/listening_configs.hpp"
#include "nacos/operations/resources.hpp"

namespace troupe::http {

namespace {

constexpr std::string_view every = "*";

/// The configurations of a long poll. Empty if they are malformed, which the handler rejects.
std::vector<resource> listened_configurations(const config_parameters& p) {
  const auto text = decode_listening(p.text("Listening-Configs"));
  const auto beliefs = read_beliefs(text);
  std::vector<resource> all;
  if (!beliefs) return all;
  for (const auto& belief : *beliefs) {
    const auto names = config_names(belief.key);
    all.push_back(config_resource(names.tenant, names.config_group, names.data_id));
  }
  return all;
}

std::vector<resource> configurations_of(const request& r, const config_parameters& p) {
  switch (task_of(r, p)) {
    case config_task::await:
      return listened_configurations(p);
    case config_task::by_address:
      return {config_resource(p.is_on("all") ? every : p.tenant())};
    case config_task::list:
    case config_task::import:
    case config_task::clone:  // its handler checks the originals
      return {config_resource(p.tenant())};
    case config_task::remove_ids:
      return {};  // its handler checks what the IDs stand for
    case config_task::one:
    case config_task::export_all:
      break;
  }
  return {config_resource(p.tenant(), p.text(group_parameter(p.dialect())), p.text("dataId"))};
}

}  // namespace

std::vector<resource> touched_configurations(const request& r, const form_ptr& form) {
  const bool is_v1 = r.path.starts_with("/nacos/v1/") || r.path.ends_with("/searchDetail");
  const auto d = is_v1                              ? config_dialect::v1
                 : r.path.starts_with("/nacos/v3/") ? config_dialect::v3
                                                    : config_dialect::v2;
  return configurations_of(r, {form, d});
}

}  // namespace troupe::http
