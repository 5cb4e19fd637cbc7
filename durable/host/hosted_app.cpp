#include "durable/host/hosted_app.hpp"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <set>
#include <string_view>

#include "actors/gather.hpp"
#include "actors/logging.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/planner/app_plan.hpp"
#include "cluster/placement/wording.hpp"
#include "codec/group_name.hpp"
#include "codec/status_texts.hpp"
#include "durable/api/declaration_warnings.hpp"
#include "durable/host/app_replica.hpp"
#include "durable/host/client_list.hpp"
#include "durable/host/worker_host.hpp"
#include "durable/shard/storage/restore_mark.hpp"
#include "durable/turns.hpp"
#include "groups/processing/processor_host.hpp"
#include "groups/time/clock_exchange.hpp"
#include "node/node_internals.hpp"
#include "troupe/app.hpp"

namespace troupe::durable {
namespace {

using progress_by_id = std::map<std::uint64_t, effect_progress>;

/// Only the shard that has an effect attempts it. Another may report it with no attempts.
bool is_attempted(const effect_progress& effect) {
  return effect.attempts > 0;
}

void merge_progress(progress_by_id& found, const std::vector<effect_progress>& more) {
  for (const auto& one : more) {
    if (auto& kept = found[one.id]; !is_attempted(kept)) kept = one;
  }
}
using progress_callback = std::function<void(progress_by_id)>;

/// The request is an app's name, and the response encode_reports() of report().shards.
constexpr std::string_view app_part = "#app";
/// An app's name follows. The request is encode_effect_ids(), and the response an effect_report.
constexpr std::string_view effects_part = "#effects ";

const actor_address* actor_in(const shard_command& command) {
  if (const auto* const call = std::get_if<call_command>(&command)) return &call->actor;
  const auto* const control = std::get_if<control_command>(&command);
  return control == nullptr || control->actor.key.empty() ? nullptr : &control->actor;
}

const actor_address* actor_in(const shard_query& query) {
  if (const auto* const asked = std::get_if<actor_query>(&query)) return &asked->actor;
  if (const auto* const poll = std::get_if<poll_query>(&query)) return &poll->actor;
  const auto* const inspect = std::get_if<inspect_query>(&query);
  return inspect == nullptr ? nullptr : &inspect->actor;
}

/// With too low a count, such a list would lack some shards' items.
bool lists_across_shards(const shard_query& query) {
  return std::holds_alternative<actors_query>(query) ||
         std::holds_alternative<effects_query>(query) ||
         std::holds_alternative<dead_letters_query>(query);
}

std::optional<actor_address> run_in(const shard_query& query) {
  const auto* const turns = std::get_if<turns_query>(&query);
  if (turns == nullptr) return std::nullopt;
  const auto search = decode_turns<turn_search>(turns->search);
  return search && search->journal ? std::optional(search->journal->run) : std::nullopt;
}

/// Makes an app_replica for each shard on this node, and owns what they share. Create it with
/// std::make_shared.
class app_on_node final : public hosted_app, public std::enable_shared_from_this<app_on_node> {
 public:
  app_on_node(std::shared_ptr<const app_definition> app, host_services node);

  /// The host of a new replica. It runs until its stop(), or until that of this object.
  [[nodiscard]] std::shared_ptr<app_replica> start_shard(std::uint32_t shard,
                                                         caf::actor_system& system);
  /// Waits for the effects that are running, unless a successor has them.
  void stop();
  /// The host for another shard count. It takes over the counters and the running effects.
  [[nodiscard]] std::shared_ptr<app_on_node> successor(std::uint32_t count);

