#include "processors/configuration/narrow_actions.hpp"

#include "processors/configuration/account_messages.hpp"
#include "processors/configuration/configuration_part.hpp"
#include "processors/payload.hpp"

namespace troupe::processors::auth {

struct narrow_permission {
  permission named;
};

void fields(auto& f, is<narrow_permission> auto& m) {
  f("role", m.named.role, as::name{role_bytes_max});
  f("resource", m.named.resource, as::name{resource_bytes_max});
  f("action", m.named.action);
}

std::optional<permission_command> decode_narrow_permission(std::string_view bytes) {
  payload_reader r(bytes, configuration_format, payload_kind::command);
  const auto verb = r.text("verb");
  if (verb != verb_permission_add && verb != verb_permission_remove) return std::nullopt;
  const auto read = r.finish(r.read(narrow_permission{}));
  if (!read) return std::nullopt;
  const auto& [role, resource, action] = read->named;
  const bool fits = resource.starts_with(group_resource_prefix)
                        ? is_group_action(action)
                        : resource.starts_with(actor_resource_prefix) && is_narrow_action(action);
  if (!fits) return std::nullopt;
  return permission_command{verb, read->named};
}

}  // namespace troupe::processors::auth
