#include "apps/simulator/nodes/node_world.hpp"

#include <spdlog/spdlog.h>

#include <array>
#include <caf/scheduler/test_coordinator.hpp>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <vector>

#include "actors/direct.hpp"
#include "apps/simulator/nodes/log_disk.hpp"
#include "apps/simulator/nodes/machine.hpp"
#include "apps/simulator/nodes/network.hpp"
#include "node/node_internals.hpp"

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
class node_world::host final : public node_simulator {
 public:
  host(node_world& around, node_id id)
      : world_(around), id_(id), path_(around.directory_ + "/" + to_string(id)) {
    machine_.random.seed(around.random_());
  }
  ~host() override {
    stop();
    lose_states();
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }

  void start(const node_setup& setup, node_options options) {
    // Monotonic clocks share no origin and drift by up to 1%.
    booted_ = world_.now_;
    origin_ = 1h + world_.up_to(1000h);
    permille_ = static_cast<std::int64_t>(990 + world_.below(21));
    wall_error_ = world_.up_to(world_.clock_spread);
    machine_.steady = {};
    options.data_directory = path_;
    options.insecure_listen = true;  // a simulated node opens no port
    options.on_fatal = [this](const std::string& why) { fail("stops: " + why); };
    enter([&] {
      auto opened = node::internals::open(std::move(options), this);
      if (!opened) return fail("does not start: " + opened.error().message);
      node_ = std::move(*opened);
      added_ = setup(*node_);
    });
    if (!node_) throw violation(world_.failure_);
  }

  void stop() {
    if (!node_) return;
    enter([this] {
      added_.reset();
      node_->stop();
      std::exchange(scheduler_, nullptr)->clock().cancel_all();
      node_.reset();
    });
  }
  [[nodiscard]] std::string states() const { return path_ + "/state"; }
  void lose_states() const { erase_states(states()); }

  disk_image image() {
    const auto folder = path_ + "/log";
    std::vector<std::string> names;
    log_files_.GetChildren(folder, &names).PermitUncheckedError();
    disk_image files;
    for (const auto& name : names) {
      if (name == "LOCK") continue;  // it cannot be opened
      const auto path = (folder + '/').append(name);
      if (!rocksdb::ReadFileToString(&log_files_, path, &files[path]).ok()) fail("has no " + path);
    }
    return files;
  }
  void roll_back(const disk_image& files) {
    for (const auto& [path, bytes] : image()) log_files_.DeleteFile(path).PermitUncheckedError();
    for (const auto& [path, bytes] : files) {
      if (!rocksdb::WriteStringToFile(&log_files_, bytes, path).ok()) fail("cannot write " + path);
    }
    lose_states();
  }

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
    machine_.wall = std::chrono::system_clock::time_point(world_.wall() + wall_error_);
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

  /// Never the present: on a real machine, time passes between two timers.
  void set_due() {
    due_ = duration::max();
    if (scheduler_ == nullptr || scheduler_->clock().schedule().empty()) return;
    const auto first = scheduler_->clock().schedule().begin()->first;
    const auto wait = std::clamp<duration>(first - machine_.steady, 0s, 1h);
    due_ = world_.now_ + (wait * 1000 / permille_) + 10us;
  }

  node_world& world_;
  node_id id_;
  std::string path_;
  machine machine_;
  duration booted_{};
  duration origin_{};
  duration wall_error_{};
  std::int64_t permille_ = 1000;
  duration due_ = duration::max();
  log_disk log_files_;
  persistence::status probe_;
  caf::scheduler::test_coordinator* scheduler_ = nullptr;
  std::unique_ptr<node> node_;
  std::shared_ptr<void> added_;
};

node_world::node_world(std::uint64_t seed, std::chrono::milliseconds election_timeout,
                       bool is_verbose)
    : random_(seed),
      is_verbose_(is_verbose),
      election_timeout_(election_timeout),
      directory_(make_scratch_directory()),
      network_(std::make_unique<network>(*this)) {
  spdlog::set_level(is_verbose ? spdlog::level::info : spdlog::level::off);
  actors::has_direct_turns = seed % 2 == 1;
}

void node_world::stop_all() {
  spdlog::set_level(spdlog::level::off);
  paused_.clear();
  for (const auto id : running()) network_->stop(id, true);
  hosts_.clear();
}

node_world::~node_world() {
  stop_all();
  std::error_code ignored;
  std::filesystem::remove(directory_, ignored);
}

// ---- time and randomness ------------------------------------------------------------------------

void node_world::after(duration delay, std::function<void()> event) {
  events_.emplace(now_ + delay, std::move(event));
}

void node_world::after_on(node_id id, duration delay, std::function<void()> event) {
  after(delay, [this, id, due = std::move(event)] {
    if (!is_paused(id)) return due();
    paused_.at(id).push_back(due);
  });
}

