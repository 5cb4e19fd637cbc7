// session_keys: tells the records of sessions.cpp from a group's other own records.
#pragma once

#include <string_view>

namespace troupe::persistence {

constexpr bool is_session_key(std::string_view own_key) {
  return own_key == "st" || own_key.starts_with("ss") || own_key.starts_with("sa") ||
         own_key.starts_with("se") || own_key.starts_with("so");
}

}  // namespace troupe::persistence
