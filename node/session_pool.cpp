#include "node/session_pool.hpp"

#include <map>
#include <string>

#include "groups/requests/timed_backend.hpp"

namespace troupe {
namespace {

/// Long enough for the retries of a failover, and short so that the group soon has room again.
constexpr std::chrono::seconds pooled_session_time_to_live{60};

struct pool_table {
  std::mutex guard;
  /// A pool holds its backend, so no other backend can get that address meanwhile.
  std::map<std::pair<const group_backend*, std::string>, std::weak_ptr<session_pool>> pools;
};

pool_table& all_pools() {
  static auto* const table = new pool_table;  // must outlast a global node or actor system
  return *table;
}

}  // namespace

std::shared_ptr<session_pool> session_pool::of(const group& target) {
  auto& table = all_pools();
  const std::lock_guard lock(table.guard);
  auto& known = table.pools[{target.backend(), target.name()}];
  auto pool = known.lock();
  if (!pool) known = pool = std::make_shared<session_pool>(target);
  return pool;
}

session_pool::~session_pool() {
  auto& table = all_pools();
  const std::lock_guard lock(table.guard);
  const auto known = table.pools.find({target_.backend(), target_.name()});
  if (known != table.pools.end() && known->second.expired()) table.pools.erase(known);
}

void session_pool::open(std::chrono::milliseconds timeout,
                        std::function<void(session::opened)> done) {
  session::open(target_, {pooled_session_time_to_live, timeout},
                [self = shared_from_this(), done = std::move(done)](session::opened made) {
                  // The timer keeps the pool for the next handle, in case this one is the last.
                  if (made) {
                    groups::call_after(*self->target_.backend(), pooled_session_time_to_live,
                                       [self] {});
                  }
                  done(std::move(made));
                });
}

std::optional<session> session_pool::take() {
  const std::lock_guard lock(guard_);
  // A session that expires during a command's retries would leave its outcome unknown.
  const auto now = groups::clock_of(*target_.backend()).time_now();
  if (!idle_.empty() && now - idle_.back().second > pooled_session_time_to_live / 2) idle_.clear();
  if (idle_.empty()) return std::nullopt;
  auto newest = std::move(idle_.back().first);
  idle_.pop_back();
  return newest;
}

void session_pool::give_back(session idle) {
  const std::lock_guard lock(guard_);
  idle_.emplace_back(std::move(idle), groups::clock_of(*target_.backend()).time_now());
}

void session_pool::clear() {
  const std::lock_guard lock(guard_);
  idle_.clear();
}

}  // namespace troupe
