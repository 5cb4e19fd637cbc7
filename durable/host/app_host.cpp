#include "durable/host/app_host.hpp"

#include <utility>

#include "actors/callback.hpp"
#include "codec/group_name.hpp"
#include "groups/directory/cluster_directory.hpp"
#include "groups/requests/level_check.hpp"
#include "groups/requests/shard_router.hpp"
#include "placement/planner/app_plan.hpp"
#include "placement/wording.hpp"

namespace troupe::durable {
namespace {

/// Completes when its last reference is released.
class app_survey {
 public:
  app_survey(std::vector<shard_report> by_shard,
             std::function<void(std::vector<shard_report>)> done)
      : by_shard_(std::move(by_shard)), done_(std::move(done)) {}
  app_survey(const app_survey&) = delete;
  app_survey& operator=(const app_survey&) = delete;
  ~app_survey() { actors::call_back(done_, std::move(by_shard_)); }

  void add(std::vector<shard_report> reports) {
    const std::lock_guard lock(mutex_);
    for (auto& report : reports) keep_better(by_shard_, std::move(report));
  }

 private:
  std::mutex mutex_;
  std::vector<shard_report> by_shard_;
  std::function<void(std::vector<shard_report>)> done_;
};

}  // namespace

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
  host->start(system);
  lock.unlock();
  if (former) former->stop();
  return host;
}

void app_host::remove(app_shard& stopped) {
  const std::lock_guard lock(mutex_);
  auto& local = slots_[stopped.index()].local;
  if (local.load().get() != &stopped) return;
  stopped.add_counters_to(of_former_shards_);
  local.store(nullptr);
}

void app_host::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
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
  // At one moment, or a shard that leaves would be counted twice or not at all.
  const std::lock_guard lock(mutex_);
  r.counters = of_former_shards_;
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
  if (!here.problem.empty()) return;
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

}  // namespace troupe::durable
