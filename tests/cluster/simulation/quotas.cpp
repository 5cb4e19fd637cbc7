#include "tests/cluster/simulation/quotas.hpp"

#include <algorithm>
#include <memory>

namespace troupe::simulated {
namespace {

void set_quota(cluster& c, const std::string& name, const quota& change) {
  c.insist("setting the quota of " + name, [&](const node_access& n, const auto& done) {
    n.self.set_quota(name, change, 10 * timeout, done);
  });
}

struct counted_bytes {
  std::uint64_t stored = 0;
  std::uint64_t written = 0;
};

/// From a response such as "w1+ w4+ ", where "w1" is a command and its key, and "+" the value.
counted_bytes bytes_of_tenant(cluster& c, const std::string& group) {
  const auto found = std::make_shared<counted_bytes>();
  c.insist("reading " + group, [&](const node_access& n, const auto& done) {
    n.self.group(group).query({}, {}, [found, done](const result& r) {
      if (!r) return done(r.error());
      const auto counts = r->data.view();
      const auto commands = static_cast<std::uint64_t>(std::ranges::count(counts, ' '));
      *found = {counts.size() - commands, counts.size() - (2 * commands)};
      done({});
    });
  });
  return *found;
}

/// Sends bursts through random nodes. Returns how many commands were rejected for `reason`.
int flood(cluster& c, const std::string& group, duration length, error_reason reason) {
  const auto counts = std::make_shared<std::pair<int, int>>();  // in flight, and rejected
  for (const auto end = c.w.now() + length; c.w.now() < end; c.w.pass(timeout / 2)) {
    c.w.on(c.w.one_of(c.w.running()), [&](const node_access& n) {
      for (int i = 0; i < 10; ++i) {
        const auto text = c.writes.begin_write(group);
        ++counts->first;
        const auto note = [&c, group, text, counts, reason](const result& r) {
          c.writes.end_write(group, text, r);
          --counts->first;
          counts->second += !r && r.error().reason == reason ? 1 : 0;
        };
        n.self.group(group).propose(raft::bytes(text), {2 * timeout, {}}, note);
      }
    });
  }
  require(c.w.pass_until([&] { return counts->first == 0; }, patience), "a write never ends");
  return counts->second;
}

}  // namespace

void flood_limited_tenant(cluster& c, const std::string& group,
                          const std::function<void()>& disturb) {
  constexpr std::uint64_t command_bytes_max = 8;
  const std::uint64_t size_max = 100 + c.w.below(400);
  set_quota(c, "tenant", {.size_max = 1U << 20U});
  set_quota(c, group, {.size_max = size_max});
  // Also on a node that was not connected.
  const auto is_known = [&] {
    return std::ranges::all_of(
        c.members, [&](node_id id) { return !c.directory_on(id)->group_quotas.empty(); });
  };
  require(c.w.pass_until(is_known, patience), "a node does not learn a quota");
  int rejected = 0;
  for (int round = 0; round < 10 && (round < 2 || rejected == 0); ++round) {
    disturb();
    rejected += flood(c, group, 8 * timeout, error_reason::size_quota);
  }
  const auto full = bytes_of_tenant(c, group);
  require(rejected > 0, group + " never reaches its size");
  require(full.stored < size_max + command_bytes_max,
          group + " stores " + std::to_string(full.stored) + " of " + std::to_string(size_max));
  // The deadlines of a timed group count too.
  require(c.writes.now || full.stored >= size_max, group + " is stopped below its size");

  constexpr std::uint64_t rate = 100;
  constexpr std::chrono::seconds length{4};
  set_quota(c, group, {quota::unlimited, rate});
  const auto before = bytes_of_tenant(c, group).written;
  require(flood(c, group, length, error_reason::rate_quota) > 0, group + " has no rate limit");
  const auto written = bytes_of_tenant(c, group).written - before;
  // Other clients write too, so the group may have saved up a second's allowance.
  require(written >= rate * 3 && written <= (rate * 5) + (rate / 2),
          group + " has written " + std::to_string(written) + " bytes in 4 s");
  set_quota(c, group, {quota::inherit, quota::inherit});
}

}  // namespace troupe::simulated
