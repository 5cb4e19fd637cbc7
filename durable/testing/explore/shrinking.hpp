// shrinking: makes a failing plan shorter and simpler. Independent of what the failure is.
#pragma once

#include <functional>

#include "durable/testing/explore/plan.hpp"

namespace troupe::durable::explorer {

/// Returns the last plan for which `still_fails` was true, or `failing`.
plan shrink(plan failing, const std::function<bool(const plan&)>& still_fails);

}  // namespace troupe::durable::explorer
