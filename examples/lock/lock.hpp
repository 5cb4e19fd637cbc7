// lock: a lock with a lease, which frees itself unless its holder renews it.
//
// A holder can pause for longer than its lease without noticing. It must therefore pass its token
// to the resource that the lock protects, and the resource must reject a token that is lower than
// one it has seen.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <troupe/actor.hpp>

namespace locks {

using lease_time = std::chrono::milliseconds;

// clang-format off
struct acquire { std::string owner; lease_time lease{};      TROUPE_FIELDS(acquire, owner, lease) };
struct renew   { std::int64_t token = 0; lease_time lease{}; TROUPE_FIELDS(renew, token, lease) };
struct release { std::int64_t token = 0;                     TROUPE_FIELDS(release, token) };
struct holder  { std::string owner; std::int64_t token = 0;  TROUPE_FIELDS(holder, owner, token) };
struct expire  { TROUPE_FIELDS(expire) };
struct show    { TROUPE_FIELDS(show) };
// clang-format on

struct lock {
  std::string owner;       // empty while the lock is free
  std::int64_t token = 0;  // rises with each new holder
  TROUPE_FIELDS(lock, owner, token)
  using api = troupe::list<acquire, renew, release, show>;
  using internal = troupe::list<expire>;
  using event = holder;

  troupe::outcome<holder> on(troupe::context& c, const acquire& m) {
    if (m.owner.empty() || m.lease <= lease_time{}) return troupe::reject("invalid owner or lease");
    if (!owner.empty()) return troupe::reject("held by " + owner);
    token = std::max(token + 1, c.now().time_since_epoch() / std::chrono::microseconds{1});
    c.set_timer("lease", m.lease, expire{});
    return hand_to(c, m.owner);
  }
  troupe::outcome<holder> on(troupe::context& c, renew m) {
    if (m.lease <= lease_time{}) return troupe::reject("invalid lease");
    if (owner.empty() || m.token != token) return troupe::reject("the lease has ended");
    c.set_timer("lease", m.lease, expire{});  // replaces the earlier timer
    return holder{owner, token};
  }
  troupe::outcome<holder> on(troupe::context& c, release m) {
    if (owner.empty() || m.token != token) return troupe::reject("the lease has ended");
    c.cancel_timer("lease");
    return hand_to(c, "");
  }
  void on(troupe::context& c, expire) { hand_to(c, ""); }
  holder on(const troupe::context&, show) const { return {owner, token}; }

  holder hand_to(troupe::context& c, const std::string& next) {
    owner = next;
    c.publish(holder{owner, token});
    return {owner, token};
  }
};

inline troupe::app app() {
  return troupe::app("locks").actors<lock>();
}

}  // namespace locks
