// channel_sender: carries one group's queued messages to their receivers, for one term of its
// leader. Pure: inputs in, requests out. Nothing in it is needed by the next leader, because every
// channel command is idempotent. Not thread-safe.
//
// For each receiver it repeats three steps, one at a time: read a batch, look the name up, and
// deliver the batch. If the name has no group, or another than the row is bound to, the third step
// instead gives messages back and binds the row. Received messages are deleted later, in bulk. It
// remembers only the receivers that have messages, so idle rows cost it nothing.
//
// The node's directory may be behind, so the sender gives up a message or a binding only after a
// read barrier. Its own reads are local, so a sender that waits for a receiver leaves its group
// quiescent.
//
//   bound    Receivers whose last attempt has failed have a lane of their own, and get one message
//            at a time. Each lane limits the attempts that began within the last `slow_ms`. An
//            older one no longer counts, so receivers that are down cannot hold the others' places.
//            channel_request::timeout then bounds all that is in flight. A receiver has one batch,
//            of up to 1,024 messages or 1 MiB.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/channels/channel_news.hpp"
#include "actors/links/backoff.hpp"
#include "codec/channel_commands.hpp"
#include "groups/channels/channel_request.hpp"
#include "groups/channels/channel_sweep.hpp"
#include "troupe/processor.hpp"
#include "troupe/status.hpp"

namespace troupe::groups {

/// Times are in milliseconds of any clock that does not go back.
class channel_sender {
 public:
  static constexpr std::uint64_t never_ms = UINT64_MAX;
  static constexpr std::uint64_t slow_ms = 250;
  static constexpr std::size_t attempts_max = 128;
  static constexpr std::size_t retries_max = 32;
  static constexpr std::uint64_t lane_bytes_max = std::uint64_t{4} << 20U;
  static constexpr std::uint64_t acknowledge_delay_ms = 200;

  /// `name` is the group's plain name, and `summary` is as committed. Every later commit must
  /// reach notice().
  channel_sender(std::string name, codec::tenant_id tenant, const codec::channel_summary& summary,
                 receiver_finder find);
  /// Its tables refer to each other.
  channel_sender(const channel_sender&) = delete;
  channel_sender& operator=(const channel_sender&) = delete;

  /// Whether a group in this state needs a sender.
  [[nodiscard]] static bool has_work(const codec::channel_summary& summary);

  // Call take_requests() after any number of these inputs.

  void notice(const actors::channel_news& news);
  /// Ignores an unknown ID.
  void completed(std::uint64_t request_id, const result& outcome, std::uint64_t now_ms);

  /// Appends what to send now. Returns when to call it again unless an input comes first, or
  /// never_ms.
  std::uint64_t take_requests(std::uint64_t now_ms, std::vector<channel_request>& out);

  /// Sets the fields of `status` that only a leader knows.
  void describe_stalls(std::uint64_t now_ms, channel_status& status) const;

 private:
  static constexpr actors::backoff_limits pause_limits{std::chrono::milliseconds{50},
                                                       std::chrono::seconds{2}};

  struct destination {
    bool is_active = false;        ///< in a lane, in an attempt or in a pause
    bool has_more = false;         ///< a read may find messages after `received`
    bool awaits_deletion = false;  ///< in `undeleted_` or `deleting_`

    std::optional<codec::tenant_id> tenant{};  ///< that the next three fields are about
    std::uint64_t received = 0;                ///< from its last reply
    std::uint64_t deleted = 0;
    std::optional<raft::log_index> fence{};  ///< if it has rejected the row's proof

    std::uint64_t tried_at_ms = 0;
    std::optional<std::uint64_t> failing_since_ms{};
    std::string why{};
    std::uint64_t queued = 0;
    actors::backoff pauses{pause_limits};
  };
  using destinations = std::map<std::string, destination, std::less<>>;
  using position = destinations::iterator;

  struct lane {
    std::size_t places = 0;
    std::uint32_t messages_max = 0;
    std::list<position> waiting{};
    std::vector<position> reading{};
    std::uint64_t read_id = 0;
  };

