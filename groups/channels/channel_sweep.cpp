#include "groups/channels/channel_sweep.hpp"

#include <algorithm>
#include <utility>

#include "groups/channels/channel_calls.hpp"

namespace troupe::groups {
namespace {

std::vector<codec::channel_peer> idle_peers_in(const codec::channel_page& page) {
  std::vector<codec::channel_peer> peers;
  peers.reserve(page.incoming.size() + page.outgoing.size());
  for (const auto& row : page.incoming) peers.push_back({row.sender, row.tenant});
  for (const auto& row : page.outgoing) {
    if (row.bound && row.queued.count == 0) peers.push_back({row.receiver, *row.bound});
  }
  return peers;
}

}  // namespace

channel_request channel_sweep::request() const {
  using enum channel_request::kind;
  if (step_ == step::confirm) return {barrier};
  if (step_ == step::read) {
    return {query, codec::encode_channel_query(codec::channel_rows_query{from_})};
  }
  return {command, {}, {codec::encode_channel_command(codec::forget_peers{peers_})}};
}

bool channel_sweep::completed(const result& outcome, const receiver_finder& find) {
  if (step_ == step::forget) {
    const auto forgotten = channel_reply_in(outcome);
    if (!forgotten || forgotten->outcome != codec::channel_outcome::done) return false;
    step_ = from_.empty() ? step::over : step::read;
    return true;
  }
  if (!outcome) return false;
  if (step_ == step::read) {
    auto page = channel_page_in(outcome);
    if (!page) return false;
    peers_ = idle_peers_in(*page);
    from_ = std::move(page->next);
  }
  keep_removed(find);
  if (!peers_.empty()) {
    // This node may not have heard of a new peer yet. Without its row, messages would repeat.
    step_ = step_ == step::read ? step::confirm : step::forget;
  } else {
    step_ = from_.empty() ? step::forget : step::read;
  }
  return true;
}

void channel_sweep::keep_removed(const receiver_finder& find) {
  std::erase_if(peers_, [&find](const codec::channel_peer& peer) {
    const auto found = find(peer.name);
    return found && codec::tenant_id_of(found->id) == peer.tenant;
  });
  peers_.resize(std::min(peers_.size(), codec::channel_list_max));
}

}  // namespace troupe::groups
