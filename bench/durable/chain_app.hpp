// chain_app: the workflow that bench/workflows runs. Independent of how it is loaded.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "troupe/workflow.hpp"

namespace troupe::bench {

inline const std::string chain_app_name = "flows";

struct chain_input {
  std::uint64_t value = 0;
  std::uint32_t steps = 0;
  bool sleeps = false;
  TROUPE_FIELDS(chain_input, value, steps, sleeps)
};

struct add_one {
  std::uint64_t value = 0;
  using result = std::uint64_t;
  TROUPE_FIELDS(add_one, value)
};

/// Passes a number through one effect after another.
struct chain {
  TROUPE_FIELDS(chain)

  static std::uint64_t run(workflow& w, const chain_input& input) {
    auto value = input.value;
    for (std::uint32_t i = 0; i < input.steps; ++i) value = w.effect(add_one{value}).get();
    if (input.sleeps) w.sleep(std::chrono::days{30}).get();
    return value;
  }
};

}  // namespace troupe::bench
