#include "nacos/naming/messages.hpp"

TROUPE_NAMING_MESSAGES(TROUPE_DEFINE_MESSAGE)

namespace troupe::naming {

void register_messages(caf::actor_system_config& config) {
  config.add_message_types<caf::id_block::troupe_naming>();
}

}  // namespace troupe::naming
