// channel_sweep: the part of a channel_sender that has the rows of removed peers deleted, a page at
// a time. It starts when the rows have doubled, so its work per row is constant. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "codec/channel_commands.hpp"
#include "groups/channels/channel_request.hpp"

namespace troupe::groups {

class channel_sweep {
 public:
  /// What to send next, without an ID. It stays the same until completed() has returned true.
  [[nodiscard]] channel_request request() const;
  /// False if the request has failed.
  [[nodiscard]] bool completed(const result& outcome, const receiver_finder& find);
  [[nodiscard]] bool is_over() const { return step_ == step::over; }

 private:
  enum class step : std::uint8_t { read, confirm, forget, over };

  void keep_removed(const receiver_finder& find);

  step step_ = step::read;
  std::string from_;                        ///< the next page
  std::vector<codec::channel_peer> peers_;  ///< of the last page, that seem to be removed
};

}  // namespace troupe::groups
