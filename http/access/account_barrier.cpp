#include "http/access/account_barrier.hpp"

#include <utility>

#include "groups/cluster_view.hpp"
#include "processors/configuration.hpp"
#include "processors/configuration/account_messages.hpp"

namespace troupe::http {

namespace {

constexpr std::size_t barrier_waiting_max = 4'096;
/// Short, because the client can ask another node.
constexpr std::chrono::milliseconds barrier_timeout{1'000};

}  // namespace

void account_barrier::read_from(std::weak_ptr<cluster_view> view) {
  const std::lock_guard lock(guard_);
  view_ = std::move(view);
}

void account_barrier::await(continuation then) {
  {
    const std::lock_guard lock(guard_);
    if (is_stopped_) return;
    if (waiting_.size() >= barrier_waiting_max) return then(false);
    waiting_.push_back(std::move(then));
  }
  start();
}

void account_barrier::start() {
  std::shared_ptr<cluster_view> view;
  {
    const std::lock_guard lock(guard_);
    if (!reading_.empty() || waiting_.empty()) return;
    reading_.swap(waiting_);
    view = view_.lock();
  }
  if (!view) return finish(false);
  namespace auth = processors::auth;
  // The local replica serves it, once it has applied the leader's commit index.
  view->group(std::string(processors::configuration::group_name))
      .query(raft::bytes(auth::encode(auth::list_users{{}, 1})),
             {barrier_timeout, consistency::linearizable},
             [self = shared_from_this()](const result& r) { self->finish(r.has_value()); });
}

void account_barrier::finish(bool is_current) {
  {
    const std::lock_guard lock(guard_);
    for (const auto& then : std::exchange(reading_, {})) then(is_current);
  }
  start();
}

void account_barrier::stop() {
  const std::lock_guard lock(guard_);
  is_stopped_ = true;
  reading_.clear();
  waiting_.clear();
}

}  // namespace troupe::http
