#include "durable/shard/queues/channel_check.hpp"

#include <algorithm>

#include "durable/shard/storage/rows.hpp"

namespace troupe::durable {
namespace {

channel channel_with(const channels_reply& shard, std::uint32_t peer) {
  const auto found = std::ranges::lower_bound(shard.channels, peer, {}, &channel::peer);
  return found != shard.channels.end() && found->peer == peer ? *found : channel{};
}

}  // namespace

channels_reply read_channels(const state_view& view) {
  channels_reply out{load_shard(view).status.place};
  view.scan(row_key(row_kind::channel), {}, [&](auto /*key*/, std::string_view value) {
    out.channels.push_back(decode_row<channel>(value));
    return true;
  });
  return out;
}

std::vector<broken_channel> broken_channels(std::span<const channels_reply> shards) {
  std::vector<broken_channel> broken;
  for (std::uint32_t from = 0; from < shards.size(); ++from) {
    for (std::uint32_t to = 0; to < shards.size(); ++to) {
      const auto sender = channel_with(shards[from], to);
      const auto received = channel_with(shards[to], from).received;
      if (received < sender.acknowledged || received > sender.sent) broken.push_back({from, to});
    }
  }
  return broken;
}

}  // namespace troupe::durable
