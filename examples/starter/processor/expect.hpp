// expect: the tests' assertion. Troupe is independent of test frameworks, so any can replace it.
#pragma once

#include <stdexcept>
#include <string>

inline void expect(const std::string& claim, bool holds) {
  if (!holds) throw std::runtime_error("expected that " + claim);
}
