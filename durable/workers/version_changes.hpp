// version_changes: what an operator should know before activating another version of a worker app.
// It compares schemas, and is independent of the stored data.
#pragma once

#include <string>
#include <vector>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

/// What `newest` has and `earlier` lacks, such as "field Payout.approved". Work that needs one of
/// these waits after going back. Leaves out the fields of an actor itself, which always stay.
std::vector<std::string> lacked_parts(const schema& earlier, const schema& newest);

/// The lifetimes that are shorter in `next`, such as "the expiry of Cart".
std::vector<std::string> shortened_lifetimes(const schema& current, const schema& next);

}  // namespace troupe::durable
