#include "nacos/grpc/requests/client_redirects.hpp"

#include <utility>

namespace troupe::grpc {

namespace {

/// Removes and returns the clients that are due at `time_ms`.
std::vector<client_redirects::client> taken(
    std::multimap<std::uint64_t, client_redirects::client>& from, std::uint64_t time_ms) {
  std::vector<client_redirects::client> out;
  const auto end = from.upper_bound(time_ms);
  for (auto at = from.begin(); at != end; ++at) out.push_back(std::move(at->second));
  from.erase(from.begin(), end);
  return out;
}

}  // namespace

void client_redirects::add(const std::vector<session_ptr>& who, const std::string& to,
                           std::uint64_t time_ms) {
  const std::lock_guard lock(mutex_);
  std::uint64_t before = 0;
  for (const auto& each : who) {
    to_redirect_.emplace(time_ms + before++ * options_.spread_ms / who.size(), client{each, to});
  }
}

client_redirects::steps client_redirects::due(std::uint64_t time_ms) {
  const std::lock_guard lock(mutex_);
  steps now{taken(to_redirect_, time_ms), taken(to_end_, time_ms)};
  for (const auto& each : now.redirected) to_end_.emplace(time_ms + options_.stay_ms, each);
  return now;
}

}  // namespace troupe::grpc
