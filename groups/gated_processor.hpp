// gated_processor: an additional base class for a processor that needs more of its node than a
// group, such as a gate (request_gate.hpp). Independent of what it needs.
#pragma once

#include <optional>

#include "troupe/error.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

class gated_processor {
 public:
  virtual ~gated_processor() = default;
  /// Called by node::add(). Adds the group, or returns nullopt to be added as a plain processor.
  [[nodiscard]] virtual std::optional<error> add_with_gate(node& to) = 0;
};

}  // namespace troupe::groups
