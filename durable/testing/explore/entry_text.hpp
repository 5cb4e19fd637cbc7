// entry_text: describes values, and what a handler did, for the timeline. Independent of time.
#pragma once

#include <string>
#include <string_view>

#include "durable/app_definition.hpp"
#include "durable/testing/detached_backend.hpp"
#include "durable/testing/explore/timeline.hpp"
#include "durable/testing/simulation_hooks.hpp"

namespace troupe::durable::explorer {

/// "type/key".
std::string address_text(const actor_address& actor);
/// A space and shortened JSON; empty for void and for a struct without fields.
std::string value_text(const schema& described, const schema_type& type, std::string_view bytes);

/// An entry with at most one handler.
struct observed_entry {
  committed_entry entry{};
  std::string old_state{};       ///< of the handler's actor; empty if that did not exist
  copied_tables journal_rows{};  ///< if that is a run that has completed
};

timeline::line describe_handler(const schema& described, const observed_entry& seen,
                                const handler_report& ran);
/// What two replicas did for one entry. Each line follows a line break.
std::string describe_divergence(const schema& described, const observed_entry& first,
                                const observed_entry& later);

}  // namespace troupe::durable::explorer
