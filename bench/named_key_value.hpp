// named_key_value: the key-value processor for a group of any name, as many groups want it. Knows
// nothing of nodes.
#pragma once

#include <string>
#include <utility>

#include "processors/kv/key_value.hpp"

namespace troupe::bench {

class named_key_value : public processors::key_value {
 public:
  explicit named_key_value(std::string name) : name_(std::move(name)) {}
  [[nodiscard]] std::string group() const override { return name_; }
  /// As the key-value store does while it has no watcher.
  [[nodiscard]] bool followers_may_apply_late() const override { return true; }

 private:
  const std::string name_;
};

}  // namespace troupe::bench
