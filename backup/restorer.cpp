#include "backup/restorer.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <thread>
#include <utility>

#include "actors/logging.hpp"
#include "backup/awaited.hpp"
#include "backup/cluster_survey.hpp"
#include "backup/placed_restore.hpp"
#include "backup/resharded_backup.hpp"
#include "backup/restore_marks.hpp"
#include "backup/restored_apps.hpp"
#include "backup/restored_kinds.hpp"
#include "codec/feature.hpp"
#include "node/node_internals.hpp"
#include "persistence/database/cluster_records.hpp"
#include "persistence/database/snapshot_tables.hpp"
#include "persistence/database/state_keys.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/group_agreement.hpp"
#include "persistence/sealed_record.hpp"
#include "persistence/wording.hpp"

namespace troupe::groups {

namespace {

using persistence::status;
using std::chrono::milliseconds;

constexpr milliseconds poll_interval{100};
/// A change that restores voters is in the log, so it is repeated only if it may have been lost.
constexpr milliseconds between_changes{1'000};
/// Of poll_interval each: for what a cluster that has just started still has to do.
constexpr int connection_polls_max = 20;
constexpr int level_polls_max = 100;

// On disk: do not change.
constexpr std::string_view plan_key = "restore plan 1";
constexpr std::string_view last_key = "restored 1";

std::string file_in(const std::string& path) {
  return path + "/backup";
}

std::optional<std::string> last_restored(const std::string& path) {
  const auto sealed = persistence::read_file(path + "/last");
  if (!sealed) return std::nullopt;
  const auto name = persistence::unseal(last_key, *sealed);
  return name ? std::optional<std::string>(*name) : std::nullopt;
}

raft::expected<restore_plan, std::string> read_plan(const std::string& path) {
  const auto text = persistence::read_file(path);
  const auto body = text ? persistence::unseal(plan_key, *text) : std::nullopt;
  return body ? decode_plan(*body) : raft::unexpected<std::string>("is corrupt");
}

error not_stored(const status& why) {
  return {error_code::storage_failed, why.message(), {}};
}

codec::backup_reader::source bytes_of(const std::shared_ptr<persistence::open_file>& file) {
  return [file](std::size_t bytes) {
    std::string piece(bytes, '\0');
    const auto got = ::read(file->number(), piece.data(), piece.size());
    piece.resize(got > 0 ? static_cast<std::size_t>(got) : 0);
    return piece;
  };
}

struct kept_record {
  char space = 0;
  std::string key;
  std::string value;

  [[nodiscard]] codec::backup_record view() const { return {space, key, value}; }
};

bool sorts_before(const codec::backup_record& one, const codec::backup_record& other) {
  return std::pair(one.space, one.key) < std::pair(other.space, other.key);
}

bool is_row_of(const codec::backup_record& r, std::string_view prefix) {
  return r.space == static_cast<char>(persistence::state_space::data) && r.key.starts_with(prefix);
}

/// Collects the input for revising a group's dependent keys.
struct dependent_rows {
  persistence::dependent_keys keys;
  raft::log_index restored;
  persistence::rows_by_key before{};
  persistence::rows_by_key saved{};
};

/// The export's cluster records, except for those that go into `dependent`.
raft::expected<std::vector<kept_record>, status> cluster_records_in(
    const state_copy& copy, std::optional<dependent_rows>& dependent) {
  auto all = persistence::snapshot_records::open(copy.directory);
  if (!all) {
    return raft::unexpected(all.error());
  }
  std::vector<kept_record> kept;
  for (;;) {
    const auto next = (*all)->next();
    if (!next) {
      return raft::unexpected(next.error());
    }
    if (!*next) {
      return kept;
    }
    const auto& r = **next;
    if (dependent &&
        (is_row_of(r, dependent->keys.prefix) || is_row_of(r, dependent->keys.data_prefix))) {
      dependent->before.emplace(r.key, r.value);
    } else if (persistence::tells_of_cluster(copy.manifest.group, r)) {
      kept.push_back({r.space, std::string(r.key), std::string(r.value)});
    }
  }
}

codec::group_level level_in(const std::vector<kept_record>& kept) {
  for (const auto& r : kept) {
    if (r.key == persistence::agreement_key) {
      const auto agreed = codec::decode_agreement(r.value);
      return agreed ? agreed->level : codec::group_level::level_0;
    }
  }
  return codec::group_level::level_0;
}

/// Whether a processor has written anything other than cluster records.
raft::expected<bool, status> has_data(const state_copy& copy) {
  auto all = persistence::snapshot_records::open(copy.directory);
  if (!all) {
    return raft::unexpected(all.error());
  }
  for (;;) {
    const auto next = (*all)->next();
    if (!next) {
      return raft::unexpected(next.error());
    }
    if (!*next) {
      return false;
    }
    const bool is_data = (*next)->space == static_cast<char>(persistence::state_space::data);
    if (is_data && !persistence::tells_of_cluster(copy.manifest.group, **next)) {
      return true;
    }
  }
}

/// Reads a prepared snapshot back. These files become the state at the restored index, the only
/// point at which no client can have written yet.
status verify_prepared(const std::string& path, const codec::content_sum& saved) {
  auto all = persistence::snapshot_records::open(path);
  if (!all) return all.error();
  codec::content_sum found;
  for (;;) {
    const auto next = (*all)->next();
    if (!next) return next.error();
    if (!*next) break;
    if (!persistence::tells_of_cluster((*all)->manifest().group, **next)) found.add(**next);
  }
  if (found.hash() == saved.hash() && found.records() == saved.records()) return {};
  return {persistence::status_code::corrupt, path + " does not have the backup's hash"};
}

/// See restore_plan::paused. A shard that does not respond cannot be marked, and a restore may be
/// meant to repair it. None if `pause` returns false.
std::optional<std::set<std::string>> paused_apps(const restore_plan& plan,
                                                 const placement::directory& cluster,
                                                 restore_marks& marks,
                                                 const std::function<bool()>& pause) {
  constexpr std::chrono::seconds election_time_max{6};  // allows a second query after a timeout
  std::set<std::string> paused;
  for (const auto& group : plan.groups) {
    if (!cluster.apps.contains(group.name)) continue;
    const auto end = std::chrono::steady_clock::now() + election_time_max;
    auto is_needed = marks.needs_mark(group.name);
    while (!is_needed && std::chrono::steady_clock::now() < end) {
      if (!pause()) return std::nullopt;
      is_needed = marks.needs_mark(group.name);
    }
    if (!is_needed) {
      actors::log_warning("restoring a backup: {}; any pause of that app ends",
                          is_needed.error().message);
    } else if (*is_needed) {
      paused.insert(group.name);
    }
  }
  return paused;
}

/// Merges the backup's records with the cluster's own, in key order.
class mixed_snapshot {
 public:
  mixed_snapshot(persistence::snapshot_maker& to, std::vector<kept_record> kept,
                 std::optional<dependent_rows> dependent)
      : to_(to), kept_(std::move(kept)), dependent_(std::move(dependent)) {}

  void put(const codec::backup_record& r) {
    if (dependent_ && is_row_of(r, dependent_->keys.data_prefix)) {
      dependent_->saved.emplace(r.key, r.value);
    } else if (dependent_ && !sorts_before(r, {data_space, dependent_->keys.prefix, {}})) {
      revise();
    }
    for (; next_ < kept_.size() && sorts_before(kept_[next_].view(), r); ++next_) {
      write(kept_[next_].view());
    }
    write(r);
  }
  status finish() {
    revise();
    for (; next_ < kept_.size(); ++next_) {
      write(kept_[next_].view());
    }
    return failed_.ok() ? to_.finish() : failed_;
  }
  [[nodiscard]] bool is_sound() const { return failed_.ok(); }

 private:
  static constexpr char data_space = static_cast<char>(persistence::state_space::data);

  /// Call when the backup has no more rows on which they depend.
  void revise() {
    if (!dependent_) return;
    const auto& [keys, restored, before, saved] = *dependent_;
    for (const auto& [key, value] : keys.revise(before, saved, restored)) {
      kept_.push_back({data_space, key, value});
    }
    std::ranges::sort(kept_, sorts_before, &kept_record::view);
    dependent_.reset();
  }

  void write(const codec::backup_record& r) {
    if (failed_.ok()) {
      failed_ = to_.put(r);
    }
  }

  persistence::snapshot_maker& to_;
  std::vector<kept_record> kept_;
  std::optional<dependent_rows> dependent_;  ///< empty once they are in `kept_`
  std::size_t next_ = 0;
  status failed_;
};

}  // namespace

codec::backup_reader read_backup_file(const std::string& path) {
  return codec::backup_reader(bytes_of(
      std::make_shared<persistence::open_file>(::open(path.c_str(), O_RDONLY | O_CLOEXEC))));
}

std::string_view name_of(restore_state s) {
  constexpr std::string_view names[] = {"none",      "receiving", "checking",
                                        "restoring", "done",      "failed"};
  return names[static_cast<std::size_t>(s)];
}

restorer::restorer(std::shared_ptr<node> running, std::shared_ptr<state_copies> states,
                   std::string path, std::shared_ptr<placed_restore> placed,
                   std::shared_ptr<restore_marks> marks)
    : node_(std::move(running)),
      states_(std::move(states)),
      directory_(path.empty() ? states_->lasting_directory() : std::move(path)),
      placed_(std::move(placed)),
      marks_(std::move(marks)) {
  std::error_code ignored;
  std::filesystem::remove_all(incoming(), ignored);
  if (std::filesystem::exists(accepted(), ignored)) {
    report(restore_state::restoring);
    wake();
  } else {
    progress_.backup = last_restored(directory_).value_or("");
  }
}

restorer::~restorer() {
  stop();
}

void restorer::stop() {
  loop_.stop_and_wait();
}

restore_progress restorer::progress() const {
  const std::lock_guard lock(guard_);
  return progress_;
}

std::optional<restore_plan> restorer::last_plan() const {
  auto plan = read_plan(directory_ + "/last-plan");
  const bool is_last = plan && plan->backup == last_restored(directory_);
  return is_last ? std::optional(*std::move(plan)) : std::nullopt;
}

void restorer::report(restore_state state, std::string why) {
  const std::lock_guard lock(guard_);
  progress_.state = state;
  progress_.why = std::move(why);
  if (placed_) placed_->set_coordinating(progress_.is_busy());
}

void restorer::wake() {
  loop_.start(node_->inside().system(), [this](auto /*now*/) { return step(); });
  loop_.wake();
}

bool restorer::pause() const {
  std::this_thread::sleep_for(poll_interval);
  return !loop_.is_stopped();
}

node_status restorer::status_now() {
  awaited<node_status> answer;
  node_->status(answer.taker());
  return answer.wait({});
}

// ---- receiving the backup ----------------------------------------------------------------------

error restorer::objection_to(const std::vector<std::string>& groups, bool replace) {
  // Copying a large state takes longer than the caller waits.
  if (replace) return {};
  for (const auto& group : groups) {
    const auto copy = states_->copy(group);
    if (!copy) return copy.error();
    if (*copy == nullptr) continue;
    const auto found = has_data(**copy);
    if (!found) {
      return not_stored(found.error());
    }
    if (*found && !states_->is_unused(group)) {
      return {error_code::refused,
              "group " + group + " has data already: restore into a new cluster, or use " +
                  persistence::worded("--replace", "restore_options::replace") +
                  " to discard the groups' data",
              {}};
    }
  }
  return {};
}

placement::placement_mode restorer::mode() const {
  return placed_ ? placed_->directory()->mode : placement::placement_mode::disabled;
}

raft::expected<std::vector<restored_group>, error> restorer::new_groups(
    const wanted_restore& wanted) {
  const auto apps = worker_apps_in(wanted.apps, wanted.groups);
  const bool has_kinds = std::ranges::any_of(wanted.apps, &codec::backup_app::is_kind);
  if (apps.empty() && !has_kinds) return std::vector<restored_group>{};
  const auto needed =
      has_kinds ? static_cast<std::uint32_t>(codec::feature::kinds) : codec::backup_level_min;
  if (auto why = check_level(needed); !why.empty()) {
    return raft::unexpected(error{error_code::refused, std::move(why), {}});
  }
  auto shards = shards_to_create(*node_, apps);
  if (!shards) return shards;
  auto all = groups_to_create(*node_, wanted.apps, wanted.groups);
  if (all) (*all).insert(all->end(), shards->begin(), shards->end());
  return all;
}

raft::expected<placed_groups, error> restorer::admit(
    const wanted_restore& wanted, const std::vector<restored_group>& created,
    const std::vector<codec::backup_app>& resharded) {
  const auto cluster = placed_ ? placed_->directory() : std::make_shared<placement::directory>();
  if (auto why = check_apps(*cluster, wanted.groups, wanted.apps, wanted.level);
      why.code != error_code::ok) {
    return raft::unexpected(std::move(why));
  }
  const bool is_placed = cluster->mode != placement::placement_mode::disabled;
  auto known = status_now();
  for (const auto& [id, group] : cluster->groups) {
    const auto runs_app = [&cluster, &app = group.app](const auto& node) {
      return node.second.has_app(cluster->apps.at(app));
    };
    if (is_placed && group.is_shard() && std::ranges::any_of(cluster->nodes, runs_app)) {
      known.groups.emplace_back().name = group.name;
    }
  }
  for (const auto& shard : created) {
    auto& group = known.groups.emplace_back();
    group.name = shard.name;
    group.core.peers.voters = shard.voters;
  }
  auto placed = place_groups(with_shards_of(resharded, wanted.groups),
                             with_shards_of(resharded, wanted.optional), known);
  if (!placed) return placed;
  if (!is_placed) {
    std::vector<restored_group> groups;
    const std::set<std::string_view> chosen(placed->groups.begin(), placed->groups.end());
    for (const auto& g : known.groups) {
      if (chosen.contains(g.name)) groups.push_back({g.name, {}, g.core.peers.voters});
    }
    if (auto down = check_voters(groups); !down.empty()) {
      return raft::unexpected(error{error_code::refused, std::move(down), {}});
    }
  }
  auto existing = placed->groups;
  std::set<std::string_view> absent;
  for (const auto& group : created) absent.insert(group.name);
  std::erase_if(existing, [&](const auto& name) { return absent.contains(name); });
  auto why = is_placed ? placed_->objection_to(existing, wanted.replace)
                       : objection_to(existing, wanted.replace);
  if (why.code != error_code::ok) return raft::unexpected(std::move(why));
  return placed;
}

status restorer::make_ready() {
  std::error_code failed;
  std::filesystem::remove_all(incoming(), failed);
  std::filesystem::create_directories(incoming(), failed);
  if (failed) {
    return {persistence::status_code::io_error, "create " + incoming() + ": " + failed.message()};
  }
  const auto path = file_in(incoming());
  file_ =
      persistence::open_file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640));
  arrived_ = 0;
  return file_.valid() ? status() : persistence::system_failure("create", path);
}

