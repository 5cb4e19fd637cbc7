#include "durable/testing/simulated_cluster.hpp"

#include <algorithm>
#include <utility>

#include "durable/testing/simulated_client.hpp"

namespace troupe::durable {

simulated_cluster::simulated_cluster(std::string group, const simulated_program& program,
                                     const testing::simulation_options& options)
    : group_(std::move(group)),
      seed_(options.seed.value),
      repeats_(options.repeats),
      voter_count_(options.nodes),
      events_(std::make_shared<event_queue>(seed_)),
      links_(static_cast<std::size_t>(options.nodes) * options.nodes),
      active_version_(program.app ? program.app->version : 1) {
  const auto empty =
      std::make_shared<const checkpoint>(checkpoint{{{}, {}, voters()}, active_version_, {}});
  for (int id = 1; id <= options.nodes; ++id) nodes_.emplace_back(*this, id, program, empty);
}

simulated_cluster::~simulated_cluster() {
  events_->close();
}

raft::configuration simulated_cluster::voters() const {
  std::vector<raft::node_id> ids;
  for (int id = 1; id <= voter_count_; ++id) ids.emplace_back(id);
  return raft::make_configuration(std::move(ids));
}

troupe::group simulated_cluster::group() {
  return {group_, std::make_shared<simulated_client>(weak_from_this())};
}

time_point simulated_cluster::now() const {
  constexpr std::chrono::sys_days first_day = std::chrono::year{2030} / 1 / 1;
  return first_day + events_->now();
}

void simulated_cluster::fail(const std::string& what) {
  if (failure_.empty()) failure_ = "seed " + std::to_string(seed_) + ": " + what;
  throw testing::failure(failure_);
}

bool simulated_cluster::run_until(const std::function<bool()>& is_done, duration timeout) {
  if (is_in_event_) fail("a callback or stub must not wait for the simulation");
  const auto end = events_->now() + std::min<duration>(timeout, std::chrono::years{100});
  for (bool has_run = true;;) {
    // A callback's exceptions are ignored, so a failure may not have reached the test yet.
    if (!failure_.empty()) throw testing::failure(failure_);
    if (is_done()) return true;
    if (!has_run) return false;
    is_in_event_ = true;
    try {
      has_run = events_->run_next(end);
    } catch (const std::exception& e) {
      fail(std::string("a hook or completion threw an exception: ") + e.what());
    }
    is_in_event_ = false;
  }
}

void simulated_cluster::start(int id) {
  if (const auto& app = node(id).program().app) {
    auto highest = app->version;
    for (const auto& other : nodes_) highest = std::min(highest, other.program().app->version);
    active_version_ = std::max(active_version_, highest);
  }
  for (int peer = 1; peer <= size(); ++peer) {
    if (peer != id) reset_link(id, peer, 100);
  }
  node(id).start();
}

void simulated_cluster::kill(int id) {
  node(id).kill();
  for (int peer = 1; peer <= size(); ++peer) {
    if (peer != id) reset_link(id, peer, 10);
  }
}

void simulated_cluster::restore(const checkpoint& backup) {
  const auto initial = std::make_shared<const checkpoint>(
      checkpoint{{backup.point.index, backup.point.term, voters()}, backup.version, backup.keys});
  for (auto& each : nodes_) each.replace_disk(initial);
  comparison_ = {};
  origin_ = events_->random();
  active_version_ = backup.version;
}

void simulated_cluster::set_link(int id, int peer, bool is_cut) {
  if (link_between(id, peer).is_cut == is_cut) return;
  link_between(id, peer).is_cut = is_cut;
  link_between(peer, id).is_cut = is_cut;
  reset_link(id, peer, is_cut ? 1000 : 100);
}

void simulated_cluster::reset_link(int id, int peer, std::uint32_t delay_ms_max) {
  for (const auto& ends : {std::pair(id, peer), std::pair(peer, id)}) {
    ++link_between(ends.first, ends.second).connection;
    events_->after(events_->random_delay(delay_ms_max),
                   [this, ends] { node(ends.first).link_changed(ends.second); });
  }
}

bool simulated_cluster::is_connected(int id, int peer) {
  return !link_between(id, peer).is_cut && node(id).is_running() && node(peer).is_running();
}

simulated_cluster::duration simulated_cluster::latency() {
  return events_->random_delay(is_unreliable_ && events_->one_in(50) ? 200 : 3);
}

void simulated_cluster::send(raft::message m, const checkpoint_ptr& snapshot) {
  const auto from = static_cast<int>(m.from.value());
  const auto to = static_cast<int>(m.to.value());
  const bool is_snapshot = std::holds_alternative<raft::install_snapshot>(m.body);
  if (!is_connected(from, to) && !is_snapshot) return;
  auto& used = link_between(from, to);
  used.last_arrival = std::max(used.last_arrival, events_->now() + latency());
  auto arrive = [this, from, to, connection = used.connection, m = std::move(m),
                 state = is_snapshot ? snapshot : nullptr]() mutable {
    const bool arrives = is_connected(from, to) && link_between(from, to).connection == connection;
    if (arrives) node(to).receive(std::move(m), state);
    if (state) node(from).snapshot_sent(raft::node_id(to), arrives);
  };
  events_->after(used.last_arrival - events_->now(), std::move(arrive));
}

}  // namespace troupe::durable
