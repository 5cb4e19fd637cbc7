// channel_queries: reads the channels from a group's own records, and says what a sender may do
// with the messages that it has read. Pure; the reads block if the view does. Independent of who
// asks.
#pragma once

#include <string>
#include <string_view>

#include "actors/channels/channel_records.hpp"
#include "codec/channel_commands.hpp"
#include "troupe/processor.hpp"

namespace troupe::actors {

// `own` is group_state::own_view(). Check its read_status() afterwards.

codec::channel_page read_channel_rows(const state_view& own,
                                      const codec::channel_rows_query& query);
codec::channel_batches read_channel_batches(const state_view& own,
                                            const codec::channel_batches_query& query);
/// Serves an encoded codec::channel_query.
reply answer_channel_query(std::string_view request, const state_view& own);

/// Whether the message may be for an earlier group of the receiver's name than `tenant`. At the
/// head of a row that is not bound to `tenant`, it must be given back.
bool is_for_predecessor(const codec::queued_message& message, codec::tenant_id tenant,
                        raft::log_index removal_before);

/// The command that delivers `message` from the group `sender`, which must outlive the result.
/// `row` is bound, and was read together with `summary` and `message`.
codec::channel_message message_for(std::string_view sender, codec::tenant_id sender_tenant,
                                   const codec::channel_summary& summary,
                                   const codec::outgoing_row& row,
                                   const codec::queued_message& message);

/// Whether the leader should look for the rows of removed peers, and then propose forget_peers.
bool is_sweep_due(const codec::channel_summary& summary);

}  // namespace troupe::actors
