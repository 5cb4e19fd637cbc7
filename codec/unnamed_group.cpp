#include "codec/unnamed_group.hpp"

#include <fmt/format.h>

namespace troupe::codec {

std::string unnamed_group(raft::group_id id) {
  return fmt::format("{}{:016x}", unnamed_prefix, id.value());
}

}  // namespace troupe::codec
