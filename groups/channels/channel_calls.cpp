#include "groups/channels/channel_calls.hpp"

#include <utility>
#include <vector>

#include "groups/requests/local_backend.hpp"

namespace troupe::groups {
namespace {

template <class Reply>
raft::expected<Reply, error> or_malformed(raft::expected<Reply, codec::decode_error> decoded) {
  if (decoded) return *std::move(decoded);
  return raft::unexpected(error{error_code::invalid_argument, decoded.error().what, {}});
}

}  // namespace

channel_result channel_reply_in(const result& replied) {
  if (!replied) return raft::unexpected(replied.error());
  return or_malformed(codec::decode_channel_reply(replied->data.view()));
}

channel_page_result channel_page_in(const result& replied) {
  if (!replied) return raft::unexpected(replied.error());
  return or_malformed(codec::decode_channel_page(replied->data.view()));
}

channel_batches_result channel_batches_in(const result& replied) {
  if (!replied) return raft::unexpected(replied.error());
  return or_malformed(codec::decode_channel_batches(replied->data));
}

void send_channel_commands(const local_backend& node, const std::string& group,
                           std::span<const codec::channel_command> commands,
                           std::chrono::milliseconds timeout,
                           std::function<void(channel_result)> done) {
  std::vector<raft::bytes> encoded;
  encoded.reserve(commands.size());
  for (const auto& command : commands) encoded.push_back(codec::encode_channel_command(command));
  node.propose_to_channels(group, encoded, {timeout}, [done = std::move(done)](const result& r) {
    done(channel_reply_in(r));
  });
}

void send_channel_command(const local_backend& node, const std::string& group,
                          const codec::channel_command& command, std::chrono::milliseconds timeout,
                          std::function<void(channel_result)> done) {
  send_channel_commands(node, group, {&command, 1}, timeout, std::move(done));
}

void ask_channel_rows(const local_backend& node, const std::string& group,
                      const codec::channel_rows_query& query, const query_options& options,
                      std::function<void(channel_page_result)> done) {
  node.query_channels(group, codec::encode_channel_query(query), options,
                      [done = std::move(done)](const result& r) { done(channel_page_in(r)); });
}

void ask_channel_batches(const local_backend& node, const std::string& group,
                         const codec::channel_batches_query& query, const query_options& options,
                         std::function<void(channel_batches_result)> done) {
  node.query_channels(group, codec::encode_channel_query(query), options,
                      [done = std::move(done)](const result& r) { done(channel_batches_in(r)); });
}

}  // namespace troupe::groups