raft::expected<restore_progress, error> restorer::begin(const wanted_restore& wanted) {
  const error busy{error_code::change_pending, "another backup is being restored", {}};
  if (const auto now = progress(); now.is_busy()) {
    if (now.backup == wanted.backup) {
      return now;
    }
    return raft::unexpected(busy);
  }
  const auto created = new_groups(wanted);
  if (!created) return raft::unexpected(created.error());
  const auto last = last_plan();
  const bool is_intact = created->empty() && !(last && has_removed_groups(*node_, *last));
  if (!wanted.replace && is_intact && last_restored(directory_) == wanted.backup) {
    return restore_progress{
        restore_state::done, wanted.backup, wanted.groups.size(), wanted.groups.size(), {}};
  }
  auto resharded = placed_ ? apps_to_reshard(*placed_->directory(), wanted.groups)
                           : std::vector<codec::backup_app>{};
  auto placed = admit(wanted, *created, resharded);
  if (!placed) return raft::unexpected(placed.error());
  std::erase_if(resharded, [&](const auto& app) {
    return std::ranges::count(placed->left_out, app.name, codec::app_of_shard) > 0;
  });
  if (!resharded.empty() && !wanted.may_reshard) {
    const auto why = "app " + resharded.front().name +
                     " has another shard count in this cluster: use a newer troupectl to change it";
    return raft::unexpected(error{error_code::refused, why, {}});
  }
  const std::lock_guard turn(receiving_);
  if (progress().is_busy()) {
    return raft::unexpected(busy);
  }
  if (const auto ready = make_ready(); !ready.ok()) {
    return raft::unexpected(not_stored(ready));
  }
  const std::lock_guard lock(guard_);
  wanted_ = std::move(placed->groups);
  if (placed_) placed_->set_groups(wanted_);
  resharded_ = std::move(resharded);
  progress_ = {restore_state::receiving, wanted.backup, wanted_.size(), 0, {}, placed->left_out};
  return progress_;
}

