#include "durable/host/app_host.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "actors/logging.hpp"
#include "codec/group_name.hpp"
#include "groups/directory/cluster_directory.hpp"
#include "groups/requests/level_check.hpp"
#include "placement/planner/app_plan.hpp"
#include "placement/wording.hpp"

namespace troupe::durable {

app_host::app_host(std::shared_ptr<const app_definition> app, host_services node)
    : app_(std::move(app)),
      node_(std::move(node)),
      shared_(node_),
      remote_polls_(std::make_shared<remote_polls>(shared_.polls)),
      slots_(app_->shard_count) {
  for (std::uint32_t shard = 0; shard < app_->shard_count; ++shard) {
    groups_.push_back(codec::shard_group_name(app_->name, shard, app_->shard_count));
  }
}

// ---- local shards ------------------------------------------------------------------------------

std::shared_ptr<app_shard> app_host::start_shard(std::uint32_t shard, caf::actor_system& system) {
  auto host = std::make_shared<app_shard>(app_, shard, node_, shared_,
                                          [weak = weak_from_this()](app_shard& stopped) {
                                            if (const auto self = weak.lock()) {
                                              self->remove(stopped);
                                            }
                                          });
  std::unique_lock lock(mutex_);
  if (is_stopped_) return host;
  const auto former = slots_.at(shard).local.exchange(host);
  if (former) former->add_counters_to(own_counters_);
  host->start(system);
  if (!clock_) watch_effects(system);
  lock.unlock();
  if (former) former->stop();
  return host;
}

void app_host::remove(app_shard& stopped) {
  const std::lock_guard lock(mutex_);
  auto& local = slots_[stopped.index()].local;
  if (local.load().get() != &stopped) return;
  stopped.add_counters_to(own_counters_);
  local.store(nullptr);
}

void app_host::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  if (clock_) clock_->unsubscribe(this);
  lock.unlock();
  remote_polls_->release();
  for (const auto& shard : local_shards()) shard->stop();
  shared_.effects->stop();
}

std::vector<std::shared_ptr<app_shard>> app_host::local_shards() const {
  std::vector<std::shared_ptr<app_shard>> shards;
  for (const auto& slot : slots_) {
    if (auto local = slot.local.load()) shards.push_back(std::move(local));
  }
  return shards;
}

std::shared_ptr<app_shard> app_host::serving(std::uint32_t shard,
                                             groups::group_entry::service needs) const {
  return groups::is_served(node_.entry_of(groups_.at(shard)), needs) ? slots_[shard].local.load()
                                                                     : nullptr;
}

// ---- schemas -----------------------------------------------------------------------------------

std::shared_ptr<const schema> app_host::active_schema(std::uint32_t shard) const {
  const auto local = slots_.at(shard).local.load();
  const auto known = slots_[shard].fetched.load();
  auto stored = local ? local->stored_schema() : nullptr;
  // A replica that is catching up may have an older one.
  if (stored && (!known || stored->version >= known->version)) return stored;
  return known ? known : std::shared_ptr<const schema>(app_, &app_->schema);
}

// Only during an upgrade does each request to a shard on other nodes have to ask.
bool app_host::knows_schema(std::uint32_t shard) const {
  if (app_->oldest_version == app_->version) return true;
  const auto fetched = slots_.at(shard).fetched.load();
  return (fetched && fetched->version >= app_->version) ||
         serving(shard, groups::group_entry::service::local_reads);
}

void app_host::fetch_schema(std::uint32_t shard, std::function<void(error)> done) {
  query(shard, schema_query{}, {.consistency = consistency::local},
        [self = shared_from_this(), shard, done = std::move(done)](const result& r) {
          if (!r) return done(r.error());
          auto decoded = decode_schema(r->data.view());
          if (!decoded) return done(decoded.error());
          self->slots_[shard].fetched.store(std::make_shared<const schema>(*std::move(decoded)));
          done({});
        });
}

// ---- requests ----------------------------------------------------------------------------------

void app_host::propose(std::uint32_t shard, const shard_command& command,
                       const propose_options& options, completion done) {
  // An older replica would reject it with another text, which looks like a faulty processor.
  if (level_of(command) > std::max(node_.facts->nodes->agreed(), codec::group_level::third)) {
    return done(raft::unexpected(error{error_code::refused,
                                       "this operation needs feature level 3. Upgrade every node, "
                                       "and start it without --level-max",
                                       {}}));
  }
  node_.propose(groups_.at(shard), raft::bytes(encode(command)), options, std::move(done));
}

void app_host::query(std::uint32_t shard, const shard_query& query, const query_options& options,
                     completion done) {
  node_.query(groups_.at(shard), raft::bytes(encode(query)), options, std::move(done));
}

std::function<void()> app_host::poll(const poll_query& query, const query_options& options,
                                     completion done) {
  const auto shard = shard_of(query.actor);
  if (const auto local = serving(shard, groups::group_entry::service::all)) {
    return local->poll(query, options, std::move(done));
  }
  const auto send = [&](completion then) { this->query(shard, query, options, std::move(then)); };
  if (query.wait_ms != 0) return remote_polls_->add(query, send, std::move(done));
  send(std::move(done));
  return {};
}

void app_host::release_polls() {
  remote_polls_->release();
  for (const auto& shard : local_shards()) shard->drain();
}

// ---- reports -----------------------------------------------------------------------------------

