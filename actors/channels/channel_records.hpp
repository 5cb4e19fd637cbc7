// channel_records: reads and writes the channels' rows among a group's own records, and keeps their
// counts. Independent of the rules that decide what is written.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "actors/channels/channel_news.hpp"
#include "codec/channel_rows.hpp"
#include "codec/invariant.hpp"
#include "troupe/processor.hpp"

namespace troupe::actors {

/// The lowest sequence number of a message that the command at `index` sends. A rescue or a restore
/// makes the index leap, so no history uses a number of an earlier one.
constexpr std::uint64_t first_sequence_at(raft::log_index index) {
  return index.value() << 12U;
}

/// The store has checked the bytes, so only a bug makes a row unreadable.
template <class Row>
Row readable_row(raft::expected<Row, codec::decode_error> decoded) {
  if (!decoded) codec::broken_invariant("a record of a group's channels is unreadable");
  return *std::move(decoded);
}

codec::channel_summary channel_summary_of(const state_view& own);
/// Its `sent` is 0 if there is none.
codec::outgoing_row outgoing_row_of(const state_view& own, std::string_view receiver);
/// Visits the row's messages above `after`, in order, until `visit` returns false. A payload is
/// valid only during the call.
void visit_queue(const state_view& own, const codec::channel_control& control,
                 const codec::outgoing_row& row, std::uint64_t after,
                 const std::function<bool(codec::queued_message&)>& visit);

/// The channels in one batch. It writes at once, and remembers the summary and the last rows,
/// because consecutive messages usually need the same ones.
class channel_records {
 public:
  explicit channel_records(state_batch& own) : own_(&own) {}

  [[nodiscard]] const state_view& view() const { return *own_; }
  /// Valid until the next change.
  [[nodiscard]] const codec::channel_summary& summary();
  [[nodiscard]] std::uint64_t lineage();
  /// Its `sent` is 0 if there is none. Valid until the next change, or the next call.
  [[nodiscard]] const codec::outgoing_row& outgoing(std::string_view receiver);
  /// Its `received` is 0 if there is none. Valid as long.
  [[nodiscard]] const codec::incoming_row& incoming(std::string_view sender,
                                                    codec::tenant_id tenant);

  void store(const codec::channel_control& control);
  /// Also updates the counts. A row whose `sent` is 0 is deleted.
  void store(codec::outgoing_row row);
  /// Also updates the counts.
  void receive(std::string_view sender, codec::tenant_id tenant, std::uint64_t sequence,
               bool is_gap);
  /// False if there is no such row.
  bool erase_incoming(std::string_view sender, codec::tenant_id tenant);
  void count_dropped_returns(std::uint64_t count);
  void end_sweep();

  /// `index` is that of the command which sends it.
  void enqueue(std::string_view receiver, raft::log_index index, codec::message_content content,
               codec::tenant_id returns_to = {});
  /// `head` is the first message of `row`. Store the row afterwards.
  void erase_head(codec::outgoing_row& row, const codec::queued_message& head);

  /// Call it after the batch was rolled back.
  void drop_cache();
  /// None unless the summary or a queue has changed.
  [[nodiscard]] std::optional<channel_news> news_so_far();

 private:
  template <class Change>
  void change_counts(const Change& change);
  void store_outgoing(bool existed, codec::queue_size before);
  channel_news& news();

  state_batch* own_;
  std::optional<codec::channel_summary> summary_;
  std::optional<std::uint64_t> lineage_;
  codec::outgoing_row outgoing_;  ///< none while it has no name
  codec::incoming_row incoming_;  ///< likewise
  std::optional<channel_news> news_;
};

}  // namespace troupe::actors