error restorer::take(std::uint64_t offset, std::string_view bytes) {
  const std::lock_guard turn(receiving_);
  if (progress().state != restore_state::receiving || offset != arrived_) {
    return {error_code::invalid_argument,
            "offset: is not the next position in the backup; start again",
            {}};
  }
  if (const auto written = file_.write(bytes, file_in(incoming())); !written.ok()) {
    return not_stored(written);
  }
  arrived_ += bytes.size();
  return {};
}

error restorer::commit() {
  const std::lock_guard turn(receiving_);
  if (loop_.is_stopped()) {
    return {error_code::shutting_down, "the node is stopping", {}};
  }
  if (progress().state != restore_state::receiving) {
    return {error_code::invalid_argument, "no backup is being uploaded; start again", {}};
  }
  report(restore_state::checking);
  wake();
  return {};
}

std::string restorer::check_voters(const std::vector<restored_group>& groups) {
  for (int polls = 0;; ++polls) {
    const auto down = missing_voter(groups, reached_nodes(*node_));
    if (down.empty()) return {};
    if (polls == connection_polls_max || !pause()) {
      return down + ", or remove it with troupectl member remove";
    }
  }
}

std::string restorer::check_level(std::uint32_t needed) {
  int polls = 0;
  while (is_level_rising(*node_) && polls < level_polls_max && pause()) ++polls;
  const auto level = static_cast<std::uint32_t>(agreed_level(*node_));
  if (level >= needed) return {};
  return "the backup needs feature level " + std::to_string(needed) +
         ", but this cluster is at level " + std::to_string(level) +
         ". Upgrade every node, then run troupectl finish-upgrade";
}

