#include "node/stored_groups.hpp"

#include <algorithm>
#include <utility>

#include "actors/callback.hpp"
#include "actors/contained.hpp"
#include "actors/logging.hpp"
#include "codec/group_name.hpp"
#include "codec/unnamed_group.hpp"
#include "persistence/replica_record.hpp"
#include "persistence/wording.hpp"

namespace troupe::groups {
namespace {

/// The last command after `applied`; none if there is none. An entry that was compacted or cannot
/// be read may be one, and so may those before a leap, which has too many indexes to pass.
raft::log_index last_command_in(const persistence::log_store& log, raft::group_id group,
                                raft::log_index applied, raft::log_index last) {
  for (auto index = last; index > applied; index = previous(index)) {
    const auto read = log.read(group, index, index, 1);
    if (!read) return index;
    const auto type = read->front()->type;
    if (is_command(type) || type == raft::entry_type::leap) return index;
  }
  return {};
}

group_problem unregistered_problem(const std::string& name, raft::group_id group) {
  std::string message = "this node stores the group, but no processor is registered for it";
  if (name == codec::unnamed_group(group)) message += " (an older release did not record its name)";
  message += ". Register the processor again, or delete the data with ";
  message += persistence::worded("troupectl group remove " + name, "node::remove_group()");
  return {problem_kind::unregistered, message};
}

group_problem unregistered_shard_problem(const persistence::replica_record& shard) {
  const std::string what =
      shard.is_of_kind()
          ? "this node stores the group, but its kind is not added. Add the kind again"
          : "this node stores the shard, but its app is not registered. Register the app again";
  const auto advice = ", or delete the data with troupectl app remove " + shard.app;
  return {problem_kind::unregistered, what + persistence::worded(advice, "")};
}

error stopping_error() {
  return {error_code::shutting_down, "it is stopping", {}};
}

}  // namespace

/// While it lives, claim() of this group waits. Opening or erasing the state of a group that has
/// started would fence or destroy its replica.
class stored_groups::busy_with {
 public:
  busy_with(stored_groups& stored, raft::group_id group) : stored_(stored) {
    const std::lock_guard lock(stored_.guard_);
    is_claimed = stored_.registered_.contains(group);
    if (!is_claimed) stored_.busy_ = group;
  }
  ~busy_with() {
    const std::lock_guard lock(stored_.guard_);
    stored_.busy_ = {};
    stored_.no_longer_busy_.notify_all();
  }
  busy_with(const busy_with&) = delete;
  busy_with& operator=(const busy_with&) = delete;

  bool is_claimed = false;

