#include "cluster/founding/anchor_watch.hpp"

#include <memory>
#include <string>
#include <utility>

namespace troupe::groups {
namespace {

std::optional<anchor_view> view_in(const group_status& status) {
  const auto& core = status.core;
  if (core.soft.leader.is_none() || !core.peers_applied) return std::nullopt;
  return anchor_view{
      .peers = core.peers, .index = core.applied, .leads = core.soft.role == raft::role::leader};
}

}  // namespace

void anchor_watch::follow(raft::group_id anchor) {
  if (std::exchange(group_, anchor) == anchor) return;
  view_.reset();
  poll_soon();
}

clock::time_point anchor_watch::poll(const local_groups& groups, clock::time_point now,
                                     clock::duration interval, clock::duration timeout,
                                     std::function<void(anchor_status)> reply) {
  if (now < poll_at_) return poll_at_;
  const auto entry = groups.find(group_);
  const auto replica = entry ? entry->actor() : std::nullopt;
  // A replica that restarts drops the request.
  if (replica && (!asked_at_ || now >= *asked_at_ + timeout)) {
    asked_at_ = now;
    auto done = [to = std::move(reply), id = group_](const group_status& status,
                                                     const std::string& not_ready) {
      to({id, not_ready.empty() ? view_in(status) : std::nullopt});
    };
    actors::send(*replica,
                 status_request{std::make_shared<std::function<void(group_status, std::string)>>(
                     std::move(done))});
  }
  return poll_at_ = now + interval;
}

void anchor_watch::receive(const anchor_status& status, bool is_exempt) {
  asked_at_.reset();
  if (status.group != group_) return;
  if (!status.view || (!view_ && is_exempt)) {
    if (view_) view_->leads = false;
    return;
  }
  const auto index =
      view_ && view_->peers == status.view->peers ? view_->index : status.view->index;
  view_ = status.view;
  view_->index = index;
}

void anchor_watch::propose(const local_groups& groups, codec::founding_state entry,
                           clock::time_point now, clock::duration timeout) {
  if (entry.groups.empty()) propose_again_at_ = clock::time_point::max();
  if (entry.groups.empty() || (entry == proposed_ && !is_proposal_overdue(now))) return;
  const auto anchor = groups.find(group_);
  if (const auto replica = anchor ? anchor->actor() : std::nullopt) {
    actors::send(*replica, found_groups{raft::bytes(codec::encode_founding_state(entry))});
  }
  proposed_ = std::move(entry);
  propose_again_at_ = now + timeout;
}

}  // namespace troupe::groups
