// inspection: the queries `status` and `steps` of a run. They read its journal, and never run its
// code.
#pragma once

#include <string_view>

#include "durable/app_definition.hpp"
#include "durable/workflow/journal.hpp"
#include "durable/workflow/messages.hpp"

namespace troupe::durable {

/// `repeated` is run_engine::steps_to_repeat().
run_summary summary_of(const run_state& state, journal& recorded,
                       std::vector<step_number> repeated);
/// `message` is a get_run_steps, and the response a step_page. For a client it has further fields,
/// which no schema lists. `can_retry` is run_engine::can_retry().
encoded_outcome list_steps(const schema& described, std::string_view type, const run_state& state,
                           journal& recorded, std::string_view message, bool is_for_client,
                           bool can_retry);

}  // namespace troupe::durable
