#include "backup/group_calls.hpp"

#include <algorithm>
#include <numeric>
#include <span>
#include <utility>

#include "backup/awaited.hpp"
#include "backup/repetition.hpp"
#include "backup/rules/backup_contents.hpp"
#include "groups/channels/channel_calls.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

constexpr std::chrono::milliseconds group_call_timeout{3'000};

/// A channel command succeeds even if it has to be repeated.
result unless_postponed(result replied) {
  const auto reply = channel_reply_in(replied);
  if (!reply) return raft::unexpected(reply.error());
  const bool is_postponed = reply->outcome == codec::channel_outcome::later ||
                            reply->outcome == codec::channel_outcome::unfinished;
  if (!is_postponed) return replied;
  return raft::unexpected(error{error_code::overloaded, reply->why, {}});
}

void start_group_call(node& on, request_kind kind, const group_request& request, completion done) {
  if (kind == request_kind::query) {
    on.group(request.group).query(request.data, {group_call_timeout}, std::move(done));
  } else if (kind == request_kind::command) {
    on.group(request.group).propose(request.data, {group_call_timeout, {}}, std::move(done));
  } else {
    on.inside().backend->propose_to_channels(
        request.group, std::vector{request.data}, {group_call_timeout},
        [done = std::move(done)](const result& r) { done(unless_postponed(r)); });
  }
}

}  // namespace

std::vector<result> call_each(node& on, request_kind kind,
                              const std::vector<group_request>& requests,
                              std::chrono::milliseconds patience,
                              const std::function<bool()>& is_stopped) {
  std::vector<result> results(requests.size(), raft::unexpected(no_response()));
  std::vector<std::size_t> open(requests.size());
  std::iota(open.begin(), open.end(), std::size_t{0});
  const auto send_open = [&] {
    for (std::span rest(open); !rest.empty();) {
      if (is_stopped()) return error{error_code::shutting_down, "the node is stopping", {}};
      const auto batch = rest.first(std::min(rest.size(), groups_per_batch));
      rest = rest.subspan(batch.size());
      std::vector<awaited<result>> replies(batch.size());
      for (std::size_t i = 0; i < batch.size(); ++i) {
        start_group_call(on, kind, requests[batch[i]], replies[i].taker());
      }
      for (std::size_t i = 0; i < batch.size(); ++i) {
        results[batch[i]] = replies[i].wait(raft::unexpected(no_response()));
      }
    }
    std::erase_if(open, [&](std::size_t i) { return results[i] || !may_pass(results[i].error()); });
    return open.empty() ? error{} : no_response();
  };
  if (may_pass(send_open())) static_cast<void>(repeat_for(patience, send_open));
  return results;
}

}  // namespace troupe::groups