raft::expected<restore_plan, std::string> restorer::with_number(restore_plan plan,
                                                                std::uint64_t now_ms) {
  if (marks_ && placed_ && codec::supports(agreed_level(*node_), codec::feature::lasting_pauses)) {
    auto paused = paused_apps(plan, *placed_->directory(), *marks_, [this] { return pause(); });
    if (!paused) return raft::unexpected(std::string("the node is stopping"));
    plan.paused = *std::move(paused);
  }
  const auto shards = shards_in(plan);
  if (!marks_ || shards.empty() ||
      !codec::supports(agreed_level(*node_), codec::feature::restore_marks)) {
    return plan;
  }
  const auto highest = marks_->highest(shards);
  if (!highest) return raft::unexpected(highest.error().message);
  // The time also passes a restore whose node failed before it had marked any shard.
  plan.number = std::max(*highest + 1, now_ms);
  return plan;
}

raft::expected<std::vector<codec::backup_group>, std::string> restorer::prepare_groups(
    restore_plan& plan) {
  auto reader = read_backup_file(file_in(incoming()));
  const auto head = reader.begin();
  if (!head) return raft::unexpected(head.error());
  if (auto why = check_level(head->level); !why.empty()) return raft::unexpected(std::move(why));
  const auto targets = by_saved_name(wanted_);
  std::vector<codec::backup_group> groups;
  std::vector<std::string> of_kinds;
  for (;;) {
    const auto saved = reader.next_group();
    if (!saved) return raft::unexpected(saved.error());
    if (!*saved) break;
    const auto* const target = placement::lookup(targets, (*saved)->name);
    if (target == nullptr) continue;
    if (codec::is_of_kind(head->apps, *target)) {
      if ((*saved)->index.is_none()) continue;
      of_kinds.push_back(*target);
      plan.kinds.emplace(codec::app_of_shard(*target));
    }
    groups.push_back({*target, (*saved)->index, (*saved)->term});
  }
  error why;
  if (placed_) {  // otherwise this is a share, whose groups exist
    if (auto text = check_not_resharded(*node_, wanted_); !text.empty()) {
      return raft::unexpected(text);
    }
    const auto wait = [this] { return pause(); };
    why = register_apps(*node_, worker_apps_in(head->apps, wanted_), wait);
    if (why.code == error_code::ok) why = create_groups(*node_, head->apps, of_kinds, wait);
  }
  if (why.code == error_code::ok) why = note_group_ids(*node_, of_kinds, plan);
  if (why.code != error_code::ok) return raft::unexpected(std::move(why.message));
  return groups;
}