 private:
  stored_groups& stored_;
};

stored_groups::stored_groups(caf::actor_system& system, persistence::log_store& log,
                             persistence::state_store& states, const std::string& data_directory,
                             std::chrono::steady_clock::duration grace)
    : log_(log),
      states_(states),
      grace_(grace),
      names_(data_directory + "/group-names"),
      registered_{codec::directory_group} {
  loop_.start(system, [this](time_point now) { return step(now); });
}

stored_groups::~stored_groups() {
  stop();
}

void stored_groups::stop() {
  loop_.stop_and_wait();
  if (const auto left = inbox_.take().to_erase) actors::call_back(left->done, stopping_error());
}

void stored_groups::claim(const std::string& name) {
  if (!codec::is_valid_group_name(name)) return;  // the registry rejects it
  const auto group = codec::group_id_of(name);
  std::unique_lock lock(guard_);
  no_longer_busy_.wait(lock, [&] { return busy_ != group; });
  registered_.insert(group);
  if (unregistered_.erase(group) > 0) actors::log_info("group {} is registered again", name);
  std::erase_if(unregistered_, [&](const auto& each) { return each.second.stored.app == name; });
  if (is_adding_) inbox_.post([](mail& m) { m.has_claim = true; });
  lock.unlock();

  const std::lock_guard writing(names_guard_);
  if (const auto recorded = names_.record(name); !recorded.ok()) {
    actors::log_warning("group {}: its name was not recorded: {}", name, recorded.message());
  }
}

std::string stored_groups::name_of(raft::group_id group) const {
  const std::lock_guard lock(names_guard_);
  return names_.name_of(group);
}

unregistered_group stored_groups::describe(raft::group_id group) {
  unregistered_group found;
  found.id = group;
  auto& shown = found.stored;
  shown.id = group;
  shown.available = false;
  if (const auto shard = log_.replica(group)) {
    shown.name = shard->name();
    shown.app = shard->app;
    shown.is_of_kind = shard->is_of_kind();
    shown.problems.push_back(unregistered_shard_problem(*shard));
  } else {
    shown.name = name_of(group);
    shown.problems.push_back(unregistered_problem(shown.name, group));
  }
  const auto log = log_.load(group, {});
  if (!log) return found;
  auto& core = shown.core;
  // Opening the state is what lets a backup export it.
  if (const auto state = states_.open_group(group, log->snapshot.peers)) {
    core.applied = core.commit = (*state)->applied();
  } else {
    actors::log_error("group {}: {}", shown.name, state.error().message());
  }
  core.soft.term = log->hard.term;
  core.first = next(log->snapshot.index);
  core.last = core.stable = log->last;
  core.peers =
      log->configurations.empty() ? log->snapshot.peers : log->configurations.back().second;
  found.last_command = last_command_in(log_, group, core.applied, core.last);
  return found;
}

void stored_groups::finish_adding() {
  if (!is_adding()) return;  // without waiting for an erasure
  const std::lock_guard turn(disk_);
  if (!is_adding()) return;
  std::set<std::string> logged;  // one line for each kind
  for (const auto group : log_.groups_with_history()) {
    const auto shard = log_.replica(group);
    if (shard && shard->registration != 0) continue;  // no program registers a worker app
    const busy_with reading(*this, shard ? codec::group_id_of(shard->app) : group);
    if (reading.is_claimed) continue;
    auto found = describe(group);
    if (const auto& shown = found.stored; !shown.is_of_kind || logged.insert(shown.app).second) {
      actors::log_warning("group {}: {}", shown.name, shown.problems.front().message);
    }
    const std::lock_guard lock(guard_);
    unregistered_.emplace(group, std::move(found));
  }
  after_adding();
  const std::lock_guard lock(guard_);
  is_adding_ = false;
}

bool stored_groups::is_adding() const {
  const std::lock_guard lock(guard_);
  return is_adding_;
}

std::vector<unregistered_group> stored_groups::unregistered() const {
  std::vector<unregistered_group> all;
  {
    const std::lock_guard lock(guard_);
    if (is_adding_) return all;
    for (const auto& [id, group] : unregistered_) all.push_back(group);
  }
  // The replica keeper may have deleted a shard since it was listed.
  std::erase_if(all, [this](const auto& group) {
    const auto shard = log_.replica(group.id);
    return shard ? !shard->is_live() : group.stored.is_of_kind;
  });
  std::sort(all.begin(), all.end(),
            [](const auto& a, const auto& b) { return a.stored.name < b.stored.name; });
  return all;
}

raft::expected<bool, error> stored_groups::check(raft::group_id group) const {
  const std::lock_guard lock(guard_);
  if (loop_.is_stopped()) return raft::unexpected(stopping_error());
  if (registered_.contains(group)) {
    return raft::unexpected(error{error_code::refused, "it still registers the group", {}});
  }
  if (log_.replica(group)) {
    return raft::unexpected(error{error_code::refused, "the group is a shard of an app", {}});
  }
  if (is_adding_) {
    return raft::unexpected(
        error{error_code::change_pending, "it is starting and may still register the group", {}});
  }
  return unregistered_.contains(group);
}

void stored_groups::erase(raft::group_id group, raft::configuration voters,
                          std::function<void(error)> done) {
  const bool is_accepted = inbox_.post([&](mail& m) {
    if (m.to_erase) return false;
    m.to_erase = {group, std::move(voters), done};
    return true;
  });
  if (is_accepted) return;
  done(loop_.is_stopped() ? stopping_error()
                          : error{error_code::overloaded, "it is busy erasing a group", {}});
}

error stored_groups::erase_now(const erasure& job) {
  const std::lock_guard turn(disk_);
  const busy_with erasing(*this, job.group);
  const auto is_stored = check(job.group);
  if (!is_stored) return is_stored.error();
  const auto name = name_of(job.group);
  auto done = states_.erase(job.group);
  if (done.ok()) done = log_.erase(job.group, job.voters);
  if (!done.ok()) {
    actors::log_error("group {}: erasing failed: {}", name, done.message());
    if (*is_stored) {
      auto left = describe(job.group);
      const std::lock_guard lock(guard_);
      unregistered_[job.group] = std::move(left);
    }
    return {error_code::storage_failed, done.message(), {}};
  }
  if (after_erasing) {
    if (auto why = after_erasing(job.group); why.code != error_code::ok) return why;
  }
  if (*is_stored) actors::log_warning("group {} is removed: its log and state are erased", name);
  const std::lock_guard lock(guard_);
  unregistered_.erase(job.group);
  return {};
}

stored_groups::time_point stored_groups::step(time_point now) {
  const auto taken = inbox_.take();
  if (taken.has_claim || !grace_ends_) grace_ends_ = now + grace_;
  if (const auto& job = taken.to_erase) {
    error outcome{error_code::storage_failed, "erasing failed; see its log", {}};
    actors::contained("erasing a group", [&] { outcome = erase_now(*job); });
    actors::call_back(job->done, std::move(outcome));
  }
  if (is_adding() && now >= *grace_ends_) finish_adding();
  return is_adding() ? *grace_ends_ : actors::loop_actor::idle;
}

}  // namespace troupe::groups
