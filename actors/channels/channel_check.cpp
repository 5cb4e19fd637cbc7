#include "actors/channels/channel_check.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>

#include "actors/channels/channel_queries.hpp"
#include "codec/channel_commands.hpp"

namespace troupe::actors {
namespace {

/// What both ends have saved of one channel.
struct channel_ends {
  const saved_channels* sender = nullptr;
  const saved_channels* receiver = nullptr;
  std::uint64_t sent = 0;
  std::uint64_t acknowledged = 0;  ///< 0 unless this receiver has acknowledged a message
  std::uint64_t received = 0;
};

broken_channel never_sent(const channel_ends& ends) {
  const codec::channel_receipt receipt{ends.receiver->group, ends.receiver->tenant, ends.received};
  return {ends.sender->group, ends.receiver->group, broken_channel::fault::never_sent,
          codec::encode_channel_command(codec::acknowledge_messages{{receipt}})};
}

/// Its predecessor differs from the receiver's position, so that the receiver counts a gap.
broken_channel lost_messages(const channel_ends& ends) {
  const codec::channel_message empty{.sender = ends.sender->group,
                                     .sender_tenant = ends.sender->tenant,
                                     .proof = ends.receiver->summary.fence,
                                     .sequence = ends.acknowledged,
                                     .previous = ends.received == 0 ? ends.acknowledged - 1 : 0,
                                     .is_head = true};
  return {ends.sender->group, ends.receiver->group, broken_channel::fault::lost,
          codec::encode_channel_command(empty)};
}

using channels_by_names = std::map<std::pair<std::string_view, std::string_view>, channel_ends>;

channels_by_names join_channel_ends(std::span<const saved_channels> groups) {
  std::map<std::string_view, const saved_channels*> by_name;
  for (const auto& one : groups) by_name.emplace(one.group, &one);
  channels_by_names channels;
  const auto between = [&](const saved_channels& from, const saved_channels& to) -> channel_ends& {
    return channels.try_emplace({from.group, to.group}, channel_ends{&from, &to}).first->second;
  };
  for (const auto& one : groups) {
    for (const auto& row : one.outgoing) {
      const auto to = by_name.find(row.receiver);
      if (to == by_name.end()) continue;
      auto& ends = between(one, *to->second);
      ends.sent = row.sent;
      if (row.bound == to->second->tenant && row.acknowledged > row.base) {
        ends.acknowledged = row.acknowledged;
      }
    }
    for (const auto& row : one.incoming) {
      const auto from = by_name.find(row.sender);
      if (from == by_name.end() || from->second->tenant != row.tenant) continue;
      between(*from->second, one).received = row.received;
    }
  }
  return channels;
}

}  // namespace

saved_channels read_saved_channels(std::string group, codec::tenant_id tenant,
                                   const state_view& own) {
  saved_channels saved{std::move(group), tenant};
  codec::channel_rows_query query;
  for (bool has_more = true; has_more; has_more = !query.from.empty()) {
    auto page = read_channel_rows(own, query);
    saved.summary = page.summary;
    std::ranges::move(page.outgoing, std::back_inserter(saved.outgoing));
    std::ranges::move(page.incoming, std::back_inserter(saved.incoming));
    query.from = std::move(page.next);
  }
  return saved;
}

std::vector<broken_channel> check_channels(std::span<const saved_channels> groups) {
  std::vector<broken_channel> broken;
  for (const auto& [names, ends] : join_channel_ends(groups)) {
    if (ends.received > ends.sent) broken.push_back(never_sent(ends));
    if (ends.acknowledged > ends.received) broken.push_back(lost_messages(ends));
  }
  return broken;
}

}  // namespace troupe::actors
