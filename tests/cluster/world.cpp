#include "tests/cluster/world.hpp"

#include <spdlog/spdlog.h>

#include <array>
#include <caf/scheduler/test_coordinator.hpp>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "cluster/planning/node_reports.hpp"
#include "codec/group_name.hpp"
#include "durable/host/hosted_app.hpp"
#include "groups/processing/processor_host.hpp"
#include "groups/tables/app_table.hpp"
#include "node/node_internals.hpp"
#include "persistence/replica_record.hpp"
#include "tests/cluster/log_disk.hpp"
#include "tests/cluster/machine.hpp"
#include "tests/cluster/network.hpp"
#include "tests/cluster/relay_app.hpp"

namespace troupe::simulated {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t messages_at_once_max = 1'000'000;

std::string make_scratch_directory() {
  const std::filesystem::path memory("/dev/shm");
  const auto parent = is_directory(memory) ? memory : std::filesystem::temp_directory_path();
  auto path = (parent / "troupe-XXXXXX").string();
  if (::mkdtemp(path.data()) == nullptr) throw std::runtime_error("cannot create " + path);
  return path;
}

std::string time_text(duration time) {
  return std::to_string(time / 1ms) + " ms";
}

}  // namespace

/// One machine with its disk, and the node that may be running on it.
class world::host final : public node_simulator {
 public:
  host(world& around, node_id id)
      : world_(around), id_(id), path_(around.directory_ + "/" + to_string(id)) {
    machine_.random.seed(around.random_());
  }
  ~host() override {
    stop();
    lose_states();
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }

  void start(const program& runs, node_options options) {
    // Monotonic clocks share no origin and drift by up to 1%.
    booted_ = world_.now_;
    origin_ = 1h + world_.up_to(1000h);
    permille_ = static_cast<std::int64_t>(990 + world_.below(21));
    wall_origin_ = std::chrono::years{56} + world_.up_to(world_.clock_spread);
    machine_.steady = {};
    options.data_directory = path_;
    options.on_fatal = [this](const std::string& why) { fail("stops: " + why); };
    enter([&] {
      auto opened = node::internals::open(std::move(options), this);
      if (!opened) return fail("does not start: " + opened.error().message);
      node_ = std::move(*opened);
      surveyor_ = groups::health_surveyor::open(*node_);
      add(runs);
    });
    if (!node_) throw violation(world_.failure_);
  }

  void stop() {
    if (!node_) return;
    enter([this] {
      std::exchange(surveyor_, nullptr)->stop();
      node_->stop();
      std::exchange(scheduler_, nullptr)->clock().cancel_all();
      node_.reset();
    });
  }
  void lose_states() { erase_states(path_ + "/state"); }

  void set_disk(disk_state state) {
    machine_.is_disk_full = state == disk_state::full;
    log_files_.fault = rocksdb::Status::OK();
    probe_ = {};
    if (state == disk_state::over_quota) {
      log_files_.fault = rocksdb::Status::NoSpace();
      probe_ = {persistence::status_code::no_space, "over quota"};
    } else if (state == disk_state::hangs) {
      // The log writer retries this one without end, and tells nobody.
      log_files_.fault = rocksdb::Status::MemoryLimit();
      probe_ = {persistence::status_code::io_error, "timed out"};
    }
  }

  void enter(const std::function<void()>& work) {
    const auto uptime = (world_.now_ - booted_) * permille_ / 1000;
    machine_.steady = actors::clock::time_point(origin_ + uptime);
    machine_.wall = std::chrono::system_clock::time_point(wall_origin_ + world_.now_);
    if (scheduler_ != nullptr) scheduler_->clock().current_time = machine_.steady;
    if (world_.is_verbose_) {
      spdlog::set_pattern(time_text(world_.now_) + "  node " + to_string(id_) + ": %v");
    }
    running_machine = &machine_;
    work();
    run_actors();
    running_machine = nullptr;
    set_due();
  }

  void ring() {
    enter([this] { scheduler_->clock().trigger_expired_timeouts(); });
  }
  /// When its next timer expires, in the world's time.
  [[nodiscard]] duration due() const { return due_; }
  [[nodiscard]] node* running() const { return node_.get(); }
  [[nodiscard]] groups::health_surveyor& surveyor() const { return *surveyor_; }

