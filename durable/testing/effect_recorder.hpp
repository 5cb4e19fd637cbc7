// effect_recorder: takes the place of an app's effect handlers and their threads in a simulation.
// Records attempts and runs stubs. Independent of time.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "durable/effects/effect_attempt.hpp"
#include "troupe/simulation.hpp"

namespace troupe::durable {

class effect_recorder {
 public:
  using records = std::vector<testing::recorded_effect<std::string>>;

  void add_stub(effect_definition stub);
  /// Error: the test has given the effect no stub although it needs one, or one of another type.
  [[nodiscard]] outcome<attempt_result> run(const app_definition& app, const effect_attempt& effect,
                                            time_point now);
  [[nodiscard]] records recorded(const std::string& name) const;
  [[nodiscard]] std::shared_ptr<effect_slots> slots_of(int node);

 private:
  app_definition stubs_;  ///< has only effects
  std::map<std::string, records> by_name_;
  std::map<std::string, std::size_t> positions_;  ///< in `records`, by name and key
  std::map<int, std::shared_ptr<effect_slots>> slots_;  ///< by node
};

}  // namespace troupe::durable
