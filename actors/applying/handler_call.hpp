// handler_call: marks the time that a thread spends in a handler of a durable actor, so that a
// crash or a hang can be attributed to the actor. Outside a processor_call, as in a simulation,
// nothing here has an effect. Independent of what the handler does.
#pragma once

#include <string_view>

#include "actors/applying/handler_name.hpp"

namespace troupe::actors {

class processor_call;

/// Lives on the stack, around the handler. It costs two stores and an uncontended lock.
///
/// A thread cannot be stopped safely at an arbitrary point, so a call that hangs is abandoned
/// (apply_monitor::abandon), and the processor continues on another thread. If the handler returns
/// after all, the destructor blocks forever. The processor must therefore keep what a running
/// handler uses alive, and must not share it with calls after its next loaded().
class handler_call {
 public:
  /// The texts must outlive it.
  explicit handler_call(handler_site site);
  ~handler_call();
  handler_call(const handler_call&) = delete;
  handler_call& operator=(const handler_call&) = delete;

 private:
  friend class apply_monitor;

  const handler_site site_;
  processor_call* const call_;
  int thread_ = 0;             ///< the kernel's ID
  bool is_abandoned_ = false;  ///< guarded by the monitor
};

/// Whether this node rejects the actor's queries, because one of them crashed or hung.
[[nodiscard]] bool rejects_queries(std::string_view type, std::string_view key);
/// Ends that. Call it from apply.
void allow_queries(std::string_view type, std::string_view key);

}  // namespace troupe::actors
