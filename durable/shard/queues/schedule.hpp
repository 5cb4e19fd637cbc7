// schedule: when a repeating timer is due next. Independent of clocks and time zones.
//
// Debian has no C++ cron library. Replicas of any release must also compute the same times, which a
// library's next version would not promise. Do not change what an accepted text means.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe::durable {

/// The first time after `now_ms`. `schedule` is "every N ms", counted from `last_ms`, or "cron "
/// and five fields in UTC. Error: invalid_argument, naming the field.
raft::expected<std::uint64_t, error> next_due_ms(std::string_view schedule, std::uint64_t last_ms,
                                                 std::uint64_t now_ms);

/// Writes what only a crontab accepts, such as "@daily" or a step beyond its field's range, in a
/// form that next_due_ms() takes in every release. Returns any other expression unchanged.
std::string plain_cron(std::string_view expression);

}  // namespace troupe::durable