std::string app_host::problem() const {
  std::uint32_t created_with = 0;
  std::string obstacle = "waits for the cluster to create its shards";
  if (const auto directory = node_.directory.lock()) {
    directory->read([&](const placement::directory& known) {
      if (const auto* app = placement::lookup(known.apps, app_->name)) {
        created_with = app->shard_count;
        return;
      }
      for (const auto& found : placement::plan_apps(known).problems) {
        if (found.app == app_->name) obstacle = placement::describe(found, known);
      }
    });
  }
  if (created_with == app_->shard_count) return {};
  if (created_with != 0) {
    return "the app was created with " + std::to_string(created_with) +
           " shards, but this program has " + std::to_string(app_->shard_count);
  }
  auto why = groups::below_level_2(*node_.facts, "app '" + app_->name + "'");
  return why.code == error_code::refused ? std::move(why.message) : obstacle;
}

app_report app_host::report() const {
  app_report r{.problem = problem(),
               .waiting_polls = shared_.polls->taken(),
               .running_effects = shared_.effects->running()};
  for (const auto& shard : local_shards()) r.shards.push_back(shard->report());
  const auto overdue = local_effects({}).overdue;
  assign_overdue(r.shards, overdue);
  for (const auto& one : overdue) add_overdue(r.overdue_effects, one);
  // At one moment, or a shard that leaves would be counted twice or not at all.
  const std::lock_guard lock(mutex_);
  r.counters = own_counters_;
  for (const auto& slot : slots_) {
    if (const auto local = slot.local.load()) local->add_counters_to(r.counters);
  }
  return r;
}

void app_host::survey(std::function<void(std::vector<shard_report>)> done) {
  std::vector<shard_report> silent;
  silent.reserve(groups_.size());
  for (std::uint32_t shard = 0; shard < groups_.size(); ++shard) {
    silent.push_back({.shard = shard, .problem = "no replica of " + groups_[shard] + " responds"});
  }
  const auto all = std::make_shared<app_survey>(std::move(silent), std::move(done));
  auto here = report();
  all->add(std::move(here.shards));
  all->add(local_effects({}).overdue);
  if (!here.problem.empty()) return;
  ask_for_effects({}, [all](const effect_report& other) { all->add(other.overdue); });
  for (const auto& other : node_.nodes->others()) {
    node_.nodes->ask(other.node, app_part, raft::bytes(app_->name), std::chrono::seconds{1},
                     [all](const result& r) {
                       if (!r) return;
                       if (auto reports = decode_reports(r->data.view())) {
                         all->add(*std::move(reports));
                       }
                     });
  }
}

// ---- effects -----------------------------------------------------------------------------------

/// Until stop(), because an attempt can outlast its shard's leadership and its replica.
void app_host::watch_effects(caf::actor_system& system) {
  clock_ = node_clock::of(node_);
  clock_->subscribe(this, system, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->note_late_attempts();
  });
  auto respond = [weak = weak_from_this()](const raft::bytes& request, const completion& done) {
    const auto ids = decode_effect_ids(request.view());
    if (!ids) return done(raft::unexpected(ids.error()));
    const auto self = weak.lock();
    const auto report = self ? self->local_effects(*ids) : effect_report{};
    done(response{raft::bytes(encode_effect_report(report)), {}, {}});
  };
  node_.nodes->serve(std::string(effects_part) + app_->name, std::move(respond));
}

void app_host::note_late_attempts() {
  for (const auto& [name, late] : shared_.effects->take_late_jobs(effect_pool::clock::now())) {
    actors::log_warning(
        "app {}: effect {} is overdue: {} attempts, such as that of ID {}, have exceeded its "
        "timeout of {} ms; each keeps one of its threads until the handler returns",
        app_->name, name, late.count, late.last.id, late.last.timeout.count());
    const std::lock_guard lock(mutex_);
    own_counters_.overdue_attempts[name] += late.count;
  }
}

effect_report app_host::local_effects(const std::vector<std::uint64_t>& ids) const {
  effect_report report{.overdue = shared_.effects->overdue(effect_pool::clock::now())};
  for (auto& one : report.overdue) one.node = node_.facts->self;
  if (ids.empty()) return report;
  for (const auto& shard : local_shards()) shard->add_progress_to(report.progress, ids);
  return report;
}

void app_host::ask_for_effects(const std::vector<std::uint64_t>& ids,
                               const std::function<void(const effect_report&)>& each) const {
  const auto part = std::string(effects_part) + app_->name;
  const raft::bytes request(encode_effect_ids(ids));
  for (const auto& other : node_.nodes->others()) {
    node_.nodes->ask(other.node, part, request, std::chrono::seconds{1}, [each](const result& r) {
      if (!r) return;
      if (const auto report = decode_effect_report(r->data.view())) each(*report);
    });
  }
}

void app_host::progress_of_effects(const std::vector<std::uint64_t>& ids,
                                   const effect_survey::callback& done) {
  const auto count = std::min<std::ptrdiff_t>(std::ssize(ids), page_items_max);
  const std::set<std::uint64_t> distinct(ids.begin(), ids.begin() + count);
  const std::vector<std::uint64_t> wanted(distinct.begin(), distinct.end());
  const auto all = std::make_shared<effect_survey>(wanted.size(), done);
  if (all->add(local_effects(wanted).progress)) return;
  ask_for_effects(wanted, [all](const effect_report& other) { all->add(other.progress); });
}

}  // namespace troupe::durable