raft::expected<restore_plan, std::string> restorer::make_plan() {
  restore_plan plan{progress().backup, {}};
  const auto groups = prepare_groups(plan);
  if (!groups) return raft::unexpected(groups.error());
  const auto now_ms = median_time_ms(*node_);
  const auto now = status_now();
  std::map<std::string_view, const raft::core_status*> running;
  for (const auto& g : now.groups) {
    if (g.available) running.emplace(g.name, &g.core);
  }
  if (const auto placing = mode(); placing != placement::placement_mode::disabled) {
    // Two uploads may have begun together. The other's pause would also pass for an operator's.
    if (auto why = placed_->other_restore(); why.code != error_code::ok) {
      return raft::unexpected(std::move(why.message));
    }
    std::random_device random;
    plan.attempt = std::to_string(std::uniform_int_distribution<std::uint64_t>()(random));
    plan.resumes_placement = placing == placement::placement_mode::running;
  }
  for (const auto& saved : *groups) {
    const auto& name = saved.name;
    if (!plan.attempt.empty()) {
      plan.groups.push_back({name, {}, {}});
      continue;
    }
    const auto* const core = running.contains(name) ? running.at(name) : nullptr;
    if (core == nullptr || core->peers.is_joint() || !core->peers.is_voter(now.id)) {
      return raft::unexpected("group " + name + " is being loaded, its members are changing, or " +
                              "node " + to_string(now.id) +
                              " is not a voter of it, as during a restore on another node");
    }
    const auto at = restored_index(std::max(saved.index, core->last), now_ms);
    plan.groups.push_back({name, at, core->peers.voters});
  }
  if (auto why = check_voters(plan.groups); !why.empty()) return raft::unexpected(std::move(why));
  return with_number(std::move(plan), now_ms);
}

