#include "troupe/simulation.hpp"

#include <algorithm>

#include "codec/group_name.hpp"
#include "durable/api/declaration_warnings.hpp"
#include "durable/api/shard_map.hpp"
#include "durable/shard/queues/channel_check.hpp"
#include "durable/shard/storage/restore_mark.hpp"
#include "durable/testing/simulated_cluster.hpp"

namespace troupe::testing {
namespace {

durable::simulated_program program_of(const std::shared_ptr<const durable::app_definition>& tested,
                                      const simulation_options& options) {
  durable::log_warnings(*tested);
  return {tested, [tested, make = options.make_shard](durable::shard::listener on_commit,
                                                      std::uint32_t index) {
            return make ? make(tested, std::move(on_commit), index)
                        : std::make_shared<durable::shard>(tested, std::move(on_commit),
                                                           durable::shard_limits{}, index);
          }};
}

/// A real replica never runs an entry below its program's oldest version: it has stored the result
/// already, or receives it in a snapshot. A simulated one replays from a checkpoint that may be
/// older, so it gets the same result from the program that its node ran before.
class upgraded_shard final : public durable::shard {
 public:
  upgraded_shard(const std::shared_ptr<const durable::app_definition>& next, listener on_commit,
                 std::uint32_t index, durable::simulated_program previous)
      : shard(next, std::move(on_commit), {}, index),
        oldest_version_(next->oldest_version),
        index_(index),
        previous_(std::move(previous)) {}

  reply apply(const command& entry, state_batch& batch) override {
    if (entry.version >= oldest_version_) return shard::apply(entry, batch);
    const auto old = previous_.make_shard({}, index_);
    old->loaded(batch);
    auto replied = old->apply(entry, batch);
    if (replied.success) loaded(batch);  // the rows have changed behind this shard's caches
    return replied;
  }

