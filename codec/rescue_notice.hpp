// rescue_notice: which data directories a rescue has given up. It is stored by the node that made
// the rescue and by those that it names, and sent with a rejection.
// rescue_notice.cpp has the bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::codec {

/// A node with one particular data directory. A node id alone may be used again.
struct node_storage {
  raft::node_id node;
  std::uint64_t storage = 0;
  friend bool operator==(const node_storage&, const node_storage&) = default;
};

struct rescue_notice {
  /// With more, a notice might not fit in the response to a hello.
  static constexpr std::size_t given_up_max = 128;

  node_storage rescuer;
  std::vector<node_storage> given_up;

  [[nodiscard]] bool names(const node_storage& who) const {
    return std::ranges::find(given_up, who) != given_up.end();
  }
  friend bool operator==(const rescue_notice&, const rescue_notice&) = default;
};

std::string encode_rescue_notice(const rescue_notice& notice);
raft::expected<rescue_notice, decode_error> decode_rescue_notice(std::string_view record);

}  // namespace troupe::codec