  /// A batch from its read until the reply.
  struct attempt {
    position to;
    const lane* in = nullptr;
    std::uint64_t began_ms = 0;
    codec::channel_summary summary{};
    codec::outgoing_batch batch{};  ///< without its messages once they are sent
    codec::queue_size size{};
    bool is_delivery = false;
  };

  /// Requests to the sender's own group, of which one is in flight.
  struct chore {
    std::uint64_t request_id = 0;
    std::uint64_t not_before_ms = 0;
    actors::backoff pauses{pause_limits};

    void ended(bool has_succeeded, std::uint64_t now_ms);
    /// If it only has to wait, lowers `wake_ms`.
    [[nodiscard]] bool may_start(std::uint64_t now_ms, std::uint64_t& wake_ms) const;
  };

  std::uint64_t add_request(channel_request request);

  // Finding work.
  void add_work(const std::string& receiver);
  void scan(std::uint64_t now_ms, std::uint64_t& wake_ms);
  void scanned(const result& outcome, std::uint64_t now_ms);
  void sweep(std::uint64_t now_ms, std::uint64_t& wake_ms);
  void swept(const result& outcome, std::uint64_t now_ms);

  // Reading.
  [[nodiscard]] std::size_t free_places(const lane& of, std::uint64_t now_ms,
                                        std::uint64_t& wake_ms) const;
  void read(lane& from, std::uint64_t now_ms, std::uint64_t& wake_ms);
  void batches_read(lane& from, const result& outcome, std::uint64_t now_ms);
  void begin(attempt next, std::uint64_t now_ms);

  // Sending.
  void confirmed(const result& outcome, std::uint64_t now_ms);
  void send(attempt next, const std::optional<message_receiver>& found, std::uint64_t now_ms);
  [[nodiscard]] channel_request delivery_of(const attempt& next, const std::string& address) const;
  void replied(const attempt& sent, const result& outcome, std::uint64_t now_ms);
  void succeed(position to);
  void fail(position to, std::string why, std::uint64_t now_ms);
  void proceed(position to);

  // Deleting.
  void delete_later(position to);
  void acknowledge(std::uint64_t now_ms, std::uint64_t& wake_ms);
  void acknowledged(const result& outcome, std::uint64_t now_ms);
  void end_deletion(position to);

  const std::string name_;
  const codec::tenant_id tenant_;
  const receiver_finder find_;
  codec::channel_summary summary_;
  std::uint64_t last_id_ = 0;
  std::vector<channel_request> requests_;  ///< not taken yet

  destinations destinations_;
  lane fresh_{attempts_max, codec::channel_list_max};
  lane retries_{retries_max, 1};
  std::multimap<std::uint64_t, position> paused_;                 ///< by the end of the pause
  std::set<std::pair<std::uint64_t, std::string_view>> failing_;  ///< by failing_since_ms

  /// By request ID, and so by `began_ms`. One that waits for a barrier has an ID without a request.
  std::map<std::uint64_t, attempt> attempts_;
  std::vector<std::uint64_t> doubted_;     ///< attempts that wait for the next barrier
  std::vector<std::uint64_t> confirming_;  ///< and for the one in flight
  std::uint64_t barrier_id_ = 0;

  std::list<position> undeleted_;
  std::vector<std::pair<position, codec::channel_receipt>> deleting_;
  std::uint64_t acknowledge_ms_ = never_ms;
  codec::queue_size delivered_;  ///< since the last acknowledgement
  chore acknowledging_;

  /// The next page of the search for what was queued before the sender began; none: it is over.
  std::optional<std::string> scan_from_;
  chore scanning_;
  std::optional<channel_sweep> sweep_;
  chore sweeping_;
};

/// What a backup saves for a stored outgoing row. A restore returns the messages of a row that is
/// not bound, so this binds it if its sender would. `own` has the group's own records.
std::string outgoing_row_to_save(const state_view& own, std::string_view stored,
                                 const receiver_finder& find);

}  // namespace troupe::groups
