// direct_turns: switches direct turns (actors/direct.hpp) on or off for the lifetime of a test.
#pragma once

#include "actors/direct.hpp"

namespace troupe::testing {

class direct_turns {
 public:
  explicit direct_turns(bool are_on) : were_on_(actors::has_direct_turns.exchange(are_on)) {}
  direct_turns(const direct_turns&) = delete;
  direct_turns& operator=(const direct_turns&) = delete;
  ~direct_turns() { actors::has_direct_turns = were_on_; }

 private:
  bool were_on_;
};

}  // namespace troupe::testing
