// running_sender: runs a channel_sender on a node: it sends its requests through the backend, and
// keeps its time with the backend's timer. It has no actor. The thread that brings an input
// handles it, unless another is doing so already. Independent of Raft. Thread-safe; never blocks.
//
//   bound    one reply for each of the sender's requests, and one name for each queue
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "groups/channels/channel_sender.hpp"

namespace troupe::groups {

class local_backend;

/// Create it with std::make_shared. It stops when its owner drops it.
class running_sender : public std::enable_shared_from_this<running_sender> {
 public:
  struct origin {
    std::string name;
    std::string exact_name;
    raft::group_id id;
    raft::term term;  ///< in which this node leads the group
    /// Called if an exception has ended the sender, which must then be replaced.
    std::function<void()> on_failure;
  };

  running_sender(origin from, const codec::channel_summary& summary, receiver_finder find,
                 std::weak_ptr<local_backend> backend, std::shared_ptr<group_placement> placement);

  /// The first call also starts it.
  void notice(const actors::channel_news& news);
  /// See channel_sender::describe_stalls().
  void describe_stalls(channel_status& status) const;

 private:
  struct inputs {
    std::optional<actors::channel_news> news{};
    std::vector<std::pair<std::uint64_t, result>> replies{};
    std::vector<std::uint64_t> timers{};  ///< the times for which those that have ended were set
  };

  template <class Change>
  void post(const Change& change);
  void handle(inputs taken);
  void carry_out(const local_backend& backend, channel_request request);

  const origin from_;
  const std::weak_ptr<local_backend> backend_;
  const std::shared_ptr<group_placement> placement_;

  // Only the thread that has set `is_busy_` uses these two.
  channel_sender sender_;
  std::uint64_t wakes_at_ms_ = channel_sender::never_ms;

  mutable std::mutex guard_;  ///< of the rest
  std::optional<inputs> inputs_;
  bool is_busy_ = false;
  channel_status stalls_;
  std::uint64_t stalls_at_ms_ = 0;
};

}  // namespace troupe::groups
