#include "groups/channels/channel_pause.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "codec/big_endian.hpp"

namespace troupe::groups {
namespace {

/// Its request is the backup's number and the duration in milliseconds, both big-endian.
constexpr const char* pause_part = "#pause_channels";
constexpr std::size_t pause_request_bytes = sizeof(std::uint64_t) + sizeof(std::uint32_t);

result take_pause(channel_pause& pause, std::string_view request, channel_pause::time_point now) {
  if (request.size() != pause_request_bytes) {
    return raft::unexpected(
        error{error_code::invalid_argument, "expected a backup's number and a duration", {}});
  }
  const auto backup = codec::load_big_endian<std::uint64_t>(&request.front());
  const std::chrono::milliseconds duration{
      codec::load_big_endian<std::uint32_t>(request.data() + sizeof(backup))};
  if (pause.set(backup, duration, now)) return response{};
  return raft::unexpected(
      error{error_code::overloaded, "too many backups have paused this node's channels", {}});
}

}  // namespace

bool channel_pause::set(std::uint64_t backup, std::chrono::milliseconds duration, time_point now) {
  const std::scoped_lock lock(guard_);
  std::erase_if(ends_, [&](const auto& one) { return one.first == backup || one.second <= now; });
  if (ends_.size() >= pauses_max) return duration.count() == 0;
  if (duration.count() > 0) ends_.emplace(backup, now + std::min(duration, duration_max));
  auto last = time_point::min();
  for (const auto& [other, end] : ends_) last = std::max(last, end);
  until_ = last;
  return true;
}

void serve_pause(neighbours& nodes, std::shared_ptr<channel_pause> pause,
                 std::function<channel_pause::time_point()> now) {
  nodes.serve(pause_part, [pause = std::move(pause), now = std::move(now)](
                              const raft::bytes& request, const completion& done) {
    done(take_pause(*pause, request.view(), now()));
  });
}

void pause_channels(const neighbours& nodes, raft::node_id self, std::uint64_t backup,
                    std::chrono::milliseconds duration, std::chrono::milliseconds timeout,
                    std::function<void(node_replies)> done) {
  const auto bounded_duration = std::clamp(duration, {}, channel_pause::duration_max);
  std::string request(pause_request_bytes, '\0');
  codec::store_big_endian(backup, request.data());
  codec::store_big_endian(static_cast<std::uint32_t>(bounded_duration.count()),
                          request.data() + sizeof(backup));
  ask_all(nodes, self, asked_nodes::connected, pause_part, raft::bytes(std::move(request)), timeout,
          std::move(done));
}

}  // namespace troupe::groups
