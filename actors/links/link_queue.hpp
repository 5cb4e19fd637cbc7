// link_queue: the encoded messages, or requests, that wait for one connection. They go straight
// into frames while the connection keeps up. Otherwise each group's wait in a line of their own,
// and the groups take turns. When the queue is full, the group that has the most loses its newest.
// Independent of sockets, and of what is encoded.
//
//   bound    `bytes_max`, and one item
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "actors/fair_shares.hpp"
#include "actors/links/frame_batch.hpp"
#include "raft/types.hpp"

namespace troupe::actors {

class link_queue {
 public:
  /// Gets an item that has been dropped to make room for another group's. Must not use the queue.
  using drop_handler = std::function<void(raft::group_id group, std::uint64_t id)>;

  link_queue(codec::frame_kind kind, std::size_t bytes_max, drop_handler dropped)
      : ready_(kind), bytes_max_(bytes_max), dropped_(std::move(dropped)) {}

  /// `encode` appends the item to a string; see frame_batch::open(). False if there is no room.
  template <class Encoder>
  [[nodiscard]] bool add(raft::group_id group, std::uint64_t id, const Encoder& encode) {
    if (!make_room(group)) return false;
    if (lines_.empty() && ready_.bytes() < portion_bytes) {
      encode(ready_.open());
      return true;
    }
    item waiting{id, {}};
    encode(waiting.bytes);
    hold(group, std::move(waiting));
    return true;
  }

  /// The next portion, as frames; empty if nothing waits.
  [[nodiscard]] std::string take_frames();
  [[nodiscard]] std::size_t bytes() const { return ready_.bytes() + held_.total(); }
  void clear();

 private:
  /// A follower that catches up fills the queue, and copying all of it would take 25 ms.
  static constexpr std::size_t portion_bytes = 1U << 20U;

  struct item {
    std::uint64_t id = 0;
    std::string bytes;
  };

  [[nodiscard]] bool make_room(raft::group_id group);
  void hold(raft::group_id group, item waiting);

  frame_batch ready_;
  std::size_t bytes_max_;
  drop_handler dropped_;
  std::map<raft::group_id, std::deque<item>> lines_;  ///< none is empty
  fair_shares<raft::group_id> held_;                  ///< the bytes of `lines_`
  raft::group_id served_;                             ///< the lines are served in a circle
};

}  // namespace troupe::actors
