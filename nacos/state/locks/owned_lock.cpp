#include "nacos/state/locks/owned_lock.hpp"

#include <algorithm>
#include <utility>

#include "processors/payload.hpp"

namespace troupe::processors::locks {

namespace {

constexpr auto owned_record_type = payload_format{1}.record<owned_lock>();
/// Clients read the count as a signed 32-bit number.
constexpr std::uint32_t holds_max = INT32_MAX;

}  // namespace

void fields(auto& f, is<queued_owner> auto& m) {
  f("owner", m.owner);
  f("until_ms", m.until_ms);
}

void fields(auto& f, is<owned_lock> auto& m) {
  f("owner", m.owner);
  f("holds", m.holds);
  f("fence", m.fence);
  f("queue", m.queue, as::list{queued_owners_max, "queued owner", as::tuple{2}});
}

std::string encode(const owned_lock& lock) {
  return owned_record_type.encode(lock);
}

owned_lock decode_owned_lock(std::uint64_t until_ms, std::string_view record) {
  auto decoded = owned_record_type.decode(record);
  auto lock = decoded ? std::move(*decoded) : owned_lock();
  lock.until_ms = until_ms;
  return lock;
}

availability owned_lock::availability_at(std::uint64_t now_ms) const {
  if (owner.empty() || until_ms <= now_ms) return {true, {}};
  return {false, is_reserved() ? owner : std::string_view()};
}

owned_reply owned_lock::perform(const owned_command& c, std::uint64_t& last_fence) {
  const auto now_ms = c.stamp.proposer_ms;
  if (until_ms <= now_ms) *this = {};
  std::erase_if(queue, [now_ms](const queued_owner& q) { return q.until_ms <= now_ms; });
  if (c.action == owned_action::acquire) return take(c, last_fence);
  if (c.action == owned_action::cancel_wait) {
    std::erase_if(queue, [&c](const queued_owner& q) { return q.owner == c.owner; });
    if (is_reserved() && owner == c.owner) pass_on(now_ms);
    return {.done = true};
  }
  if (owner != c.owner || is_reserved()) return {};
  if (c.action == owned_action::renew) {
    until_ms = now_ms + c.held_ms;
    return {.done = true, .fence = fence, .holds = holds};
  }
  if (--holds == 0) pass_on(now_ms);
  return {.done = true, .holds = holds};
}

owned_reply owned_lock::take(const owned_command& c, std::uint64_t& last_fence) {
  if (!owner.empty() && owner != c.owner) return {.position = enqueue(c)};
  const auto wanted_ms = c.stamp.proposer_ms + c.held_ms;
  if (holds == 0) {
    owner = c.owner;
    fence = ++last_fence;
    until_ms = wanted_ms;
  } else if (c.lock.is_reentrant && holds < holds_max) {
    // An inner hold must not shorten the outer one.
    until_ms = std::max(until_ms, wanted_ms);
  } else {
    return {};
  }
  return {.done = true, .fence = fence, .holds = ++holds};
}

/// An owner that asks again keeps its position.
std::uint32_t owned_lock::enqueue(const owned_command& c) {
  if (c.wait_ms == 0) return 0;
  auto at = std::find_if(queue.begin(), queue.end(),
                         [&c](const queued_owner& q) { return q.owner == c.owner; });
  if (at == queue.end()) {
    if (queue.size() == queued_owners_max) return 0;
    at = queue.insert(at, {c.owner, 0});
  }
  at->until_ms = c.stamp.proposer_ms + c.wait_ms;
  return static_cast<std::uint32_t>(at - queue.begin()) + 1;
}

void owned_lock::pass_on(std::uint64_t now_ms) {
  owner = {};
  if (queue.empty()) return;
  owner = queue.front().owner;
  until_ms = now_ms + reserved_ms;
  queue.erase(queue.begin());
}

}  // namespace troupe::processors::locks
