#include "nacos/grpc/requests/held_listens.hpp"

#include <utility>

namespace troupe::grpc {

namespace {

std::size_t bytes_held_by(const message& m) {
  auto bytes = sizeof(held_listens::request) + m.body.size() + m.client_ip.size();
  for (const auto& each : m.headers) bytes += sizeof(each) + each.first.size() + each.second.size();
  return bytes;
}

}  // namespace

bool held_listens::hold(const session_ptr& who, message& asked, answer& done,
                        std::uint64_t time_ms) {
  if (asked.type != "ConfigBatchListenRequest" || !who->is_java()) return false;
  if (!who->note_listen() && !who->is_redirected()) return false;
  const auto bytes = bytes_held_by(asked);
  const std::lock_guard lock(mutex_);
  if (bytes_ + bytes > bytes_max || who->has_ended() || waiting_.contains(who.get())) return false;
  waiting_.emplace(who.get(), request{who, std::move(asked), std::move(done), time_ms + hold_ms});
  bytes_ += bytes;
  return true;
}

std::vector<held_listens::request> held_listens::due(std::uint64_t time_ms) {
  std::vector<request> out;
  const std::lock_guard lock(mutex_);
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    if (at->second.due_ms > time_ms) {
      ++at;
      continue;
    }
    out.push_back(std::move(at->second));
    bytes_ -= bytes_held_by(out.back().asked);
    at = waiting_.erase(at);
  }
  return out;
}

void held_listens::forget(const session_ptr& who) {
  std::unique_lock lock(mutex_);
  const auto found = waiting_.extract(who.get());
  if (!found) return;
  bytes_ -= bytes_held_by(found.mapped().asked);
  lock.unlock();
  found.mapped().refuse();
}

void held_listens::request::refuse() const {
  done(error_response(nacos_error::failed, "Connection is unregistered."));
}

}  // namespace troupe::grpc
