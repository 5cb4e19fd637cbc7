#include "troupe/simulation.hpp"

#include <algorithm>

#include "codec/group_name.hpp"
#include "durable/api/declaration_warnings.hpp"
#include "durable/api/shard_map.hpp"
#include "durable/ownership.hpp"
#include "durable/testing/simulated_catalog.hpp"
#include "durable/testing/simulated_cluster.hpp"
#include "durable/testing/simulated_replica.hpp"

namespace troupe::testing {
namespace {

durable::simulated_program program_of(const std::shared_ptr<const durable::app_definition>& tested,
                                      const simulation_options& options) {
  durable::log_warnings(*tested);
  return {tested,
          [tested, make = options.make_shard](durable::shard::listener on_commit,
                                              std::uint32_t index, durable::shard_tenant tenant) {
            const durable::shard_limits limits;
            if (tested->has_tenants()) {
              return std::make_shared<durable::shard>(tested, std::move(on_commit), limits,
                                                      std::move(tenant));
            }
            return make ? make(tested, std::move(on_commit), index)
                        : std::make_shared<durable::shard>(tested, std::move(on_commit), limits,
                                                           index);
          }};
}

/// A real replica never runs an entry below its program's oldest version: it has stored the result
/// already, or receives it in a snapshot. A simulated one replays from a checkpoint that may be
/// older, so it gets the same result from the program that its node ran before.
class upgraded_shard final : public durable::shard {
 public:
  /// `place` is an index or a tenant.
  template <class Place>
  upgraded_shard(const std::shared_ptr<const durable::app_definition>& next, listener on_commit,
                 Place place, std::function<std::shared_ptr<processor>()> make_previous)
      : shard(next, std::move(on_commit), {}, std::move(place)),
        oldest_version_(next->oldest_version),
        make_previous_(std::move(make_previous)) {}

  reply apply(const command& entry, state_batch& batch) override {
    if (entry.version >= oldest_version_) return shard::apply(entry, batch);
    const auto old = make_previous_();
    old->loaded(batch);
    auto replied = old->apply(entry, batch);
    if (replied.success) loaded(batch);  // the rows have changed behind this shard's caches
    return replied;
  }

