// repetition: tries again while an error may pass. Independent of what is tried. Blocks.
#pragma once

#include <chrono>
#include <functional>

#include "troupe/error.hpp"

namespace troupe::groups {

bool may_pass(const error& why);
/// Repeats `attempt` while its error may pass, for at most `timeout`.
error repeat_for(std::chrono::milliseconds timeout, const std::function<error()>& attempt);

}  // namespace troupe::groups
