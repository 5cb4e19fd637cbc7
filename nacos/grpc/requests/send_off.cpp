#include "nacos/grpc/requests/send_off.hpp"

#include <utility>

namespace troupe::grpc {

namespace {

/// Takes out whoever is due by `time_ms`.
std::vector<send_off::client> taken(std::multimap<std::uint64_t, send_off::client>& from,
                                    std::uint64_t time_ms) {
  std::vector<send_off::client> out;
  const auto end = from.upper_bound(time_ms);
  for (auto at = from.begin(); at != end; ++at) out.push_back(std::move(at->second));
  from.erase(from.begin(), end);
  return out;
}

}  // namespace

void send_off::add(const std::vector<session_ptr>& who, const std::string& to,
                   std::uint64_t time_ms) {
  const std::lock_guard lock(mutex_);
  std::uint64_t before = 0;
  for (const auto& each : who) {
    to_tell_.emplace(time_ms + before++ * options_.spread_ms / who.size(), client{each, to});
  }
}

send_off::steps send_off::due(std::uint64_t time_ms) {
  const std::lock_guard lock(mutex_);
  steps now{taken(to_tell_, time_ms), taken(to_end_, time_ms)};
  for (const auto& each : now.told) to_end_.emplace(time_ms + options_.stay_ms, each);
  return now;
}

}  // namespace troupe::grpc
