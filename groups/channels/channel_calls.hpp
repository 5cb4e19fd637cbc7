// channel_calls: sends channel commands and queries to any group, from any node. They travel like a
// program's own requests. Independent of what they are for. Thread-safe, and never blocks.
#pragma once

#include <chrono>
#include <functional>
#include <span>
#include <string>

#include "codec/channel_commands.hpp"
#include "troupe/group.hpp"

namespace troupe::groups {

class local_backend;

using channel_result = raft::expected<codec::channel_reply, error>;
using channel_page_result = raft::expected<codec::channel_page, error>;
using channel_batches_result = raft::expected<codec::channel_batches, error>;

// These decode the result of a request. A malformed reply is the error invalid_argument.

channel_result channel_reply_in(const result& replied);
channel_page_result channel_page_in(const result& replied);
channel_batches_result channel_batches_in(const result& replied);

/// Appends the commands together, and reports the reply to the last. `group` is a name or an exact
/// name. There must be 1 to codec::channel_list_max commands.
///
/// A group that takes no messages, or is below feature::channels, fails with the code `refused` and
/// the reason `unsupported`. During a channel_pause, all but thaw and close fail with
/// `overloaded`. Only messages count as writes against a full disk or a quota.
void send_channel_commands(const local_backend& node, const std::string& group,
                           std::span<const codec::channel_command> commands,
                           std::chrono::milliseconds timeout,
                           std::function<void(channel_result)> done);
void send_channel_command(const local_backend& node, const std::string& group,
                          const codec::channel_command& command, std::chrono::milliseconds timeout,
                          std::function<void(channel_result)> done);

// A group that takes no messages has no rows. A node of 0.6.0 replies with unknown_group.

void ask_channel_rows(const local_backend& node, const std::string& group,
                      const codec::channel_rows_query& query, const query_options& options,
                      std::function<void(channel_page_result)> done);
void ask_channel_batches(const local_backend& node, const std::string& group,
                         const codec::channel_batches_query& query, const query_options& options,
                         std::function<void(channel_batches_result)> done);

}  // namespace troupe::groups
