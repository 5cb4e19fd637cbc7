// exception_causes: describes what std::throw_with_nested has put inside an exception. Independent
// of where it was thrown.
#pragma once

#include <exception>
#include <string>

namespace troupe::durable {

/// A line break and "caused by: TEXT" for each of the first 16 causes; empty without one. It has no
/// type names or addresses, so it is the same on all replicas.
std::string causes_of(const std::exception& thrown);

}  // namespace troupe::durable
