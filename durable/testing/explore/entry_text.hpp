// entry_text: describes values, and what a handler did, for the timeline. Independent of time.
#pragma once

#include <string>
#include <string_view>

#include "durable/app_definition.hpp"
#include "durable/testing/explore/timeline.hpp"
#include "durable/testing/simulation_hooks.hpp"

namespace troupe::durable::explorer {

/// "type/key".
std::string address_text(const actor_address& actor);
/// A space and shortened JSON; empty for void and for a struct without fields.
std::string value_text(const schema& described, const schema_type& type, std::string_view bytes);

/// `old_state` is empty if the actor did not exist.
timeline::line describe_handler(const schema& described, const committed_entry& entry,
                                const handler_report& ran, std::string_view old_state);

}  // namespace troupe::durable::explorer
