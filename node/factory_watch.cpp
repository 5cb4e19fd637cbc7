#include "node/factory_watch.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/logging.hpp"

namespace troupe::groups {

void factory_watch::enter(std::string call) {
  const std::lock_guard lock(guard_);
  running_ = std::move(call);
  running_since_ = actors::clock::now();
}

void factory_watch::leave() {
  using namespace std::chrono_literals;
  std::unique_lock lock(guard_);
  const auto call = std::exchange(running_, {});
  const auto took = actors::clock::now() - running_since_;
  lock.unlock();
  if (call.empty() || took < 1s) return;
  actors::log_warning("{} took {} ms, and no other replica could start meanwhile", call,
                      took / 1ms);
}

bool factory_watch::fail(raft::group_id id, failed_start failure) {
  constexpr std::size_t message_bytes_max = 200;
  failure.why.resize(std::min(failure.why.size(), message_bytes_max));
  const std::lock_guard lock(guard_);
  return failed_.insert_or_assign(id, std::move(failure)).second;
}

void factory_watch::forget(raft::group_id id) {
  const std::lock_guard lock(guard_);
  failed_.erase(id);
}

std::vector<failed_start> factory_watch::failures() const {
  const std::lock_guard lock(guard_);
  std::vector<failed_start> all;
  all.reserve(failed_.size());
  for (const auto& [id, failure] : failed_) all.push_back(failure);
  return all;
}

std::string factory_watch::slow_call() const {
  constexpr std::chrono::seconds call_time_max{5};
  const std::lock_guard lock(guard_);
  return actors::clock::now() - running_since_ > call_time_max ? running_ : std::string();
}

}  // namespace troupe::groups