  void configure(caf::actor_system_config& config) override {
    config.set("scheduler.policy", caf::atom("testing"));
  }
  void attach(caf::actor_system& system) override {
    scheduler_ = &dynamic_cast<caf::scheduler::test_coordinator&>(system.scheduler());
    scheduler_->clock().current_time = machine_.steady;
  }
  void run_actors() override {
    if (scheduler_ != nullptr && scheduler_->run(messages_at_once_max) == messages_at_once_max) {
      fail("has actors that never rest");
    }
  }
  void listen(codec::hello_reply identity, std::shared_ptr<actors::peer_service> service) override {
    world_.network_->listen(identity, std::move(service));
  }
  void review_members() override { world_.network_->review_members(id_); }
  std::unique_ptr<actors::link_socket> dial(actors::dialer_options options,
                                            actors::dialer_events events) override {
    return world_.network_->dial(std::move(options), std::move(events));
  }
  rocksdb::Env& log_files() override { return log_files_; }
  persistence::status probe_disk() override { return probe_; }

 private:
  void fail(const std::string& what) { world_.fail("node " + to_string(id_) + " " + what); }

  void add(const program& runs) {
    const auto check = [this](const error& why) {
      if (why.code != error_code::ok) fail("rejects its program: " + why.message);
    };
    const auto& make = world_.make_processor_;
    for (const auto& name : runs.processors) {
      check(node_->add(make(name, codec::group_id_of(name))));
    }
    auto& inside = node_->inside();
    for (const auto& [name, app] : runs.apps) {
      if (app.has_actors) {
        check(relay_app{name, app.shards}.add_to(*node_, app.version));
        continue;
      }
      check(inside.add_app(counting_app(inside, name, app.shards, app.version)));
    }
    if (world_.has_real_workers) {
      durable::host_worker_apps(*node_);
    } else {
      inside.host_worker_apps([this, &inside](const placement::app_record& app) {
        return counting_app(inside, app.name, app.shard_count, app.active_version);
      });
    }
    node_->finish_adding();
    surveyor_->start([apps = inside.apps](const actors::gather<health::node_report>& report) {
      report.update([&](health::node_report& own) {
        for (const auto& app : apps->all()) own.apps[app->name] = {};
      });
    });
  }

  [[nodiscard]] groups::app_spec counting_app(node::internals& inside, const std::string& name,
                                              std::uint32_t shards, std::uint32_t version) const {
    auto make_replica = [&make = world_.make_processor_, &inside, name, shards](std::uint32_t shard,
                                                                                raft::group_id id) {
      const auto group = codec::shard_group_name(name, shard, shards);
      return groups::group_spec{group, id, groups::host_maker(make(group, id), inside.queries)};
    };
    return {name, shards, {1, version}, make_replica, nullptr};
  }

  /// Never the present: on a real machine, time passes between two timers.
  void set_due() {
    due_ = duration::max();
    if (scheduler_ == nullptr || scheduler_->clock().schedule().empty()) return;
    const auto first = scheduler_->clock().schedule().begin()->first;
    const auto wait = std::clamp<duration>(first - machine_.steady, 0s, 1h);
    due_ = world_.now_ + (wait * 1000 / permille_) + 10us;
  }

  world& world_;
  node_id id_;
  std::string path_;
  machine machine_;
  duration booted_{};
  duration origin_{};
  duration wall_origin_{};
  std::int64_t permille_ = 1000;
  duration due_ = duration::max();
  log_disk log_files_;
  persistence::status probe_;
  caf::scheduler::test_coordinator* scheduler_ = nullptr;
  std::unique_ptr<node> node_;
  std::shared_ptr<groups::health_surveyor> surveyor_;
};

world::world(std::uint64_t seed, bool is_verbose, processor_maker make_processor)
    : random_(seed),
      is_verbose_(is_verbose),
      make_processor_(std::move(make_processor)),
      directory_(make_scratch_directory()),
      network_(std::make_unique<network>(*this)) {
  spdlog::set_level(is_verbose ? spdlog::level::info : spdlog::level::off);
}

world::~world() {
  spdlog::set_level(spdlog::level::off);
  for (const auto id : running()) network_->stop(id, true);
  hosts_.clear();
  std::error_code ignored;
  std::filesystem::remove(directory_, ignored);
}

// ---- time and randomness ------------------------------------------------------------------------

void world::after(duration delay, std::function<void()> event) {
  events_.emplace(now_ + delay, std::move(event));
}

