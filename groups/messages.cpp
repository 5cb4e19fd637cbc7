#include "groups/messages.hpp"

#include "codec/group_name.hpp"

TROUPE_GROUP_MESSAGES(TROUPE_DEFINE_MESSAGE)

namespace troupe::groups {

std::string group_spec::exact_name() const {
  return is_of_kind ? codec::exact_group_name(name, id) : name;
}

error check_name(const group_spec& spec) {
  const bool is_internal = spec.is_shard() || spec.name == codec::directory_group_name;
  if (is_internal || codec::is_valid_group_name(spec.name)) return {};
  return {error_code::invalid_argument,
          "group name '" + spec.name + "' must be a letter, then letters, digits, '_' or '-', " +
              "at most " + std::to_string(codec::group_name_bytes_max) + " bytes",
          {}};
}

void register_messages(caf::actor_system_config& config) {
  config.add_message_types<caf::id_block::troupe_groups>();
}

}  // namespace troupe::groups