std::string restorer::accept() {
  // Not in commit(): syncing a large file takes longer than the client waits for a response.
  if (const auto file = std::move(file_); ::fsync(file.number()) != 0) {
    return persistence::system_failure("sync", file_in(incoming())).message();
  }
  raft::expected<std::vector<new_shard>, std::string> resharded = std::vector<new_shard>{};
  if (!resharded_.empty()) {
    resharded = reshard_backup(file_in(incoming()), resharded_, *placed_->directory(),
                               [&] { return loop_.is_stopped(); });
    if (!resharded) return resharded.error();
  }
  auto plan = make_plan();
  if (!plan) {
    return plan.error();
  }
  (*plan).new_shards = *std::move(resharded);
  auto done = persistence::replace_file(incoming() + "/plan",
                                        persistence::seal(plan_key, encode_plan(*plan)));
  // After this rename the restore always runs to completion.
  if (done.ok()) {
    done = persistence::rename_directory(incoming(), accepted());
  }
  return done.ok() ? std::string() : done.message();
}

// ---- restoring ---------------------------------------------------------------------------------

actors::loop_actor::time_point restorer::step() {
  if (progress().state == restore_state::checking) {
    plan_.reset();
    const auto why = accept();
    report(why.empty() ? restore_state::restoring : restore_state::failed, why);
  }
  if (progress().state != restore_state::restoring || (!plan_ && !load_plan())) {
    return actors::loop_actor::idle;
  }
  const auto wait = advance(*plan_);
  return std::chrono::steady_clock::now() + wait;  // the step may have blocked for long
}

bool restorer::load_plan() {
  auto plan = read_plan(accepted() + "/plan");
  if (!plan) {
    actors::log_error("{}/plan {}: the restore cannot continue; start again with new nodes",
                      accepted(), plan.error());
    report(restore_state::failed, accepted() + "/plan " + plan.error());
    return false;
  }
  actors::log_info("restoring a backup of {} groups", plan->groups.size());
  plan_ = *std::move(plan);
  phase_ = phase::marking;
  if (placed_) placed_->set_groups(names_in(*plan_));
  const std::lock_guard lock(guard_);
  progress_.backup = plan_->backup;
  progress_.groups = plan_->groups.size();
  return true;
}

