#include "durable/workers/waiting_calls.hpp"

#include <algorithm>

namespace troupe::durable {

std::uint64_t waiting_calls::begin() {
  tickets_.insert(tickets_.end(), ++last_ticket_);
  return last_ticket_;
}

void waiting_calls::applied(std::uint64_t ticket, result outcome, std::uint32_t shard,
                            std::uint64_t deadline_ms, completion done, replies& out) {
  const auto reply = decode_reply<call_reply>(outcome ? outcome->data.view() : std::string_view());
  if (!reply || reply->pending_key.empty()) {
    out.emplace_back(std::move(done), std::move(outcome));
  } else if (const auto known = recent_.find(reply->pending_key); known != recent_.end()) {
    (*outcome).data = known->second;
    out.emplace_back(std::move(done), std::move(outcome));
  } else {
    waiting_.emplace(reply->pending_key,
                     waiter{*std::move(outcome), shard, deadline_ms, std::move(done)});
    expire_ms_ = std::min(expire_ms_, deadline_ms);
  }
  tickets_.erase(ticket);
  const auto oldest = tickets_.empty() ? last_ticket_ + 1 : *tickets_.begin();
  for (; !recent_order_.empty() && recent_order_.front().first < oldest;
       recent_order_.pop_front()) {
    recent_.erase(recent_order_.front().second);
  }
}

void waiting_calls::committed(const std::vector<finished_call>& calls, replies& out) {
  for (const auto& call : calls) {
    const auto [first, end] = waiting_.equal_range(call.key);
    for (auto at = first; at != end; ++at) {
      at->second.pending.data = call.reply;
      out.emplace_back(std::move(at->second.done), std::move(at->second.pending));
    }
    waiting_.erase(first, end);
    if (tickets_.empty()) continue;
    recent_.emplace(call.key, call.reply);
    recent_order_.emplace_back(last_ticket_, call.key);
  }
}

void waiting_calls::abandon(std::uint32_t shard) {
  for (auto& [key, one] : waiting_) {
    if (one.shard == shard) one.deadline_ms = expire_ms_ = 0;
  }
}

std::uint64_t waiting_calls::expire(std::uint64_t now_ms, replies& out) {
  constexpr std::uint64_t interval_ms = 20;
  if (now_ms < expire_ms_) return expire_ms_;
  auto next_ms = never_ms;
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    if (at->second.deadline_ms > now_ms) {
      next_ms = std::min(next_ms, std::max(at->second.deadline_ms, now_ms + interval_ms));
      ++at;
      continue;
    }
    out.emplace_back(
        std::move(at->second.done),
        raft::unexpected(error{error_code::outcome_unknown,
                               "the call is stored and will run, but no worker has "
                               "finished it yet; `troupectl doctor` shows whether it "
                               "waits for a worker, a later version or the end of a pause. "
                               "Repeat the call only if you gave it an idempotency key",
                               {}}));
    at = waiting_.erase(at);
  }
  return expire_ms_ = next_ms;
}

}  // namespace troupe::durable
