// kind_layout_fields: the bytes of a kind_layout; see fields.hpp.
#pragma once

#include "codec/fields.hpp"
#include "codec/kind_layout.hpp"

namespace troupe::codec {

void fields(auto& f, is<kind_layout> auto& m) {
  f("replicas", m.replicas);
  f("zones", m.zones, as::list{layout_zones_max, "zone", as::name{zone_bytes_max}});
  f("one_per_zone", m.one_per_zone);
}

}  // namespace troupe::codec