milliseconds restorer::advance(restore_plan& plan) {
  if (phase_ == phase::marking && mark_shards(plan, false)) phase_ = phase::restoring;
  if (phase_ == phase::restoring) {
    drop_removed_groups(*node_, plan);
    return !plan.attempt.empty() && placed_ ? carry_out_placed(plan) : carry_out_here(plan);
  }
  if (phase_ == phase::unmarking && mark_shards(plan, true)) finish(plan);
  return between_changes;
}

milliseconds restorer::carry_out_here(const restore_plan& plan) {
  const auto now = status_now();
  if (is_carried_out(plan, now)) {
    phase_ = phase::unmarking;
    return {};
  }
  wait_for(missing_voter(plan.groups, reached_nodes(*node_)));
  const auto due = next_steps(plan, now);
  carry_out(plan, due, now);
  const bool is_bringing_back = !due.empty() && due.front().step == restore_step::bring_back;
  return is_bringing_back ? between_changes : poll_interval;
}

milliseconds restorer::carry_out_placed(restore_plan& plan) {
  if (plan.number != 0 && marks_) {
    // This node may have been paused for so long that another restore has finished meanwhile.
    const auto highest = marks_->highest(shards_in(plan));
    if (!highest) {
      wait_for(highest.error().message);
      return between_changes;
    }
    if (*highest > plan.number) {
      give_way(plan);
      return {};
    }
  }
  auto restored = placed_->advance(plan, file_in(accepted()));
  wait_for(restored ? std::string() : restored.error().message);
  if (!restored) return between_changes;
  if (restored->size() == plan.groups.size()) {
    plan.groups = *std::move(restored);
    phase_ = phase::unmarking;
    return {};
  }
  const std::lock_guard lock(guard_);
  progress_.restored = restored->size();
  return poll_interval;
}

void restorer::wait_for(std::string obstacle) {
  if (!obstacle.empty() && obstacle != progress().why) {
    actors::log_warning("restoring a backup: {}; retrying", obstacle);
  }
  report(restore_state::restoring, std::move(obstacle));
}

bool restorer::mark_shards(const restore_plan& plan, bool is_finished) {
  if (plan.number == 0 || !marks_) return true;
  const auto shards = shards_in(plan);
  const auto highest = marks_->highest(shards);
  if (highest && *highest > plan.number) {
    give_way(plan);
    return false;
  }
  const auto why = highest ? marks_->mark(shards, plan.number, is_finished) : highest.error();
  if (why.code == error_code::ok) return true;
  const auto down = missing_voter(plan.groups, reached_nodes(*node_));
  wait_for(down.empty() ? why.message : down);
  return false;
}

void restorer::give_way(const restore_plan& plan) {
  const std::string why = "a later restore has taken over";
  actors::log_warning("restoring a backup: {}{}", why,
                      plan.resumes_placement ? "; afterwards run: troupectl placement resume" : "");
  discard_accepted();
  report(restore_state::failed, why);
}

void restorer::discard_accepted() {
  *node_->inside().is_restoring = false;
  std::error_code ignored;
  // Atomic: a node that found only part of it at startup could neither continue nor start over.
  std::filesystem::rename(accepted(), incoming(), ignored);
  std::filesystem::remove_all(incoming(), ignored);
}

void restorer::finish(const restore_plan& plan) {
  auto noted = persistence::replace_file(directory_ + "/last-plan",
                                         persistence::seal(plan_key, encode_plan(plan)));
  if (noted.ok()) {
    noted =
        persistence::replace_file(directory_ + "/last", persistence::seal(last_key, plan.backup));
  }
  if (!noted.ok()) {
    actors::log_warning("{}", noted.message());
  }
  discard_accepted();
  actors::log_info("the backup is restored");
  {
    const std::lock_guard lock(guard_);
    progress_.restored = progress_.groups;
  }
  report(restore_state::done);
}

