#include "backup/shard_marks.hpp"

#include <algorithm>

#include "backup/awaited.hpp"
#include "durable/protocol.hpp"
#include "durable/shard/storage/restore_mark.hpp"
#include "troupe/node.hpp"

namespace troupe::durable {
namespace {

constexpr std::chrono::milliseconds mark_timeout{5'000};

raft::expected<shard_status, error> status_in(groups::awaited<result>& asked,
                                              const std::string& shard) {
  const auto reply = asked.wait(raft::unexpected(groups::no_response()));
  auto status =
      reply ? decode_reply<shard_status>(reply->data.view()) : raft::unexpected(reply.error());
  if (status) return status;
  const auto& why = status.error();
  return raft::unexpected(error{why.code, "shard " + shard + ": " + why.message, {}});
}

/// Calls `send(shard, done)` for all shards at once. Returns the highest number in their replies.
template <class Send>
raft::expected<std::uint64_t, error> highest_mark_after(const std::vector<std::string>& shards,
                                                        const Send& send) {
  std::vector<groups::awaited<result>> replies(shards.size());
  for (std::size_t i = 0; i < shards.size(); ++i) send(shards[i], replies[i].taker());
  std::uint64_t highest = 0;
  for (std::size_t i = 0; i < shards.size(); ++i) {
    const auto status = status_in(replies[i], shards[i]);
    if (!status) return raft::unexpected(status.error());
    highest = std::max(highest, status->restore.number);
  }
  return highest;
}

}  // namespace

raft::expected<std::uint64_t, error> shard_marks::highest(const std::vector<std::string>& shards) {
  const raft::bytes request(encode(status_query{}));
  return highest_mark_after(shards, [&](const std::string& shard, completion done) {
    node_->group(shard).query(request, {mark_timeout}, std::move(done));
  });
}

raft::expected<bool, error> shard_marks::needs_mark(const std::string& app) {
  groups::awaited<result> asked;
  node_->group(app).query(raft::bytes(encode(status_query{})), {mark_timeout}, asked.taker());
  const auto status = status_in(asked, app);
  if (!status) return raft::unexpected(status.error());
  return needs_restore_mark(*status);
}

raft::expected<bool, error> shard_marks::is_restoring(const std::string& shard) {
  groups::awaited<result> asked;
  node_->group(shard).query(raft::bytes(encode(status_query{})), {mark_timeout}, asked.taker());
  const auto status = status_in(asked, shard);
  if (!status) return raft::unexpected(status.error());
  return status->restore.is_restoring();
}

error shard_marks::mark(const std::vector<std::string>& shards, std::uint64_t number,
                        bool is_finished) {
  const raft::bytes command(encode(restore_command{{number, !is_finished}}));
  const auto marked = highest_mark_after(shards, [&](const std::string& shard, completion done) {
    node_->group(shard).propose(command, {mark_timeout, {}}, std::move(done));
  });
  return marked ? error{} : marked.error();
}

}  // namespace troupe::durable
