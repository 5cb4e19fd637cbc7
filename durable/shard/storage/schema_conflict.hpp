// schema_conflict: the exception with which a shard holds an entry back. Independent of what the
// conflict is.
#pragma once

#include "actors/apply_hold.hpp"

namespace troupe::durable {

using schema_conflict = actors::incompatible_program;

}  // namespace troupe::durable
