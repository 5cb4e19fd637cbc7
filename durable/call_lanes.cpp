#include "durable/call_lanes.hpp"

#include "codec/big_endian.hpp"

namespace troupe::durable {
namespace {

/// Well below shard_limits::lane_ttl_ms, so that a position does not become stale during a call.
constexpr std::uint64_t position_age_ms_max = 300'000;

}  // namespace

call_id call_lanes::begin(std::uint64_t now_ms) {
  call_id id;
  if (idle_.empty()) {
    id.lane.resize(lane_bytes);
    codec::store_big_endian(random_(), id.lane.data());
    codec::store_big_endian(random_(), id.lane.data() + lane_bytes / 2);
  } else {
    id = std::move(idle_.back());
    idle_.pop_back();
  }
  ++id.sequence;
  id.position = now_ms - observed_ms_ <= position_age_ms_max ? position_ : 0;
  return id;
}

void call_lanes::observe(const call_reply& reply, std::uint64_t now_ms) {
  // Not the highest: a restore lowers the position.
  position_ = reply.position;
  observed_ms_ = now_ms;
}

bool call_lanes::renew(call_id& id, const call_reply& stale, bool has_lost_attempt) {
  // An attempt with position 0 never runs, so losing one is harmless.
  if (has_lost_attempt && id.position != 0) return false;
  id.position = stale.position;
  return true;
}

void call_lanes::end(call_id id) {
  idle_.push_back(std::move(id));
}

}  // namespace troupe::durable
