// interpreter: turns a program into a C++ app. Uses only the public API.
#pragma once

#include <cstdint>
#include <string>

#include "tests/generated/cpp/link.hpp"
#include "troupe/app.hpp"

namespace troupe::generated {

/// Every effect has these fields.
struct service_request {
  std::string run;
  std::string step;
  TROUPE_FIELDS(service_request, run, step)
};

/// A workflow has no data members, so all apps use the program and the link of the latest call.
app app_of(const json& program, std::uint32_t version, stage_link& link);

}  // namespace troupe::generated
