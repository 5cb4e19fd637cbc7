// level_4_merge: how feature level 4 gives a changed value the fields of later versions. It can
// give them to the wrong element, but every release must apply an entry of that level alike, so it
// must not change. From level 5 on, exact_merge.hpp replaces it.
//
// Unknown fields stay with their field or key. In a list, they go to an equal element. If there is
// none, they go to the only element with the same value in some field, or else to the same index.
#pragma once

#include <string>
#include <string_view>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

/// `changed` is what a handler has made of the known part of `stored`. Returns it with the unknown
/// fields of `stored`. Throws std::runtime_error if a value is corrupt.
std::string merge_at_level_4(const schema& earlier, const schema_type& type,
                             std::string_view stored, std::string_view changed);

}  // namespace troupe::durable
