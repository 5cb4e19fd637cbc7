// escape: leaves a workflow's function where an exception cannot. Independent of runs.
//
// The function may swallow every exception in a loop, or wait in a destructor, where an exception
// calls std::terminate. Either would stop all replicas of its shard. An escape jumps out without
// unwinding, so the function's local variables are never destroyed, and their memory is lost. The
// caller must therefore not escape regularly, and must own nothing in the frames that it skips.
//
// A run that has escaped is stuck, and is not replayed until `resume`. The jump out of a destructor
// needs Troupe's terminate handler, so a program that sets its own after its first pass turns it
// off.
#pragma once

#include <cstdint>
#include <functional>

namespace troupe::durable {

enum class function_exit : std::uint8_t { returned, escaped, terminated };

/// Calls `function`. If std::terminate is called on this thread meanwhile and `is_expected` returns
/// true, it escapes instead. Otherwise the program's earlier terminate handler runs.
function_exit call_with_escape(const std::function<void()>& function,
                               const std::function<bool()>& is_expected);
/// Ends this thread's innermost call_with_escape().
[[noreturn]] void escape();

}  // namespace troupe::durable