void world::pass(duration time) {
  const auto end = now_ + time;
  while (failure_.empty()) {
    auto next = events_.empty() ? duration::max() : events_.begin()->first;
    host* first = nullptr;
    for (const auto& [id, each] : hosts_) {
      if (each->due() >= next) continue;
      next = each->due();
      first = each.get();
    }
    now_ = std::min(next, end);
    if (next > end) return;
    if (first != nullptr) {
      first->ring();
    } else {
      events_.extract(events_.begin()).mapped()();
    }
  }
  throw violation(failure_);
}

bool world::pass_until(const std::function<bool()>& holds, duration limit) {
  for (const auto end = now_ + limit; !holds(); pass(timeout / 10)) {
    if (now_ >= end) return false;
  }
  return true;
}

node_id world::one_of(const node_set& nodes) {
  return *std::next(nodes.begin(), static_cast<std::ptrdiff_t>(below(nodes.size())));
}

// ---- nodes --------------------------------------------------------------------------------------

void world::start(node_id id, const program& runs, node_set listed, bool joins) {
  note("node " + to_string(id) + " starts");
  node_options options;
  options.id = id;
  listed.insert(id);
  for (const auto each : listed) options.members[each] = address_of(each);
  options.join = joins;
  options.election_timeout = timeout;
  options.heartbeat = timeout / 4;
  options.quiesce_after = timeout / 2;
  options.threads = options.query_threads = 1;
  auto& machine = hosts_[id];
  if (!machine) machine = std::make_unique<host>(*this, id);
  machine->start(runs, std::move(options));
}

void world::crash(node_id id) {
  const bool loses_power = below(2) == 0;
  note("node " + to_string(id) + (loses_power ? " loses power" : " is killed"));
  network_->stop(id, loses_power);
  hosts_.at(id)->stop();
  if (loses_power) hosts_.at(id)->lose_states();
}

void world::erase_disk(node_id id) {
  note("node " + to_string(id) + " loses its disk");
  hosts_.erase(id);
}

void world::set_disk(node_id id, disk_state state) {
  constexpr std::array texts{" works", " is full", " is over its quota", " hangs"};
  note("the disk of node " + to_string(id) + texts.at(static_cast<std::size_t>(state)));
  hosts_.at(id)->set_disk(state);
}

node_set world::running() const {
  node_set ids;
  for (const auto& [id, each] : hosts_) {
    if (each->running() != nullptr) ids.insert(id);
  }
  return ids;
}

void world::enter(node_id id, const std::function<void()>& work) {
  hosts_.at(id)->enter(work);
}

void world::on(node_id id, const std::function<void(const node_access&)>& work) {
  auto& self = *hosts_.at(id)->running();
  auto& inside = self.inside();
  const auto collect = [&inside](std::function<void(placement::cluster_reports)> done) {
    groups::collect_reports(inside, *inside.others, std::move(done));
  };
  enter(id, [&] { work({self, *inside.cluster, hosts_.at(id)->surveyor(), collect}); });
}

registrations world::worker_apps_on(node_id id) const {
  const auto& inside = hosts_.at(id)->running()->inside();
  registrations found;
  for (const auto& app : inside.apps->all()) {
    if (app->registration != 0) found.insert(app->registration);
  }
  for (const auto& [group, record] : inside.log->replicas()) {
    if (record->registration != 0 && record->is_live()) found.insert(record->registration);
  }
  return found;
}

void world::cut(node_id a, node_id b) {
  note("the link between nodes " + to_string(a) + " and " + to_string(b) + " breaks");
  cuts_.insert({{a, b}, {b, a}});
  network_->links_changed();
}

void world::repair(node_id id) {
  note(id.is_none() ? "all links work" : "the links of node " + to_string(id) + " work");
  std::erase_if(cuts_,
                [id](const auto& c) { return id.is_none() || c.first == id || c.second == id; });
}

bool world::is_cut(node_id id) const {
  return std::ranges::any_of(cuts_, [id](const auto& c) { return id.is_none() || c.first == id; });
}

// ---- results ------------------------------------------------------------------------------------

void world::note(const std::string& text) const {
  if (is_verbose_) std::printf("%s  == %s\n", time_text(now_).c_str(), text.c_str());
}

void world::fail(const std::string& why) {
  if (failure_.empty()) failure_ = why;
}

std::uint64_t world::digest() const {
  return network_->digest();
}

}  // namespace troupe::simulated
