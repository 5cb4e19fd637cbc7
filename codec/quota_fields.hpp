// quota_fields: the bytes of a quota; see fields.hpp.
#pragma once

#include "codec/fields.hpp"
#include "troupe/quota.hpp"

namespace troupe::codec {

void fields(auto& f, is<quota> auto& m) {
  f("size_max", m.size_max, as::optional<>{});
  f("write_rate_max", m.write_rate_max, as::optional<>{});
}

}  // namespace troupe::codec