 private:
  std::uint32_t oldest_version_;
  std::uint32_t index_;
  durable::simulated_program previous_;
};

durable::simulated_program program_after(const durable::simulated_program& previous,
                                         const std::shared_ptr<const durable::app_definition>& next,
                                         const simulation_options& options) {
  auto program = program_of(next, options);
  if (options.make_shard) return program;
  program.make_shard = [next, previous](durable::shard::listener on_commit, std::uint32_t index) {
    return std::make_shared<upgraded_shard>(next, std::move(on_commit), index, previous);
  };
  return program;
}

kind_definition kind_of(const processor_factory& make, const std::string& group) {
  kind_definition kind{std::string(codec::kind_named_by(group))};
  if (make) kind.make = [make](const group_context& made) { return make(made.name); };
  return kind;
}

}  // namespace

simulation::simulation(const app& tested, const simulation_options& options)
    : test_cluster(options.nodes, options.zones, options.replicas, options.seed),
      options_(options) {
  const auto definition = tested.definition();
  if (!definition) fail(definition.error().message);
  create_cluster(tested.name(), program_of(*definition, options));
  const auto timing = cluster_->timing();
  client_ = std::make_shared<durable::app_client>(
      cluster_->app_group(), timing,
      std::make_shared<durable::shard_map>([timing] { return timing->random(); },
                                           cluster_->shard_count()));
  start_all();
}

simulation::simulation(std::function<std::shared_ptr<processor>()> make,
                       const simulation_options& options)
    : test_cluster(options.nodes, options.zones, options.replicas, options.seed),
      options_(options) {
  const auto sample = make ? make() : nullptr;
  if (!sample || sample == make()) fail("`make` must return a new processor each time");
  create_group({{}, [make = std::move(make)](const group_context&) { return make(); }},
               sample->group());
  start_all();
}

simulation::simulation(const processor_factory& make, const std::string& group,
                       const simulation_options& options)
    : simulation(kind_of(make, group), group, options) {}

simulation::simulation(const kind_definition& kind, const std::string& group,
                       const simulation_options& options)
    : test_cluster(options.nodes, options.zones, options.replicas, options.seed),
      options_(options) {
  if (codec::kind_named_by(group).empty()) fail("'" + group + "' is not KIND:KEY");
  if (codec::kind_named_by(group) != kind.name) fail("'" + group + "' is not of kind " + kind.name);
  create_group(kind, group);
  if (kind.make || !kind.describe) {
    const auto make = [&] { return kind.make({{group, raft::group_id{1}}, shard_group(0)}); };
    const auto sample = kind.make ? make() : nullptr;
    if (!sample || sample == make()) fail("`make` must return a new processor each time");
  }
  start_all();
}

simulation::~simulation() = default;

void simulation::create_cluster(const std::string& name,
                                const durable::simulated_program& program) {
  std::vector<int> zones;
  for (int node = 1; node <= nodes(); ++node) zones.push_back(zone_of(node));
  const auto layout =
      durable::lay_out_shards(program.app ? program.app->shard_count : 1, zones, options_.replicas);
  if (!layout) fail(layout.error().message);
  cluster_ = std::make_shared<durable::simulated_cluster>(name, program, *layout, options_);
}

void simulation::create_group(const kind_definition& defined, const std::string& group) {
  if (options_.replicas != 0 && codec::kind_named_by(group).empty()) {
    fail("a group without a kind is on every node; leave `replicas` at 0");
  }
  create_cluster(group, {.kind = defined});
}

void simulation::start_all() {
  heal();
  for (int shard = 0; shard < shards(); ++shard) static_cast<void>(leader(shard));
}

troupe::group simulation::shard_group(int shard) {
  return cluster_->group(shard);
}

int simulation::shards() const {
  return static_cast<int>(cluster_->shard_count());
}

std::vector<int> simulation::replicas_of(int shard) const {
  check_shard(shard);
  std::vector<int> found;
  for (const auto& [node, member] : cluster_->members(shard)) found.push_back(node);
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
  if (!client_ || next.name() != cluster_->name()) {
    fail("the app " + next.name() + " cannot replace " + cluster_->name());
  }
  const auto definition = next.definition();
  if (!definition) fail(definition.error().message);
  if ((*definition)->shard_count != cluster_->shard_count()) {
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

int simulation::ready_leader(int shard) {
  const auto is_ready = [&] {
    const int node = current_leader(shard);
    return node != 0 && cluster_->members(shard).at(node).is_ready_leader();
  };
  if (!run_until(is_ready, grace)) fail("a backup or restore needs a leader that can commit");
  return current_leader(shard);
}

simulation::backup_ptr simulation::try_backup() {
  const bool has_channels = shards() > 1;
  auto saved = std::make_shared<durable::simulated_backup>();
  std::vector<durable::channels_reply> channels;
  for (int shard = 0; has_channels && shard < shards(); ++shard) {
    command_shard(shard, durable::hold_command{});
  }
  for (int shard = 0; shard < shards(); ++shard) {
    // As on a real node, a read comes first, so the shards are saved at different times.
    if (has_channels) static_cast<void>(status_of(shard));
    auto& source = cluster_->members(shard).at(ready_leader(shard));
    saved->shards.push_back(source.save());
    if (!has_channels) return saved;
    source.query(
        raft::bytes(durable::encode(durable::channels_query{})),
        {.consistency = consistency::local}, [&](const result& read) {
          channels.push_back(
              durable::decode_reply<durable::channels_reply>(read.value().data.view()).value());
        });
  }
  for (int shard = 0; shard < shards(); ++shard) command_shard(shard, durable::release_command{});
  const auto broken = durable::broken_channels(channels);
  for (const auto& [from, to] : broken) {
    command_shard(static_cast<int>(from), durable::resync_command{to});
  }
  return broken.empty() ? saved : nullptr;
}

simulation::backup_ptr simulation::backup() {
  for (int attempt = 1; attempt <= 10; ++attempt) {
    if (auto saved = try_backup()) return saved;
    run_for(std::chrono::milliseconds{50} * attempt);
  }
  fail("in ten backups, the shards disagreed on which messages were received");
}

void simulation::check_backup(const backup_ptr& from) const {
  if (!from) fail("the backup is null");
  if (std::ssize(from->shards) != shards()) fail("the backup has another number of shards");
}

void simulation::restore(const backup_ptr& from) {
  check_backup(from);
  for (int node = 1; node <= nodes(); ++node) kill(node);
  cluster_->restore(*from);
  start_all();
}

void simulation::restore_in_place(const backup_ptr& from, std::optional<int> shards_done) {
  check_backup(from);
  const auto only_shard_needs_mark = [this] {
    const auto replied = await(shard_group(0).query(durable::encode(durable::status_query{})));
    if (!replied) return false;  // the restore may be meant to repair it
    const auto status = durable::decode_reply<durable::shard_status>(replied->data.view());
    return status && durable::needs_restore_mark(*status);
  };
  const int marked = shards() > 1 || (client_ && only_shard_needs_mark()) ? shards() : 0;
  std::uint64_t number = 1;
  for (int shard = 0; shard < marked; ++shard) {
    number = std::max(number, status_of(shard).restore.number + 1);
  }
  for (int shard = 0; shard < marked; ++shard) {
    command_shard(shard, durable::restore_command{{number, true}});
  }
  for (int shard = 0; shard < std::min(shards(), shards_done.value_or(shards())); ++shard) {
    cluster_->restore_in_place(shard, ready_leader(shard), *from->shards[shard]);
  }
  for (int shard = 0; !shards_done && shard < marked; ++shard) {
    command_shard(shard, durable::restore_command{{number, false}});
  }
}

void simulation::start_app() {
  if (!client_) fail("the group " + group().name() + " is not an app");
  for (int shard = 0; shard < shards(); ++shard) command_shard(shard, durable::start_command{});
}

void simulation::rescue(int shard, int survivor) {
  check_shard(shard);
  check_node(survivor);
  if (!cluster_->members(shard).contains(survivor) || !is_running(survivor)) {
    fail("node " + std::to_string(survivor) + " is down or does not hold shard " +
         std::to_string(shard));
  }
  cluster_->rescue(shard, survivor);
}

std::shared_ptr<durable::app_client> simulation::app_client() {
  if (!client_) fail("the group " + group().name() + " is not an app; use propose() and query()");
  return client_;
}

int simulation::current_leader(int shard) {
  int found = 0;
  raft::term highest;
  for (const auto& [node, member] : cluster_->members(shard)) {
    if (cluster_->node(node).is_paused) continue;
    if (const auto term = member.led_term(); term > highest) {
      found = node;
      highest = term;
    }
  }
  return found;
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
