// live_backend: what the engine needs of a worker app's shard, beyond what any handler may do.
#pragma once

#include "durable/app_definition.hpp"
#include "durable/run_turns.hpp"
#include "durable/turns.hpp"

namespace troupe::durable {

class live_backend : public context_backend {
 public:
  /// As for a worker's result, but unchecked.
  virtual void perform(const worker_action& action) = 0;
  /// At most once. It reaches the dispatcher if the handler commits.
  virtual void report(run_change change) = 0;
  /// The link that the handler's messages and timers get; see trace_link.hpp.
  [[nodiscard]] virtual const std::string& trace() const = 0;
  virtual void set_trace(std::string link) = 0;
};

}  // namespace troupe::durable
