#include "groups/channels/running_sender.hpp"

#include <algorithm>
#include <chrono>

#include "actors/contained.hpp"
#include "groups/requests/local_backend.hpp"

namespace troupe::groups {
namespace {

std::uint64_t milliseconds_of(const local_backend& backend) {
  return static_cast<std::uint64_t>(backend.time_now().time_since_epoch() /
                                    std::chrono::milliseconds{1});
}

}  // namespace

running_sender::running_sender(origin from, const codec::channel_summary& summary,
                               receiver_finder find, std::weak_ptr<local_backend> backend,
                               std::shared_ptr<group_placement> placement)
    : from_(std::move(from)),
      backend_(std::move(backend)),
      placement_(std::move(placement)),
      sender_(from_.name, codec::tenant_id_of(from_.id), summary, std::move(find)) {}

/// A request may complete at once, and must not enter the sender while that is at work.
template <class Change>
void running_sender::post(const Change& change) {
  const auto run = [&] {
    std::unique_lock lock(guard_);
    change(inputs_ ? *inputs_ : inputs_.emplace());
    if (std::exchange(is_busy_, true)) return;
    while (auto taken = std::exchange(inputs_, std::nullopt)) {
      lock.unlock();
      handle(*std::move(taken));
      lock.lock();
    }
    is_busy_ = false;
  };
  if (!actors::contained("a channel sender", run)) from_.on_failure();
}

void running_sender::notice(const actors::channel_news& news) {
  post([&news](inputs& waiting) {
    auto& merged = waiting.news ? *waiting.news : waiting.news.emplace();
    merged.summary = news.summary;
    merged.receivers.insert(news.receivers.begin(), news.receivers.end());
  });
}

void running_sender::describe_stalls(channel_status& status) const {
  const auto backend = backend_.lock();
  if (!backend) return;
  const std::scoped_lock lock(guard_);
  const std::chrono::milliseconds age{milliseconds_of(*backend) - stalls_at_ms_};
  status.stalled_count = stalls_.stalled_count;
  status.stalled = stalls_.stalled;
  for (auto& channel : status.stalled) channel.stalled_for += age;
}

void running_sender::handle(inputs taken) {
  const auto backend = backend_.lock();
  if (!backend || backend->is_stopping()) return;  // its timer would no longer wait
  const auto now_ms = milliseconds_of(*backend);
  if (taken.news) sender_.notice(*taken.news);
  for (const auto& [id, outcome] : taken.replies) sender_.completed(id, outcome, now_ms);

  std::vector<channel_request> requests;
  const auto wake_ms = sender_.take_requests(now_ms, requests);
  for (auto& request : requests) carry_out(*backend, std::move(request));

  // A timer cannot be cancelled, so one may end that an earlier one has replaced.
  if (std::ranges::count(taken.timers, wakes_at_ms_) > 0) wakes_at_ms_ = channel_sender::never_ms;
  if (wake_ms < wakes_at_ms_) {
    wakes_at_ms_ = wake_ms;
    const std::chrono::milliseconds pause{wake_ms - std::min(wake_ms, now_ms)};
    backend->run_after(pause, [weak = weak_from_this(), wake_ms] {
      if (const auto self = weak.lock()) {
        self->post([&](inputs& in) { in.timers.push_back(wake_ms); });
      }
    });
  }

  const std::scoped_lock lock(guard_);
  sender_.describe_stalls(now_ms, stalls_);
  stalls_at_ms_ = now_ms;
}

void running_sender::carry_out(const local_backend& backend, channel_request request) {
  auto done = [weak = weak_from_this(), id = request.id](result outcome) {
    const auto self = weak.lock();
    if (self) self->post([&](inputs& in) { in.replies.emplace_back(id, std::move(outcome)); });
  };
  constexpr auto timeout = channel_request::timeout;
  switch (request.what) {
    case channel_request::kind::query:
      return backend.query_channels(from_.exact_name, std::move(request.query),
                                    {timeout, consistency::local}, std::move(done));
    case channel_request::kind::command:
      return backend.propose_to_channels(from_.exact_name, request.commands, {timeout, from_.term},
                                         std::move(done));
    case channel_request::kind::delivery:
      return backend.propose_to_channels(request.to, request.commands, {timeout}, std::move(done));
    case channel_request::kind::barrier:
      return placement_->catch_up([done = std::move(done)](error why) {
        done(why.code == error_code::ok ? result(response{}) : raft::unexpected(std::move(why)));
      });
  }
}

}  // namespace troupe::groups
