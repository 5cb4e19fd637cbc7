#include "troupe/simulation.hpp"

#include "durable/testing/simulated_cluster.hpp"

namespace troupe::testing {
namespace {

durable::simulated_program program_of(const std::shared_ptr<const durable::app_definition>& tested,
                                      const simulation_options& options) {
  return {tested, [tested, make = options.make_shard](durable::shard::listener on_commit) {
            return make ? make(tested, std::move(on_commit))
                        : std::make_shared<durable::shard>(tested, std::move(on_commit));
          }};
}

}  // namespace

simulation::simulation(const app& tested, const simulation_options& options)
    : test_cluster(options.nodes, options.seed), options_(options) {
  const auto definition = tested.definition();
  if (!definition) fail(definition.error().message);
  cluster_ = std::make_shared<durable::simulated_cluster>(
      tested.name(), program_of(*definition, options), options);
  client_ = std::make_shared<durable::app_client>(cluster_->group(), cluster_->timing());
  heal();
  static_cast<void>(leader());
}

simulation::simulation(std::function<std::shared_ptr<processor>()> make,
                       const simulation_options& options)
    : test_cluster(options.nodes, options.seed), options_(options) {
  const auto sample = make ? make() : nullptr;
  if (!sample || sample == make()) fail("`make` must return a new processor each time");
  const durable::simulated_program program{
      nullptr, [make = std::move(make)](const durable::shard::listener&) { return make(); }};
  cluster_ = std::make_shared<durable::simulated_cluster>(sample->group(), program, options);
  heal();
  static_cast<void>(leader());
}

simulation::~simulation() = default;

troupe::group simulation::group() {
  return cluster_->group();
}

bool simulation::run_until(const std::function<bool()>& is_done, duration timeout) {
  return cluster_->run_until(is_done, timeout);
}

time_point simulation::now() const {
  return cluster_->now();
}

void simulation::set_clock_offset(int node, duration offset) {
  check_node(node);
  cluster_->node(node).set_clock_offset(offset);
}

void simulation::upgrade(int node, const app& next) {
  check_node(node);
  if (!client_ || next.name() != group().name()) {
    fail("the app " + next.name() + " cannot replace " + group().name());
  }
  const auto definition = next.definition();
  if (!definition) fail(definition.error().message);
  const auto active = cluster_->active_version();
  if (active < (*definition)->oldest_version || active > (*definition)->version) {
    fail("the app does not support the active version, " + std::to_string(active));
  }
  kill(node);
  cluster_->node(node).set_program(program_of(*definition, options_));
  start_node(node);
}

void simulation::rolling_upgrade(const app& next) {
  for (int node = 1; node <= nodes(); ++node) {
    upgrade(node, next);
    run_for(std::chrono::seconds{5});
  }
}

simulation::backup_ptr simulation::backup() {
  // A new leader may not have applied every acknowledged command yet.
  const auto is_ready = [&] { return cluster_->node(leader()).is_ready_leader(); };
  if (!run_until(is_ready, std::chrono::minutes{1})) fail("the leader cannot commit");
  return cluster_->node(leader()).save();
}

void simulation::restore(const backup_ptr& from) {
  if (!from) fail("the backup is null");
  for (int node = 1; node <= nodes(); ++node) kill(node);
  cluster_->restore(*from);
  heal();
  static_cast<void>(leader());
}

void simulation::start_app() {
  if (!client_) fail("the group " + group().name() + " is not an app");
  const auto started = propose(durable::encode(durable::start_command{}));
  if (!started) fail("cannot start the app: " + started.error().message);
}

std::shared_ptr<durable::app_client> simulation::app_client() {
  if (!client_) fail("the group " + group().name() + " is not an app; use propose() and query()");
  return client_;
}

int simulation::current_leader() {
  int found = 0;
  raft::term highest;
  for (int node = 1; node <= nodes(); ++node) {
    if (const auto term = cluster_->node(node).led_term(); term > highest) {
      found = node;
      highest = term;
    }
  }
  return found;
}

bool simulation::is_running(int node) {
  return cluster_->node(node).is_running();
}

void simulation::start_node(int node) {
  cluster_->start(node);
}

void simulation::kill_node(int node) {
  cluster_->kill(node);
}

void simulation::set_link(int node, int peer, bool is_cut) {
  cluster_->set_link(node, peer, is_cut);
}

void simulation::set_unreliable(bool is_unreliable) {
  cluster_->set_unreliable(is_unreliable);
}

std::vector<recorded_effect<std::string>> simulation::encoded_effects(
    const std::string& name) const {
  return cluster_->effects().recorded(name);
}

void simulation::add_stub(durable::effect_definition added) {
  cluster_->effects().add_stub(std::move(added));
}

}  // namespace troupe::testing