 private:
  std::uint32_t oldest_version_;
  std::function<std::shared_ptr<processor>()> make_previous_;
};

durable::simulated_program program_after(const durable::simulated_program& previous,
                                         const std::shared_ptr<const durable::app_definition>& next,
                                         const simulation_options& options) {
  auto program = program_of(next, options);
  if (options.make_shard) return program;
  program.make_shard = [next, previous](durable::shard::listener on_commit, std::uint32_t index,
                                        const durable::shard_tenant& tenant) {
    const auto make_previous = [previous, index, name = tenant.name] {
      return previous.make_shard({}, index, {name});
    };
    return next->has_tenants()
               ? std::make_shared<upgraded_shard>(next, std::move(on_commit), tenant, make_previous)
               : std::make_shared<upgraded_shard>(next, std::move(on_commit), index, make_previous);
  };
  return program;
}

kind_definition kind_of(const processor_factory& make, const std::string& group) {
  kind_definition kind{std::string(codec::kind_named_by(group))};
  if (make) kind.make = [make](const group_context& made) { return make(made.name); };
  return kind;
}

/// The name of its group. Nullopt unless `make` returns a new processor each time.
std::optional<std::string> group_made_by(const std::function<std::shared_ptr<processor>()>& make) {
  const auto sample = make ? make() : nullptr;
  if (!sample || sample == make()) return std::nullopt;
  return sample->group();
}

kind_definition definition_of(std::function<std::shared_ptr<processor>()> make) {
  return {{}, [make = std::move(make)](const group_context&) { return make(); }};
}

constexpr const char* same_processor = "`make` must return a new processor each time";
constexpr const char* app_is_alone = "a simulation of an app takes no other group";

}  // namespace

simulation::simulation(const simulation_options& options, const app* tested)
    : test_cluster(options.nodes, options.zones, options.replicas, options.seed),
      options_(options) {
  durable::simulated_program program;
  if (tested != nullptr) {
    const auto definition = tested->definition();
    if (!definition) fail(definition.error().message);
    program = program_of(*definition, options);
  }
  std::vector<int> zones;
  for (int node = 1; node <= nodes(); ++node) zones.push_back(zone_of(node));
  cluster_ = std::make_shared<durable::simulated_cluster>(program, options);
  catalog_ = std::make_unique<durable::simulated_catalog>(*cluster_, zones, options.replicas);
}

simulation::simulation(const simulation_options& options) : simulation(options, nullptr) {
  start_all();
}

simulation::simulation(const app& tested, const simulation_options& options)
    : simulation(options, &tested) {
  const auto count = cluster_->app()->shard_count;
  if (cluster_->has_hashed_shards()) {
    const auto layout = catalog_->lay_out(count);
    for (std::uint32_t index = 0; index < count; ++index) {
      cluster_->add_group(codec::shard_group_name(tested.name(), index, count), {}, layout[index]);
    }
  } else if (options.hooks != nullptr) {
    fail("the explorer creates no tenants; explore the app without shard_per_tenant()");
  } else {
    catalog_->add_kind(tested.name(), [](const std::string&) { return kind_definition{}; });
  }
  const auto timing = cluster_->timing();
  client_ = std::make_shared<durable::app_client>(
      group(tested.name()), timing,
      std::make_shared<durable::shard_map>([timing] { return timing->random(); }, count));
  start_all();
}

simulation::simulation(std::function<std::shared_ptr<processor>()> make,
                       const simulation_options& options)
    : simulation(options, nullptr) {
  const auto name = group_made_by(make);
  if (!name) fail(same_processor);
  add_first(*name,
            [defined = definition_of(std::move(make))](const std::string&) { return defined; });
  start_all();
}

simulation::simulation(const processor_factory& make, const std::string& group,
                       const simulation_options& options)
    : simulation(kind_of(make, group), group, options) {}

simulation::simulation(const kind_definition& kind, const std::string& group,
                       const simulation_options& options)
    : simulation(options, nullptr) {
  if (codec::kind_named_by(group).empty()) fail("'" + group + "' is not KIND:KEY");
  if (codec::kind_named_by(group) != kind.name) fail("'" + group + "' is not of kind " + kind.name);
  add_first(group, [kind](const std::string&) { return kind; });
  if (kind.make || !kind.describe) {
    const auto make = [&] { return kind.make({{group, raft::group_id{1}}, shard_group(0)}); };
    if (!kind.make || !group_made_by(make)) fail(same_processor);
  }
  start_all();
}

simulation::~simulation() = default;

void simulation::add_first(const std::string& group, const definer& define) {
  if (const auto kind = codec::kind_named_by(group); !kind.empty()) {
    catalog_->add_kind(std::string(kind), define);
  } else if (options_.replicas != 0) {
    fail("a group without a kind is on every node; leave `replicas` at 0");
  }
  cluster_->add_group(group, define(group), catalog_->lay_out(1).front());
}

void simulation::add(std::function<std::shared_ptr<processor>()> make) {
  const auto name = group_made_by(make);
  if (!name) fail(same_processor);
  add_fixed(*name, definition_of(std::move(make)));
}

void simulation::add_fixed(const std::string& group, const kind_definition& defined) {
  if (client_) fail(app_is_alone);
  if (!codec::is_valid_group_name(group)) fail("no fixed group can be named '" + group + "'");
  if (cluster_->directory().find(group) || catalog_->has_kind(group)) {
    fail("the name " + group + " is taken");
  }
  std::vector<raft::node_id> all;
  for (int node = 1; node <= nodes(); ++node) all.emplace_back(node);
  cluster_->add_group(group, defined, all);
  static_cast<void>(leader(group));
}

void simulation::add(const kind_definition& kind) {
  if (client_) fail(app_is_alone);
  if (!codec::is_valid_kind(kind.name)) fail("no kind can be named '" + kind.name + "'");
  if (cluster_->directory().find(kind.name) || catalog_->has_kind(kind.name)) {
    fail("the name " + kind.name + " is taken");
  }
  if (!kind.make && !kind.describe) fail(same_processor);
  catalog_->add_kind(kind.name, [kind](const std::string&) { return kind; });
}

void simulation::ask_catalog(const codec::catalog_request& request, duration timeout,
                             completion done) {
  catalog_->ask(request, timeout, std::move(done));
}

void simulation::start_all() {
  heal();
  for (int shard = 0; shard < shards(); ++shard) static_cast<void>(leader(shard));
}

troupe::group simulation::group(const std::string& name, const std::string& caller) {
  return cluster_->group_named(name, caller);
}

troupe::group simulation::shard_group(int shard) {
  return cluster_->group(number_of(shard));
}

int simulation::shards() const {
  return static_cast<int>(cluster_->directory().groups().size());
}

std::uint32_t simulation::number_of(int shard) const {
  check_shard(shard);
  return cluster_->directory().groups()[shard];
}

int simulation::shard_of(const std::string& group) const {
  const auto number = cluster_->directory().find(group);
  if (!number) fail("there is no group " + group);
  const auto& all = cluster_->directory().groups();
  return static_cast<int>(std::ranges::lower_bound(all, *number) - all.begin());
}

int simulation::shard_of_key(std::string_view type, std::string_view key,
                             std::string_view separator) const {
  if (!client_ || cluster_->has_hashed_shards()) {
    return test_cluster::shard_of_key(type, key, separator);
  }
  const auto tenant = durable::tenant_named_by(key, separator);
  if (!tenant) fail(tenant.error().message);
  return shard_of(durable::tenant_group_name(cluster_->app()->name, *tenant));
}

pending_work simulation::pending() {
  if (cluster_->has_hashed_shards()) return test_cluster::pending();
  // All leaders are read at one moment, so work that moves between groups is not missed.
  const auto& all = cluster_->directory().groups();
  const auto is_ready = [this](std::uint32_t number) {
    const auto* const leading = cluster_->ready_leader_of(number);
    return leading != nullptr && cluster_->reaches_directory(leading->id());
  };
  for (const auto deadline = now() + grace; !std::ranges::all_of(all, is_ready);) {
    if (now() >= deadline) fail("a group has had no leader for a minute");
    run_for(std::chrono::milliseconds{100});
  }
  pending_work sum;
  for (const auto number : all) {
    const auto& replica = ready_leader(number).replica();
    sum.messages += replica.channel_summary().queued.count + replica.status().messages.count;
    sum.timers += replica.status().timers;
    sum.effects += replica.status().effects.count;
    sum.dead_letters += replica.status().dead_letters.count;
  }
  return sum;
}

bool simulation::is_idle() {
  if (cluster_->has_hashed_shards()) return test_cluster::is_idle();
  const auto left = pending();
  return left.messages + left.effects == 0;
}

std::vector<int> simulation::replicas_of(int shard) const {
  std::vector<int> found;
  for (const auto& [node, member] : cluster_->members(number_of(shard))) found.push_back(node);
  return found;
}

bool simulation::run_until(const std::function<bool()>& is_done, duration timeout) {
  return cluster_->run_until(is_done, timeout);
}

time_point simulation::now() const {
  return cluster_->now();
}

void simulation::set_clock_offset(int node, duration offset) {
  check_node(node);
  cluster_->node(node).clock_offset = offset;
}

void simulation::pause(int node) {
  check_node(node);
  if (!is_running(node)) fail("node " + std::to_string(node) + " is down");
  cluster_->set_paused(node, true);
}

void simulation::resume(int node) {
  check_node(node);
  cluster_->set_paused(node, false);
}

void simulation::upgrade(int node, const app& next) {
  check_node(node);
  if (!client_ || next.name() != cluster_->app()->name) {
    fail("the app " + next.name() + " cannot replace " +
         (client_ ? cluster_->app()->name : group().name()));
  }
  const auto definition = next.definition();
  if (!definition) fail(definition.error().message);
  if ((*definition)->has_tenants() != cluster_->app()->has_tenants()) {
    fail("an upgrade cannot add or remove shard_per_tenant()");
  }
  if ((*definition)->shard_count != cluster_->app()->shard_count) {
    fail("the number of shards cannot change");
  }
  const auto active = cluster_->active_version();
  if (active < (*definition)->oldest_version || active > (*definition)->version) {
    fail("the app does not support the active version, " + std::to_string(active));
  }
  kill(node);
  auto& program = cluster_->node(node).program;
  program = program_after(program, *definition, options_);
  start_node(node);
}

void simulation::rolling_upgrade(const app& next) {
  for (int node = 1; node <= nodes(); ++node) {
    upgrade(node, next);
    run_for(std::chrono::seconds{5});
  }
}

void simulation::command_shard(int shard, const durable::shard_command& command) {
  // Each of these commands may be repeated.
  for (const auto deadline = now() + grace;;) {
    const auto done = await(shard_group(shard).propose(durable::encode(command)));
    if (done) return;
    if (done.error().code > error_code::outcome_unknown || now() >= deadline) {
      fail(shard_group(shard).name() + " rejects a command: " + done.error().message);
    }
    run_for(std::chrono::milliseconds{100});
  }
}

durable::simulated_member& simulation::ready_leader(std::uint32_t number) {
  durable::simulated_member* found = nullptr;
  if (!run_until([&] { return (found = cluster_->ready_leader_of(number)) != nullptr; }, grace)) {
    fail("a backup or restore needs a leader that can commit");
  }
  return *found;
}

void simulation::start_app() {
  if (!client_) fail("the group " + group().name() + " is not an app");
  for (int shard = 0; shard < shards(); ++shard) command_shard(shard, durable::start_command{});
}

void simulation::rescue(int shard, int survivor) {
  const auto& members = cluster_->members(number_of(shard));
  check_node(survivor);
  if (!members.contains(survivor) || !members.at(survivor).is_running()) {
    fail("node " + std::to_string(survivor) + " is down or does not hold shard " +
         std::to_string(shard));
  }
  cluster_->rescue(number_of(shard), survivor);
}

std::shared_ptr<durable::app_client> simulation::app_client() {
  if (!client_) fail("the group " + group().name() + " is not an app; use propose() and query()");
  return client_;
}

int simulation::current_leader(int shard) {
  const auto* const found = cluster_->leader_of(number_of(shard));
  return found != nullptr ? found->id() : 0;
}

bool simulation::is_running(int node) {
  return cluster_->node(node).is_running;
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