void restorer::carry_out(const restore_plan& plan, const std::vector<due_step>& due,
                         const node_status& now) {
  if (due.empty()) {
    return;
  }
  *node_->inside().is_restoring = true;
  if (due.front().step == restore_step::take_state) {
    if (const auto why = take_states(due); !why.empty()) {
      actors::log_warning("restoring a backup: {}; retrying", why);
    }
    return;
  }
  {
    const std::lock_guard lock(guard_);
    const bool is_last = due.front().step == restore_step::bring_back;
    progress_.restored = is_last ? plan.groups.size() - due.size() : 0;
  }
  for (const auto& [step, group, wanted] : due) {
    awaited<error> answer;
    if (step == restore_step::lead) {
      node_->transfer(group.name, to_string(now.id), answer.taker());
    } else {
      auto change = step == restore_step::stand_alone ? standing_alone(group)
                                                      : bringing_back(wanted, group, now);
      if (change.changes.empty()) {
        continue;  // the current configuration is not committed yet
      }
      node_->change_members(group.name, std::move(change), answer.taker());
    }
    const auto why = answer.wait(no_response());
    if (why.code != error_code::ok) {
      actors::log_debug("restoring a backup: group {}: {}", group.name, why.message);
    }
  }
}

std::string restorer::take_states(const std::vector<due_step>& due) {
  std::map<std::string, const due_step*> steps;
  for (const auto& step : due) {
    for (const auto& [saved, name] : by_saved_name({step.wanted.name})) steps.emplace(saved, &step);
  }
  auto reader = read_backup_file(file_in(accepted()));
  const auto head = reader.begin();
  if (!head) {
    return head.error();
  }
  while (!loop_.is_stopped()) {
    const auto saved = reader.next_group();
    if (!saved) {
      return saved.error();
    }
    if (!*saved) {
      return {};
    }
    const auto step = steps.find((*saved)->name);
    if (step == steps.end()) continue;
    auto why = take_state(step->second->wanted, step->second->group, **saved, head->level, reader);
    if (!why.empty()) return why;
  }
  return {};
}

std::string restorer::take_state(const restored_group& wanted, const group_status& now,
                                 const codec::backup_group& saved, std::uint32_t level_min,
                                 codec::backup_reader& from) {
  const auto copy = states_->copy(wanted.name);
  if (!copy || *copy == nullptr) {
    return copy ? wanted.name + ": has applied nothing yet" : copy.error().message;
  }
  const auto& exported = (*copy)->manifest;
  const auto* const id = placement::lookup(plan_->ids, wanted.name);
  if (id != nullptr && *id != exported.group) return wanted.name + ": has been removed";
  std::optional<dependent_rows> dependent;
  const auto keys = persistence::dependent_keys_of(exported.group);
  if (keys && codec::supports(agreed_level(*node_), codec::feature::tokens)) {
    dependent = dependent_rows{*keys, wanted.at};
    level_min =
        std::max(level_min, static_cast<std::uint32_t>(codec::level_of(codec::feature::tokens)));
  }
  auto kept = cluster_records_in(**copy, dependent);
  if (!kept) {
    return kept.error().message();
  }
  const auto level = level_in(*kept);
  if (static_cast<std::uint32_t>(level) < level_min) {
    return wanted.name + ": is not at feature level " + std::to_string(level_min) + " yet";
  }
  const raft::snapshot_point point{wanted.at, std::max(now.core.hard.term, saved.term),
                                   exported.point.peers};
  const auto path = states_->scratch_directory() + "/restored-" + wanted.name;
  const auto made = persistence::snapshot_maker::begin(path, exported.group, point);
  if (!made) {
    return made.error().message();
  }
  mixed_snapshot all(**made, *std::move(kept), dependent);
  for (;;) {
    const auto more = from.next_records([&](const auto& r) { all.put(r); });
    if (!more) {
      return more.error();
    }
    if (!*more) {
      break;
    }
    if (loop_.is_stopped() || !all.is_sound()) {
      break;
    }
  }
  if (loop_.is_stopped()) {
    return {};
  }
  if (const auto finished = all.finish(); !finished.ok()) {
    return finished.message();
  }
  if (const auto verified = verify_prepared(path, from.sum()); !verified.ok()) {
    return verified.message();
  }
  if (dependent) {
    // Otherwise a token that was revoked meanwhile would work again.
    std::optional<dependent_rows> latest = dependent_rows{*keys, wanted.at};
    const auto again = states_->copy(wanted.name);
    if (!again || *again == nullptr || !cluster_records_in(**again, latest) ||
        latest->before != dependent->before) {
      return wanted.name + ": its accounts have changed meanwhile";
    }
  }
  return states_->replace(wanted.name, point, level, path).message;
}

}  // namespace troupe::groups
