#include "nacos/grpc/requests/session_table.hpp"

#include <algorithm>

namespace troupe::grpc {

namespace {

void probe(session& who) {
  who.push("ClientDetectionRequest", "internal", who.next_request());
}

}  // namespace

session_ptr session_table::begin(const client_link_ptr& link, session::client info) {
  const std::lock_guard lock(mutex_);
  const auto found = by_link_.find(link->id());
  if (found != by_link_.end()) return found->second.of;
  if (by_link_.size() >= options_.sessions_max) return nullptr;
  auto of =
      std::make_shared<session>(link, link->id() + '_' + std::to_string(++begun_), std::move(info));
  by_link_.emplace(link->id(), entry{of, time_ms_, {}});
  link->session_of_link_.store(of);
  return of;
}

session_ptr session_table::touch(const client_link_ptr& link) {
  auto of = link->session_of_link_.load().lock();
  if (of) of->note_activity();
  return of;
}

void session_table::collect_activity(entry& e, std::uint64_t at_ms) {
  if (!e.of->take_activity()) return;
  e.active_ms = at_ms;
  e.asked_ms.reset();
}

session_ptr session_table::end(const client_link_ptr& link) {
  const std::lock_guard lock(mutex_);
  const auto found = by_link_.find(link->id());
  if (found == by_link_.end()) return nullptr;
  auto of = std::move(found->second.of);
  by_link_.erase(found);
  link->session_of_link_.store({});
  return of;
}

void session_table::advance() {
  const auto now = clock_();
  time_ms_ += std::min(now - std::min(now, clock_ms_), options_.gap_ms_max);
  clock_ms_ = now;
}

void session_table::doubt(const std::string& name) {
  std::unique_lock lock(mutex_);
  const auto found = by_link_.find(name.substr(0, name.rfind('_')));
  if (found == by_link_.end()) return;
  collect_activity(found->second, time_ms_);
  if (found->second.asked_ms) return;
  if (found->second.of->is_redirected()) return;  // it is about to be disconnected anyway
  advance();
  found->second.asked_ms = time_ms_;
  const auto who = found->second.of;
  lock.unlock();
  probe(*who);
}

std::vector<session_ptr> session_table::unresponsive() {
  std::vector<session_ptr> gone;
  std::vector<session_ptr> asked;
  {
    const std::lock_guard lock(mutex_);
    const auto before_ms = time_ms_;
    advance();
    for (auto& [id, e] : by_link_) {
      collect_activity(e, before_ms);
      if (e.asked_ms) {
        if (time_ms_ - *e.asked_ms >= options_.answer_wait_ms) gone.push_back(e.of);
      } else if (time_ms_ - e.active_ms >= options_.asked_after_ms) {
        e.asked_ms = time_ms_;
        asked.push_back(e.of);
      }
    }
  }
  for (const auto& each : asked) probe(*each);
  return gone;
}

std::vector<session_ptr> session_table::all() const {
  std::vector<session_ptr> out;
  const std::lock_guard lock(mutex_);
  out.reserve(by_link_.size());
  for (const auto& [id, e] : by_link_) out.push_back(e.of);
  return out;
}

session_ptr session_table::find(std::string_view link) const {
  const std::lock_guard lock(mutex_);
  const auto found = by_link_.find(std::string(link));
  return found == by_link_.end() ? nullptr : found->second.of;
}

std::size_t session_table::size() const {
  const std::lock_guard lock(mutex_);
  return by_link_.size();
}

}  // namespace troupe::grpc
