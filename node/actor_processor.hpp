// actor_processor: the earlier path of add_actor_processor(), which troupe/caf.hpp documents. It
// does not include that header, whose CAF type IDs could collide with those of an older program.
#pragma once

#include <string>

#include "groups/messages.hpp"
#include "troupe/node.hpp"

namespace troupe {

using groups::processor_maker;

error add_actor_processor(node& on, std::string name, processor_maker maker);
error add_actor_processor_kind(node& on, const std::string& kind,
                               std::function<processor_maker(const std::string& group)> make);

}  // namespace troupe