void node_world::pass(duration time, const bool& is_interrupted) {
  const auto end = now_ + time;
  while (failure_.empty()) {
    if (is_interrupted) return;
    auto next = events_.empty() ? duration::max() : events_.begin()->first;
    host* first = nullptr;
    for (const auto& [id, each] : hosts_) {
      if (each->due() >= next || is_paused(id)) continue;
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

bool node_world::pass_until(const std::function<bool()>& holds, duration limit) {
  for (const auto end = now_ + limit; !holds(); pass(election_timeout_ / 10)) {
    if (now_ >= end) return false;
  }
  return true;
}

node_id node_world::one_of(const node_set& nodes) {
  return *std::next(nodes.begin(), static_cast<std::ptrdiff_t>(below(nodes.size())));
}

// ---- nodes --------------------------------------------------------------------------------------

void node_world::start(node_id id, const node_setup& setup, node_set listed, bool joins) {
  note("node " + to_string(id) + " starts");
  node_options options;
  options.id = id;
  listed.insert(id);
  for (const auto each : listed) options.members[each] = address_of(each);
  options.join = joins;
  options.lease_reads = has_lease_reads;
  options.election_timeout = election_timeout_;
  options.heartbeat = election_timeout_ / 4;
  options.quiesce_after = election_timeout_ / 2;
  // There are no snapshots.
  options.log_entries_max = options.log_bytes_max = options.node_log_bytes_max = std::uint64_t{1}
                                                                                 << 40U;
  options.threads = options.query_threads = 1;
  auto& machine = hosts_[id];
  if (!machine) machine = std::make_unique<host>(*this, id);
  machine->start(setup, std::move(options));
}

void node_world::crash(node_id id) {
  const bool loses_power = below(2) == 0;
  note("node " + to_string(id) + (loses_power ? " loses power" : " is killed"));
  network_->stop(id, loses_power);
  hosts_.at(id)->stop();
  if (loses_power) hosts_.at(id)->lose_states();
}

void node_world::pause(node_id id) {
  note("node " + to_string(id) + " is paused");
  paused_.try_emplace(id);
  network_->links_changed();
}

void node_world::resume(node_id id) {
  note("node " + to_string(id) + " resumes");
  const auto waiting = std::move(paused_.at(id));
  paused_.erase(id);
  enter(id, [] {});  // its overdue timers are now due in the future
  for (const auto& event : waiting) event();
}

void node_world::erase_disk(node_id id) {
  note("node " + to_string(id) + " loses its disk");
  hosts_.erase(id);
}

void node_world::set_disk(node_id id, disk_state state) {
  constexpr std::array texts{" works", " is full", " is over its quota", " hangs"};
  note("the disk of node " + to_string(id) + texts.at(static_cast<std::size_t>(state)));
  hosts_.at(id)->set_disk(state);
}

node_world::disk_image node_world::image_of(node_id id) const {
  return hosts_.at(id)->image();
}

void node_world::roll_back(node_id id, const disk_image& image) {
  note("node " + to_string(id) + " returns to a snapshot");
  hosts_.at(id)->roll_back(image);
}

node_set node_world::running() const {
  node_set ids;
  for (const auto& [id, each] : hosts_) {
    if (each->running() != nullptr && !is_paused(id)) ids.insert(id);
  }
  return ids;
}

void node_world::enter(node_id id, const std::function<void()>& work) {
  hosts_.at(id)->enter(work);
}

node* node_world::find(node_id id) const {
  const auto found = hosts_.find(id);
  return found == hosts_.end() ? nullptr : found->second->running();
}

const persistence::memory_keys* node_world::rows_of(node_id id, raft::group_id group) const {
  return stored_rows(hosts_.at(id)->states(), group);
}

void node_world::cut(node_id a, node_id b) {
  note("the link between nodes " + to_string(a) + " and " + to_string(b) + " breaks");
  cuts_.insert({{a, b}, {b, a}});
  network_->links_changed();
}

void node_world::repair(node_id id) {
  note(id.is_none() ? "all links work" : "the links of node " + to_string(id) + " work");
  std::erase_if(cuts_,
                [id](const auto& c) { return id.is_none() || c.first == id || c.second == id; });
}

bool node_world::is_cut(node_id id) const {
  return std::ranges::any_of(cuts_, [id](const auto& c) { return id.is_none() || c.first == id; });
}

// ---- results ------------------------------------------------------------------------------------

void node_world::note(const std::string& text) const {
  if (is_verbose_) std::printf("%s  == %s\n", time_text(now_).c_str(), text.c_str());
}

void node_world::fail(const std::string& why) {
  if (failure_.empty()) failure_ = why;
}

std::uint64_t node_world::digest() const {
  return network_->digest();
}

}  // namespace troupe::simulated
