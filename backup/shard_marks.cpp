#include "backup/shard_marks.hpp"

#include <algorithm>

#include "backup/awaited.hpp"
#include "durable/protocol.hpp"
#include "troupe/node.hpp"

namespace troupe::durable {
namespace {

constexpr std::chrono::milliseconds mark_timeout{5'000};

/// Calls `send(shard, done)` for all shards at once. Returns the highest number in their replies.
template <class Send>
raft::expected<std::uint64_t, error> highest_mark_after(const std::vector<std::string>& shards,
                                                        const Send& send) {
  std::vector<groups::awaited<result>> replies(shards.size());
  for (std::size_t i = 0; i < shards.size(); ++i) send(shards[i], replies[i].taker());
  std::uint64_t highest = 0;
  for (std::size_t i = 0; i < shards.size(); ++i) {
    const auto reply = replies[i].wait(raft::unexpected(groups::no_response()));
    const auto status =
        reply ? decode_reply<shard_status>(reply->data.view()) : raft::unexpected(reply.error());
    if (!status) {
      const auto& why = status.error();
      return raft::unexpected(error{why.code, "shard " + shards[i] + ": " + why.message, {}});
    }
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

error shard_marks::mark(const std::vector<std::string>& shards, std::uint64_t number,
                        bool is_finished) {
  const raft::bytes command(encode(restore_command{{number, !is_finished}}));
  const auto marked = highest_mark_after(shards, [&](const std::string& shard, completion done) {
    node_->group(shard).propose(command, {mark_timeout, {}}, std::move(done));
  });
  return marked ? error{} : marked.error();
}

}  // namespace troupe::durable
