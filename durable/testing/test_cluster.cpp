#include "troupe/test_cluster.hpp"

#include <algorithm>
#include <optional>

#include "durable/protocol.hpp"

namespace troupe::testing {

test_cluster::test_cluster(int nodes, int zones, int replicas, random_seed seed)
    : nodes_(nodes), zones_(zones), seed_(seed.value), random_(seed.value, raft::node_id{100}) {
  if (nodes < 1 || nodes > 9) fail("nodes is " + std::to_string(nodes) + "; use 1 to 9");
  if (zones < 1 || zones > nodes) {
    fail("zones is " + std::to_string(zones) + "; use 1 to " + std::to_string(nodes));
  }
  if ((replicas != 0 && replicas != 3 && replicas != 5) || replicas > nodes) {
    fail("replicas is " + std::to_string(replicas) + "; use 0, 3 or 5, and at most `nodes`");
  }
}

void test_cluster::fail(const std::string& what) const {
  throw failure("seed " + std::to_string(seed_) + ": " + what);
}

void test_cluster::check_node(int node) const {
  if (node < 1 || node > nodes_) {
    fail("there is no node " + std::to_string(node) + "; use 1 to " + std::to_string(nodes_));
  }
}

void test_cluster::check_shard(int shard) const {
  if (shards() == 0) fail("there is no group yet");
  if (shard < 0 || shard >= shards()) {
    fail("there is no shard " + std::to_string(shard) + "; use 0 to " +
         std::to_string(shards() - 1));
  }
}

int test_cluster::shard_of_key(std::string_view type, std::string_view key,
                               std::string_view separator) const {
  const auto count = static_cast<std::uint32_t>(shards());
  return static_cast<int>(durable::shard_of(type, key, count, separator));
}

result test_cluster::propose(std::string command, const propose_options& options) {
  return await(group().propose(std::move(command), options), options.timeout + grace);
}

result test_cluster::query(std::string request, const query_options& options) {
  return await(group().query(std::move(request), options), options.timeout + grace);
}

durable::shard_status test_cluster::status_of(int shard) {
  check_shard(shard);
  const auto asked = shard_group(shard);
  const auto replied =
      await(asked.query(durable::encode(durable::status_query{}), {.timeout = grace}), 2 * grace);
  if (!replied) fail("cannot read the status of " + asked.name() + ": " + replied.error().message);
  const auto status = durable::decode_reply<durable::shard_status>(replied->data.view());
  if (!status) fail("the group " + asked.name() + " is not an app");
  return *status;
}

pending_work test_cluster::pending() {
  pending_work all;
  for (int shard = 0; shard < shards(); ++shard) {
    const auto status = status_of(shard);
    all.messages += status.messages.count + status.outgoing.count;
    all.timers += status.timers;
    all.effects += status.effects.count;
    all.dead_letters += status.dead_letters.count;
  }
  return all;
}

bool test_cluster::is_idle() {
  // The messages that have ever crossed shards, if no shard has work.
  const auto sent_if_idle = [&]() -> std::optional<std::uint64_t> {
    std::uint64_t sent = 0;
    for (int shard = 0; shard < shards(); ++shard) {
      const auto s = status_of(shard);
      if (s.messages.count + s.outgoing.count + s.effects.count > 0) return std::nullopt;
      sent += s.outgoing_added;
    }
    return sent;
  };
  // Work may move to a shard that was already read, so several shards are read twice.
  const auto sent = sent_if_idle();
  return sent && (shards() == 1 || sent == sent_if_idle());
}

bool test_cluster::drain(duration timeout) {
  for (duration step{10};; step = std::min(step * 2, duration{1000})) {
    if (is_idle()) return true;
    if (timeout <= duration{}) return false;
    run_for(std::min(step, timeout));
    timeout -= step;
  }
}

void test_cluster::run_for(duration time) {
  run_until([] { return false; }, time);
}

int test_cluster::zone_of(int node) const {
  check_node(node);
  return (node - 1) % zones_ + 1;
}

std::vector<int> test_cluster::nodes_in_zone(int zone) const {
  if (zone < 1 || zone > zones_) {
    fail("there is no zone " + std::to_string(zone) + "; use 1 to " + std::to_string(zones_));
  }
  std::vector<int> found;
  for (int node = zone; node <= nodes_; node += zones_) found.push_back(node);
  return found;
}

int test_cluster::leader(int shard) {
  check_shard(shard);
  const auto name = shard_group(shard).name();
  int found = 0;
  if (!run_until([&] { return (found = current_leader(shard)) != 0; }, grace)) {
    fail(name + ": no leader was elected in a minute; a majority must be running and connected");
  }
  return found;
}

void test_cluster::kill(int node) {
  check_node(node);
  if (is_running(node)) kill_node(node);
}

void test_cluster::kill_zone(int zone) {
  for (const int node : nodes_in_zone(zone)) kill(node);
}

void test_cluster::restart(int node) {
  kill(node);
  start_node(node);
}

void test_cluster::partition(const std::vector<int>& side, const std::vector<int>& other_side) {
  for (const int node : other_side) check_node(node);
  for (const int node : side) {
    check_node(node);
    if (std::ranges::count(other_side, node) != 0) {
      fail("node " + std::to_string(node) + " is on both sides of the partition");
    }
  }
  for (const int node : side) {
    for (const int peer : other_side) set_link(node, peer, true);
  }
}

void test_cluster::isolate(int node) {
  check_node(node);
  for (int peer = 1; peer <= nodes_; ++peer) {
    if (peer != node) set_link(node, peer, true);
  }
}

void test_cluster::heal() {
  for (int node = 1; node <= nodes_; ++node) {
    for (int peer = 1; peer < node; ++peer) set_link(node, peer, false);
    if (!is_running(node)) start_node(node);
  }
}

void test_cluster::random_faults(duration time) {
  set_unreliable(true);
  while (time > duration{}) {
    inject_fault();
    const auto pause = std::min(time, duration{1 + random_.below(4000)});
    run_for(pause);
    time -= pause;
  }
  set_unreliable(false);
}

void test_cluster::inject_fault() {
  const auto any_node = [&] {
    return 1 + static_cast<int>(random_.below(static_cast<std::uint32_t>(nodes_)));
  };
  const auto count = static_cast<std::uint32_t>(shards());
  const int shard = count <= 1 ? 0 : static_cast<int>(random_.below(count));
  const int leading = count == 0 ? 0 : current_leader(shard);
  const int other = any_node();
  const int target = random_.below(2) == 0 && leading != 0 ? leading : any_node();
  // Faults may pile up, but mostly they do not, so that the cluster makes progress between them.
  if (random_.below(4) != 0) heal();
  const auto kind = random_.below(16);
  if (kind < 4) {
    kill(target);
  } else if (kind < 8) {
    isolate(target);
  } else if (kind < 10) {
    restart(target);
  } else if (kind < 12 && other != target) {
    partition({target}, {other});
  } else if (kind == 12) {
    for (int node = 1; node <= nodes_; ++node) restart(node);
  }
}

}  // namespace troupe::testing
