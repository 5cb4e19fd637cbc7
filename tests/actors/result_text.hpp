// result_text: a result as one line of text, for comparisons.
#pragma once

#include <string>

#include "actors/result.hpp"

namespace troupe::testing {

inline std::string text_of(const result& r) {
  if (r) return std::string(r->data.view());
  return "error " + std::string(name_of(r.error().code)) + ": " + r.error().message;
}

}  // namespace troupe::testing