  [[nodiscard]] const app_definition& definition() const override { return *app_; }
  [[nodiscard]] std::shared_ptr<worker_host> workers() const override { return shared_.workers; }
  [[nodiscard]] bool leads_a_shard() const override { return *shared_.led_shards > 0; }
  [[nodiscard]] std::uint32_t shard_of(const actor_address& actor) const override;
  [[nodiscard]] std::shared_ptr<const schema> active_schema(std::uint32_t shard) const override;
  [[nodiscard]] bool knows_schema(std::uint32_t shard) const override;
  void fetch_schema(std::uint32_t shard, std::chrono::milliseconds timeout,
                    std::function<void(error)> done) override;
  void propose(std::uint32_t shard, const shard_command& command, const propose_options& options,
               completion done) override;
  void query(std::uint32_t shard, const shard_query& query, const query_options& options,
             completion done) override;
  std::function<void()> poll(const std::string& account, const poll_query& query,
                             const query_options& options, completion done) override;
  [[nodiscard]] app_report report() const override;
  void survey(std::function<void(std::vector<shard_report>)> done) override;
  void progress_of_effects(const std::vector<std::uint64_t>& ids,
                           const progress_callback& done) override;
  void release_polls() override;

 private:
  /// Requests read it without the mutex.
  struct shard_slot {
    std::atomic<std::shared_ptr<app_replica>> local;  ///< changed under the mutex
    std::atomic<std::shared_ptr<const schema>> fetched;
  };

  void remove(app_replica& stopped);
  void keep_schema(std::uint32_t shard, std::shared_ptr<const schema> fetched);
  /// Nullopt if the app has several shards and no schema on this node has the type.
  [[nodiscard]] std::optional<std::string> known_separator(std::string_view type) const;
  /// Calls `send(shard, options, done)`. `shard` is the caller's choice for `actor`, if any.
  template <class Options, class Send>
  void send_to_owner(std::uint32_t shard, const actor_address* actor, const Options& options,
                     completion done, Send send);
  [[nodiscard]] std::vector<std::shared_ptr<app_replica>> local_shards() const;
  /// Null unless this node's replica serves the shard's requests.
  [[nodiscard]] std::shared_ptr<app_replica> serving(std::uint32_t shard,
                                                     groups::group_entry::service needs) const;
  [[nodiscard]] std::string problem() const;
  /// Whether the app may have another shard count than this object by now.
  [[nodiscard]] bool may_be_outdated() const;
  /// A request that has missed its shard for that reason fails with an error that is retried.
  [[nodiscard]] completion across_resharding(completion done);
  /// For a request to each shard. It may wait out a resharding, and then succeed on only some of
  /// the new shards, so it fails with `code` instead.
  [[nodiscard]] completion unless_outdated(error_code code, completion done);
  /// See client_list.hpp.
  bool hold_list(std::uint32_t shard, const actors_query& query, const query_options& options,
                 completion& done);

  void watch_effects(caf::actor_system& system);
  void note_late_attempts();
  [[nodiscard]] effect_report local_effects(const std::vector<std::uint64_t>& ids) const;
  /// `each` gets the report of every other node that responds.
  void ask_for_effects(const std::vector<std::uint64_t>& ids,
                       const std::function<void(const effect_report&)>& each) const;

  const std::shared_ptr<const app_definition> app_;
  const host_services node_;
  shared_capacity shared_;  ///< constant
  // For a worker app.
  std::atomic<std::shared_ptr<const schema>> newest_fetched_;
  std::atomic<std::uint64_t> refetch_ms_{0};  ///< monotonic
  std::vector<std::string> groups_;           ///< by shard; constant

