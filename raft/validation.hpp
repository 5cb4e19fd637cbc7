// validation: whether a correct replica could have sent a message, judged from the message alone.
// The core drops all others before they change its state. Independent of the receiver.
#pragma once

#include "raft/message.hpp"

namespace troupe::raft {

[[nodiscard]] bool is_valid(const message& m);

}  // namespace troupe::raft