  mutable std::mutex mutex_;
  std::vector<shard_slot> slots_;  ///< by shard
  app_counters own_counters_;      ///< those of former shards, and those that belong to no shard
  std::shared_ptr<groups::node_clock> clock_;  ///< null until the first shard starts
  bool is_stopped_ = false;
  std::atomic<bool> has_successor_ = false;
};

app_on_node::app_on_node(std::shared_ptr<const app_definition> app, host_services node)
    : app_(std::move(app)),
      node_(std::move(node)),
      slots_(app_->shard_count) {
  if (app_->has_workers) {
    shared_.workers = std::make_shared<worker_host>(app_->name, app_->shard_count, node_);
  }
  for (std::uint32_t shard = 0; shard < app_->shard_count; ++shard) {
    groups_.push_back(codec::shard_group_name(app_->name, shard, app_->shard_count));
  }
}

// ---- local shards ------------------------------------------------------------------------------

std::shared_ptr<app_replica> app_on_node::start_shard(std::uint32_t shard,
                                                      caf::actor_system& system) {
  const auto stopped = [weak = weak_from_this()](app_replica& replica) {
    if (const auto self = weak.lock()) self->remove(replica);
  };
  const auto on_list = [weak = weak_from_this(), shard](const actors_query& query,
                                                        const query_options& options,
                                                        completion& done) {
    const auto self = weak.lock();
    return self && self->hold_list(shard, query, options, done);
  };
  auto host = std::make_shared<app_replica>(app_, shard, node_, shared_, stopped, on_list);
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

void app_on_node::remove(app_replica& stopped) {
  const std::lock_guard lock(mutex_);
  auto& local = slots_[stopped.index()].local;
  if (local.load().get() != &stopped) return;
  stopped.add_counters_to(own_counters_);
  local.store(nullptr);
}

void app_on_node::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  if (clock_) clock_->unsubscribe(this);
  lock.unlock();
  for (const auto& shard : local_shards()) shard->stop();
  if (shared_.workers) shared_.workers->stop();
  if (!has_successor_) shared_.effects->stop();
}

std::shared_ptr<app_on_node> app_on_node::successor(std::uint32_t count) {
  auto recounted = std::make_shared<app_definition>(*app_);
  recounted->shard_count = count;
  auto next = std::make_shared<app_on_node>(std::move(recounted), node_);
  next->shared_.effects = shared_.effects;
  next->own_counters_ = report().counters;
  has_successor_ = true;
  return next;
}

std::vector<std::shared_ptr<app_replica>> app_on_node::local_shards() const {
  std::vector<std::shared_ptr<app_replica>> shards;
  for (const auto& slot : slots_) {
    if (auto local = slot.local.load()) shards.push_back(std::move(local));
  }
  return shards;
}

std::shared_ptr<app_replica> app_on_node::serving(std::uint32_t shard,
                                                  groups::group_entry::service needs) const {
  return groups::is_served(node_.entry_of(groups_.at(shard)), needs) ? slots_[shard].local.load()
                                                                     : nullptr;
}

// ---- schemas -----------------------------------------------------------------------------------

std::shared_ptr<const schema> app_on_node::active_schema(std::uint32_t shard) const {
  const auto local = slots_.at(shard).local.load();
  const auto known = (app_->has_workers ? newest_fetched_ : slots_[shard].fetched).load();
  auto stored = local ? local->stored_schema() : nullptr;
  // A replica that is catching up may have an older one.
  if (stored && (!known || stored->version >= known->version)) return stored;
  // A restore or a rescue may have lowered a worker app's version since it was fetched.
  if (stored && app_->has_workers && groups::read_local_time().monotonic_ms >= refetch_ms_ &&
      serving(shard, groups::group_entry::service::local_reads)) {
    return stored;
  }
  return known ? known : std::shared_ptr<const schema>(app_, &app_->schema);
}

// Only during an upgrade does each request to a shard on other nodes have to ask.
bool app_on_node::knows_schema(std::uint32_t shard) const {
  if (app_->has_workers) {
    // Its version can change at any time.
    const auto local = serving(shard, groups::group_entry::service::local_reads);
    return (local && local->stored_schema()) ||
           groups::read_local_time().monotonic_ms < refetch_ms_;
  }
  if (app_->oldest_version == app_->version) return true;
  const auto fetched = slots_.at(shard).fetched.load();
  return (fetched && fetched->version >= app_->version) ||
         serving(shard, groups::group_entry::service::local_reads);
}

void app_on_node::keep_schema(std::uint32_t shard, std::shared_ptr<const schema> fetched) {
  if (!app_->has_workers) return slots_[shard].fetched.store(std::move(fetched));
  const std::lock_guard lock(mutex_);
  const auto known = newest_fetched_.load();
  const auto now_ms = groups::read_local_time().monotonic_ms;
  if (known && fetched->version < known->version && now_ms < refetch_ms_) return;
  newest_fetched_.store(std::move(fetched));
  refetch_ms_ = now_ms + 1'000;
}

void app_on_node::fetch_schema(std::uint32_t shard, std::chrono::milliseconds timeout,
                               std::function<void(error)> done) {
  query(shard, schema_query{},
        {.timeout = timeout,
         .consistency = app_->has_workers ? consistency::linearizable : consistency::local},
        [self = shared_from_this(), shard, done = std::move(done)](const result& r) {
          if (!r) return done(r.error());
          if (r->data.size() == 0) {
            return done({error_code::no_leader, "the app is starting: it waits for a worker", {}});
          }
          auto decoded = decode_schema(r->data.view());
          if (!decoded) return done(decoded.error());
          self->keep_schema(shard, std::make_shared<const schema>(*std::move(decoded)));
          done({});
        });
}

// ---- requests ----------------------------------------------------------------------------------

std::optional<std::string> app_on_node::known_separator(std::string_view type) const {
  if (shard_count() == 1) return std::string();
  std::optional<std::string> separator;
  const auto has_type = [&](const schema* known) {
    if (known == nullptr || !known->actors.contains(type)) return false;
    separator = separator_of(*known, type);
    return true;
  };
  if (has_type(&app_->schema)) return separator;
  // Replicas first, because a fetched schema may be from before a restore.
  for (const auto& slot : slots_) {
    const auto local = slot.local.load();
    if (local && has_type(local->stored_schema().get())) return separator;
  }
  if (has_type(newest_fetched_.load().get())) return separator;
  for (const auto& slot : slots_) {
    if (has_type(slot.fetched.load().get())) break;
  }
  return separator;
}

std::uint32_t app_on_node::shard_of(const actor_address& actor) const {
  return durable::shard_of(actor.type, actor.key, shard_count(),
                           known_separator(actor.type).value_or(""));
}

bool app_on_node::may_be_outdated() const {
  bool may_differ = false;
  if (const auto directory = node_.directory.lock()) {
    directory->read([&](const placement::directory& known) {
      if (!known.reshardings.contains(app_->name)) return;
      may_differ =
          known.is_resharding(app_->name) || known.apps.at(app_->name).shard_count != shard_count();
    });
  }
  return may_differ;
}

completion app_on_node::across_resharding(completion done) {
  return [weak = weak_from_this(), done = std::move(done)](result r) {
    if (r || (r.error().code != error_code::unknown_group && !separator_named_by(r.error()))) {
      return done(std::move(r));
    }
    const auto self = weak.lock();
    // Without `self`, the app was resharded or removed, and the next attempt finds out which.
    if (self && !self->may_be_outdated()) return done(std::move(r));
    done(raft::unexpected(
        error{error_code::no_leader, "the app's shards have changed; try again", {}}));
  };
}

completion app_on_node::unless_outdated(error_code code, completion done) {
  return [weak = weak_from_this(), code, done = std::move(done)](result r) {
    const auto self = weak.lock();
    if (!r || (self && !self->may_be_outdated())) return done(std::move(r));
    done(raft::unexpected(error{code, "the app's shards are changing; try again", {}}));
  };
}

bool app_on_node::hold_list(std::uint32_t shard, const actors_query& query,
                            const query_options& options, completion& done) {
  const auto directory = node_.directory.lock();
  if (shard_count() == 1 || !directory) return false;
  bool is_loaded = false;
  bool is_resharded = false;
  directory->read([&](const placement::directory& known) {
    is_loaded = !known.nodes.empty();
    is_resharded = known.reshardings.contains(app_->name);
  });
  if (is_loaded && !is_resharded) return false;
  if (is_loaded && !may_be_outdated()) {
    list_for_client(*this, shard, query, options, std::move(done));
  } else {
    done(raft::unexpected(
        error{error_code::no_leader, "the app's shard count is not known yet; try again", {}}));
  }
  return true;
}

template <class Options, class Send>
void app_on_node::send_to_owner(std::uint32_t shard, const actor_address* actor,
                                const Options& options, completion done, Send send) {
  if (actor == nullptr) return send(shard, options, std::move(done));
  if (const auto separator = known_separator(actor->type)) {
    // The schema may have arrived since the caller chose the shard.
    if (!separator->empty()) {
      shard = durable::shard_of(actor->type, actor->key, shard_count(), *separator);
    }
    return send(shard, options, std::move(done));
  }
  fetch_schema(
      shard, options.timeout,
      [self = shared_from_this(), actor = *actor, rest = options, done = std::move(done),
       send = std::move(send),
       start_ms = groups::read_local_time().monotonic_ms](const error& why) mutable {
        if (why.code != error_code::ok) return done(raft::unexpected(why));
        const std::chrono::milliseconds used(groups::read_local_time().monotonic_ms - start_ms);
        rest.timeout = std::max(rest.timeout - used, std::chrono::milliseconds{1});
        send(self->shard_of(actor), rest, std::move(done));
      });
}

void app_on_node::propose(std::uint32_t shard, const shard_command& command,
                          const propose_options& options, completion done) {
  // It is meant for every shard, so it must not succeed on only some.
  if (actor_in(command) == nullptr) {
    if (may_be_outdated()) return done(raft::unexpected(being_resharded(app_->name)));
    done = unless_outdated(error_code::outcome_unknown, std::move(done));
  }
  send_to_owner(shard, actor_in(command), options, across_resharding(std::move(done)),
                [this, bytes = raft::bytes(encode(command))](
                    std::uint32_t owner, const propose_options& given, completion then) {
                  node_.propose(groups_.at(owner), bytes, given, std::move(then));
                });
}

void app_on_node::query(std::uint32_t shard, const shard_query& query, const query_options& options,
                        completion done) {
  if (lists_across_shards(query)) done = unless_outdated(error_code::no_leader, std::move(done));
  const auto run = run_in(query);
  send_to_owner(shard, run ? &*run : actor_in(query), options, across_resharding(std::move(done)),
                [this, bytes = raft::bytes(encode(query))](
                    std::uint32_t owner, const query_options& given, completion then) {
                  node_.query(groups_.at(owner), bytes, given, std::move(then));
                });
}

std::function<void()> app_on_node::poll(const std::string& account, const poll_query& query,
                                        const query_options& options, completion done) {
  const auto shard = shard_of(query.actor);
  if (query.wait_ms == 0) {
    this->query(shard, query, options, std::move(done));
    return {};
  }
  const auto wait = node_.begin_wait(account, app_->name, query, std::move(done));
  if (!wait) return {};
  send_to_owner(shard, &query.actor, options, across_resharding(wait->finisher()),
                [this, wait, bytes = raft::bytes(encode(shard_query{query}))](
                    std::uint32_t owner, const query_options& given, completion then) {
                  node_.query(groups_.at(owner), bytes, given, std::move(then), wait);
                });
  return wait->canceller();
}

void app_on_node::release_polls() {
  if (shared_.workers) shared_.workers->drain();
  node_.waits->drain();
  for (const auto& shard : local_shards()) shard->drain();
}

// ---- reports -----------------------------------------------------------------------------------

/// Replaces the overdue effects of each report by those of its shard.
void assign_overdue(std::vector<shard_report>& shards, const std::vector<overdue_effect>& overdue) {
  for (auto& report : shards) {
    report.overdue_effects.clear();
    for (const auto& one : overdue) {
      if (one.shard == report.shard) report.overdue_effects.push_back(one);
    }
  }
}

std::string app_on_node::problem() const {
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
  if (created_with != 0 && (app_->has_workers || created_with <= app_->shards_max)) {
    return being_resharded(app_->name).message;
  }
  if (created_with != 0) {
    return "the app was created with " + std::to_string(created_with) +
           " shards, but this program has " + std::to_string(app_->shard_count) +
           "; allow that count with shards() or shards_max()";
  }
  return obstacle;
}

app_report app_on_node::report() const {
  app_report r{.problem = problem(),
               .running_effects = shared_.effects->running()};
  r.waiting_polls = node_.waits->count_of(app_->name);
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

void app_on_node::survey(std::function<void(std::vector<shard_report>)> done) {
  struct reports {
    std::vector<shard_report> by_shard;
    std::vector<overdue_effect> overdue;
  };
  auto here = report();
  reports known{{}, local_effects({}).overdue};
  for (std::uint32_t shard = 0; shard < groups_.size(); ++shard) {
    known.by_shard.push_back(
        {.shard = shard,
         .problem = "no replica of " + groups_[shard] + std::string(codec::no_response_end)});
  }
  for (auto& one : here.shards) keep_better(known.by_shard, std::move(one));
  const actors::gather<reports> all(
      [done = std::move(done)](reports found) {
        assign_overdue(found.by_shard, found.overdue);
        done(std::move(found.by_shard));
      },
      std::move(known));
  if (!here.problem.empty()) return;
  ask_for_effects({}, [all](const effect_report& other) {
    all.update([&](reports& found) {
      found.overdue.insert(found.overdue.end(), other.overdue.begin(), other.overdue.end());
    });
  });
  const auto add = [all](const result& r) {
    if (!r) return;
    auto sent = decode_reports(r->data.view());
    if (!sent) return;
    all.update([&](reports& found) {
      for (auto& one : *sent) keep_better(found.by_shard, std::move(one));
    });
  };
  for (const auto& other : node_.nodes->others()) {
    node_.nodes->ask(other.node, app_part, raft::bytes(app_->name), std::chrono::seconds{1}, add);
  }
}

// ---- effects -----------------------------------------------------------------------------------

/// Until stop(), because an attempt can outlast its shard's leadership and its replica.
void app_on_node::watch_effects(caf::actor_system& system) {
  clock_ = node_.time;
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

void app_on_node::note_late_attempts() {
  for (const auto& [name, late] : shared_.effects->take_late_jobs(effect_pool::clock::now())) {
    actors::log_warning(
        "app {}: effect {} is overdue: {} attempts, such as that of ID {}, have exceeded its "
        "timeout of {} ms; each keeps one of its threads until the handler returns",
        app_->name, name, late.count, late.last.id, late.last.timeout.count());
    const std::lock_guard lock(mutex_);
    own_counters_.overdue_attempts[name] += late.count;
  }
}

effect_report app_on_node::local_effects(const std::vector<std::uint64_t>& ids) const {
  effect_report report{.overdue = shared_.effects->overdue(effect_pool::clock::now())};
  for (auto& one : report.overdue) one.node = node_.facts->self;
  if (ids.empty()) return report;
  std::vector<effect_progress> all;
  for (const auto& shard : local_shards()) shard->add_progress_to(all, ids);
  progress_by_id found;
  merge_progress(found, all);
  for (auto& [id, one] : found) report.progress.push_back(std::move(one));
  return report;
}

void app_on_node::ask_for_effects(const std::vector<std::uint64_t>& ids,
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

void app_on_node::progress_of_effects(const std::vector<std::uint64_t>& ids,
                                      const progress_callback& done) {
  const auto count = std::min<std::ptrdiff_t>(std::ssize(ids), page_items_max);
  const std::set<std::uint64_t> distinct(ids.begin(), ids.begin() + count);
  const std::vector<std::uint64_t> wanted(distinct.begin(), distinct.end());
  struct search {
    progress_by_id found;
    progress_callback done;  ///< empty once it has been called
  };
  const auto finish = [](search ended) {
    if (ended.done) actors::call_back(ended.done, std::move(ended.found));
  };
  const actors::gather<search> all(finish, {{}, done});
  // Does not wait for the other nodes once every effect is found.
  const auto add = [all, finish, size = std::ssize(wanted)](const effect_report& report) {
    finish(all.update([&](search& so_far) {
      merge_progress(so_far.found, report.progress);
      const auto attempted = std::ranges::count_if(
          so_far.found, [](const auto& one) { return is_attempted(one.second); });
      return attempted < size ? search{} : std::exchange(so_far, {});
    }));
  };
  const auto here = local_effects(wanted);
  add(here);
  if (std::ranges::count_if(here.progress, is_attempted) < std::ssize(wanted)) {
    ask_for_effects(wanted, add);
  }
}

// ---- the node's apps, of which its app_table is the only list ----------------------------------

std::shared_ptr<app_on_node> host_in(const groups::app_spec_ptr& app) {
  return app ? std::static_pointer_cast<app_on_node>(app->host) : nullptr;
}

bool is_waiting_poll(std::string_view request) {
  if (operation_of(request) != operation::poll) return false;
  const auto decoded = decode_query(request);
  const auto* const poll = decoded ? std::get_if<poll_query>(&*decoded) : nullptr;
  return poll != nullptr && poll->wait_ms != 0;
}

bool may_wait_for_worker(std::string_view request) {
  const auto what = operation_of(request);
  return what == operation::call || what == operation::query || is_waiting_poll(request);
}

void serve_app_reports(node::internals& parts) {
  auto respond = [weak = std::weak_ptr(parts.apps)](const raft::bytes& name,
                                                    const completion& done) {
    const auto apps = weak.lock();
    const auto app = apps ? host_in(apps->find(name.view())) : nullptr;
    const auto reports = app ? app->report().shards : std::vector<shard_report>{};
    done(response{raft::bytes(encode_reports(reports)), {}, {}});
  };
  parts.others->serve(std::string(app_part), std::move(respond));
}

groups::app_spec spec_of_app(const std::shared_ptr<app_on_node>& host, node::internals& parts) {
  const auto* const app = &host->definition();
  auto make_replica = [host, &parts](std::uint32_t index, raft::group_id id) {
    const auto shard = host->start_shard(index, parts.system());
    return groups::group_spec{
        .name = shard->group_name(),
        .id = id,
        .make_processor = groups::host_maker(shard->shard_processor(), parts.queries),
        .gate = shard};
  };
  serve_app_reports(parts);
  if (const auto workers = host->workers()) workers->start(parts.system());
  return {.name = app->name,
          .shard_count = app->shard_count,
          .versions = {app->oldest_version, app->version},
          .make_replica = std::move(make_replica),
          .host = host,
          .drain = [host] { host->release_polls(); },
          .stop = [host] { host->stop(); },
          .may_wait = app->has_workers ? may_wait_for_worker : is_waiting_poll,
          .shard_count_max = app->shards_max,
          .with_shard_count =
              [host, &parts](std::uint32_t count) {
                return spec_of_app(host->successor(count), parts);
              }};
}

}  // namespace

void host_worker_apps(node& on) {
  auto& parts = on.inside();
  parts.host_worker_apps([&parts, services = host_services::of(on)](const auto& registered) {
    auto app = std::make_shared<app_definition>();
    app->name = registered.name;
    app->shard_count = registered.shard_count;
    app->has_workers = true;
    return spec_of_app(std::make_shared<app_on_node>(app, services), parts);
  });
}

std::shared_ptr<hosted_app> find_app(node& on, const std::string& name) {
  return host_in(on.inside().apps->find(name));
}

std::vector<std::shared_ptr<hosted_app>> apps_of(node& on) {
  std::vector<std::shared_ptr<hosted_app>> apps;
  for (const auto& app : on.inside().apps->all()) {
    if (auto host = host_in(app)) apps.push_back(std::move(host));
  }
  return apps;
}

}  // namespace troupe::durable

namespace troupe {

error node::add(const app& added) {
  const auto definition = added.definition();
  if (!definition) return definition.error();
  durable::log_warnings(**definition);
  const auto host =
      std::make_shared<durable::app_on_node>(*definition, durable::host_services::of(*this));
  return internals_->add_app(durable::spec_of_app(host, *internals_));
}

}  // namespace troupe
