#include "groups/processing/processor_host.hpp"

#include <atomic>
#include <exception>
#include <mutex>

#include "actors/apply_command.hpp"
#include "actors/applying/monitored_state.hpp"
#include "actors/applying/processor_time.hpp"
#include "actors/aside.hpp"
#include "actors/direct.hpp"
#include "actors/io_scheduler.hpp"
#include "actors/logging.hpp"
#include "codec/prefetch.hpp"
#include "troupe/processor.hpp"

namespace troupe::groups {
namespace {

/// After this long the host commits what it has and lets others run.
constexpr std::chrono::milliseconds turn{5};
constexpr std::chrono::milliseconds stall_pause{5};

using host_actor =
    actors::processor_actor::extend<caf::reacts_to<actors::flush>, caf::reacts_to<actors::resume>>;

/// A batch that the store did not take yet.
struct stalled_batch {
  std::unique_ptr<persistence::state_write> write;
  persistence::applied_change change;
  actors::apply_done done;
  caf::typed_response_promise<actors::apply_done> answer;
  bool wants_next_due = false;
};

/// What hosts of one processor share: a host may be started again while its predecessor is still
/// inside apply.
struct served_processor {
  explicit served_processor(std::shared_ptr<processor> p)
      : object(std::move(p)),
        loads_aside(dynamic_cast<const troupe::loads_aside*>(object.get()) != nullptr),
        is_quick(dynamic_cast<const never_blocks*>(object.get()) != nullptr) {}

  const std::shared_ptr<processor> object;
  const bool loads_aside;
  const bool is_quick;  ///< it has asked to run on the I/O threads
  std::timed_mutex busy;
  actors::processor_time calls{*object};      ///< needs `busy`
  std::atomic<std::uint64_t> newest_host{0};  ///< the only one that still has something to say
  std::atomic<raft::term> leading_term{};     ///< none unless leader_stopped() is due
  std::uint32_t abandoned_calls = 0;  ///< the monitor's count when this was made
};

/// The thread of an abandoned handler holds `busy` forever, so later hosts share another object.
void replace_if_abandoned(std::shared_ptr<served_processor>& served,
                          const persistence::group_state& data) {
  const auto* monitored = dynamic_cast<const actors::monitored_state*>(&data);
  const auto abandoned = monitored == nullptr ? 0 : monitored->monitor().abandoned_calls();
  if (abandoned == served->abandoned_calls) return;
  auto next = std::make_shared<served_processor>(served->object);
  next->abandoned_calls = abandoned;
  next->leading_term = served->leading_term.exchange({});
  ++served->newest_host;
  served = std::move(next);
}

/// The processor for one of its hosts, and nobody else meanwhile. False when a newer host has it,
/// which may keep it for long while it loads.
class turn_with {
 public:
  turn_with(served_processor& served, std::uint64_t host) : busy_(served.busy, std::defer_lock) {
    // Whoever else is inside is an older host that leaves soon, or a newer one.
    while (served.newest_host == host && !busy_.try_lock_for(turn)) {
    }
    if (busy_ && served.newest_host != host) busy_.unlock();
  }
  explicit operator bool() const { return busy_.owns_lock(); }

 private:
  std::unique_lock<std::timed_mutex> busy_;
};

/// Thrown out of loaded() by a scan that ends early, which would otherwise look complete.
struct load_abandoned {};

/// The view that loaded() gets. Its scans end early once the host has been replaced or stopped, so
/// that neither a successor nor a stopping node waits for millions of keys.
class view_of_host final : public persistence::state_view {
 public:
  view_of_host(const state_view& whole, const served_processor& served, std::uint64_t host,
               actors::apply_monitor& monitor)
      : whole_(whole), served_(served), host_(host), monitor_(monitor) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    monitor_.note_step();
    return whole_.get(key);
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    whole_.scan(prefix, from, while_wanted(visit));
    if (!is_wanted()) throw load_abandoned{};
  }
  void scan_reverse(std::string_view prefix, std::string_view before,
                    const persistence::key_visitor& visit) const override {
    whole_.scan_reverse(prefix, before, while_wanted(visit));
    if (!is_wanted()) throw load_abandoned{};
  }
  [[nodiscard]] persistence::status read_status() const override { return whole_.read_status(); }

 private:
  [[nodiscard]] persistence::key_visitor while_wanted(const persistence::key_visitor& visit) const {
    return [this, &visit](auto key, auto value) {
      monitor_.note_step();
      return is_wanted() && visit(key, value);
    };
  }
  [[nodiscard]] bool is_wanted() const {
    return !served_.loads_aside || served_.newest_host == host_;
  }

  const state_view& whole_;
  const served_processor& served_;
  std::uint64_t host_;
  actors::apply_monitor& monitor_;
};

/// The view that the queries of one turn share, and what it is a view of.
struct shared_view {
  std::unique_ptr<persistence::state_view> view;
  std::shared_ptr<persistence::group_state> data;
  raft::log_index applied;
};

struct host_state {
  static inline const char* name = "processor_host";
  host_state() = default;
  ~host_state();
  std::shared_ptr<served_processor> served;
  std::uint64_t number = 0;  ///< of this host, among those of the processor
  std::shared_ptr<query_pool> pool;
  std::shared_ptr<actors::monitored_state> data;
  bool loading = false;
  std::vector<std::function<void()>> after_loading;  ///< what came meanwhile, in order
  std::optional<stalled_batch> stalled;
  shared_view viewed;
  bool has_strayed = false;  ///< the processor's memory is ahead of the store; see load()
};

using self_pointer = host_actor::stateful_pointer<host_state>;

/// Runs a hook; what it throws is logged, since nobody waits for an answer.
template <class Hook>
void run_hook(const actors::monitored_state& data, const char* which, Hook&& hook) {
  try {
    const actors::processor_call call(data.monitor(), actors::activity::hook);
    hook();
  } catch (const load_abandoned&) {
    actors::log_debug("loading a processor was cancelled because its replica exited");
  } catch (const std::exception& e) {
    data.monitor().note_exception(which, e.what());
  } catch (...) {
    data.monitor().note_exception(which, "not a std::exception");
  }
}

/// The caller has the turn.
void stop_leading(served_processor& served, const actors::monitored_state& data) {
  if (served.leading_term.exchange({}).is_none()) return;
  run_hook(data, "leader_stopped", [&] { served.object->leader_stopped(); });
}

host_state::~host_state() {
  // This cancels a load. If a newer host has taken over, that one calls leader_stopped().
  if (!served || !served->newest_host.compare_exchange_strong(number, number + 1)) return;
  if (!data || served->leading_term.load().is_none()) return;
  const turn_with last(*served, number + 1);
  if (last) stop_leading(*served, *data);
}

/// Lets the processor say what changed, before the answers do.
void tell_committed(const host_state& state, stalled_batch& batch) {
  auto& served = *state.served;
  const turn_with now(served, state.number);
  if (!now) return;
  run_hook(*state.data, "committed", [&] { served.object->committed(); });
  if (!batch.wants_next_due || !served.calls.is_timed()) return;
  run_hook(*state.data, "next_due",
           [&] { served.calls.find_due(*state.data->view(), batch.done.next_due); });
}

void commit(self_pointer self, stalled_batch batch) {
  batch.done.status = batch.write->commit(batch.change);
  if (batch.done.status.code() == persistence::status_code::stalled) {
    // The store is behind: this group waits, the scheduler's thread does not.
    self->state.data->monitor().note_step();
    self->state.stalled = std::move(batch);
    self->delayed_send(host_actor(self), stall_pause, actors::resume{});
    return;
  }
  self->state.has_strayed = !batch.done.status.ok();
  if (batch.done.status.ok()) tell_committed(self->state, batch);
  batch.answer.deliver(std::move(batch.done));
}

using apply_answer = caf::typed_response_promise<actors::apply_done>;

/// Reading the clock costs a tenth of a small command. So while commands are quick, it is read
/// after every few, and after each again once they are not.
class turn_clock {
 public:
  turn_clock(caf::actor_clock& source, std::size_t commands)
      : source_(source), commands_(commands), read_at_(source.now()), end_(read_at_ + turn) {}

  /// False after the last command.
  [[nodiscard]] bool is_up_after(std::size_t applied) {
    constexpr std::chrono::microseconds quick{20};
    constexpr std::size_t stride_max = 8;
    if (applied < next_reading_ || applied == commands_) return false;
    const auto before = std::exchange(read_at_, source_.now());
    stride_ = read_at_ - before < quick ? std::min(2 * stride_, stride_max) : 1;
    next_reading_ = applied + stride_;
    return read_at_ >= end_;
  }

 private:
  caf::actor_clock& source_;
  std::size_t commands_;
  clock::time_point read_at_;
  clock::time_point end_;
  std::size_t stride_ = 1;
  std::size_t next_reading_ = 1;
};

/// Applies for as long as a turn lasts, one command at the least, and none after one that could not
/// be applied.
void apply_some(self_pointer self, const actors::apply_batch& job, stalled_batch& batch) {
  auto& served = *self->state.served;
  const turn_with now(served, self->state.number);
  if (!now) {
    batch.done.status = {persistence::status_code::fenced, "the processor has another host"};
    return;
  }
  batch.done.replies.reserve(job.commands.size());
  turn_clock time(self->clock(), job.commands.size());
  for (std::size_t i = 0; i < job.commands.size(); ++i) {
    if (const auto ahead = i + codec::prefetch_distance; ahead < job.commands.size()) {
      codec::prefetch(job.commands[ahead].data.view());
    }
    batch.done.replies.push_back(actors::apply_command(
        job.commands[i], *batch.write, [&](const command& c, persistence::state_batch& data) {
          return served.calls.apply(c, data);
        }));
    const bool has_failed = !batch.done.replies.back().success && !batch.write->read_status().ok();
    if (has_failed || time.is_up_after(i + 1)) break;
  }
  batch.change = job.change_at(batch.done.replies.size());
  batch.done.applied = batch.change.index;
  batch.done.status = batch.write->read_status();
}

void apply(self_pointer self, const actors::apply_batch& job, const apply_answer& answer) {
  stalled_batch batch{job.data->begin(), {}, {}, answer, job.wants_next_due};
  batch.done.takes_it_again = true;
  apply_some(self, job, batch);
  if (batch.done.status.ok()) return commit(self, std::move(batch));
  // A command that failed alone left nothing behind, as every one that throws.
  const auto& replies = batch.done.replies;
  self->state.has_strayed = replies.size() > 1 || (!replies.empty() && replies.front().success);
  batch.answer.deliver(std::move(batch.done));
}

/// As the state is now; good until it changes, and at most until the queries that are queued
/// already have been answered: what is viewed cannot be cleaned up.
const persistence::state_view& view_now(self_pointer self,
                                        const std::shared_ptr<persistence::group_state>& data) {
  auto& viewed = self->state.viewed;
  const auto applied = data->applied();
  if (viewed.view && viewed.data == data && viewed.applied == applied) return *viewed.view;
  if (!viewed.view) actors::send(host_actor(self), actors::flush{});
  viewed = {data->view(), data, applied};
  return *viewed.view;
}

/// Answers for as long as a turn lasts, one query at the least. What is left comes again, behind
/// those who wait.
void answer(self_pointer self, actors::query_job& job) {
  auto& state = self->state;
  const auto& object = state.served->object;
  const auto end = self->clock().now() + turn;
  const persistence::state_view* view = nullptr;
  const actors::processor_call call(state.data->monitor(), actors::activity::query);
  for (auto q = job.queries.begin(); q != job.queries.end(); ++q) {
    const auto now = self->clock().now();
    if (now >= end && q != job.queries.begin()) {
      actors::query_job rest{
          {std::make_move_iterator(q), std::make_move_iterator(job.queries.end())}, job.data};
      return actors::send(host_actor(self), std::move(rest));
    }
    if (object->query_may_scan(q->request.view())) {
      state.pool->answer(object, std::move(*q), job.data);
      continue;
    }
    if (view == nullptr) view = &view_now(self, job.data);
    answer_query(*object, *q, *view, now, &state.data->monitor(), state.viewed.applied);
  }
}

void tell_leadership(const host_state& state, const member_state& now) {
  auto& served = *state.served;
  const turn_with here(served, state.number);
  if (!here) return;
  auto& object = *served.object;
  run_hook(*state.data, "member_changed", [&] { object.member_changed(now); });
  if (now.is_leader && now.term == served.leading_term.load()) return;
  stop_leading(served, *state.data);
  if (!now.is_leader) return;
  served.leading_term = now.term;
  run_hook(*state.data, "leader_started", [&] { object.leader_started(now.term); });
}

void run_loaded(served_processor& served, std::uint64_t host, const actors::monitored_state& data) {
  // Outside the hook, which would swallow a failure here and leave the processor unloaded.
  const auto view = data.view();
  run_hook(data, "loaded",
           [&] { served.object->loaded(view_of_host(*view, served, host, data.monitor())); });
}

/// After a batch that was not committed, the processor must rebuild what it keeps in memory.
void load(served_processor& served, std::uint64_t host, const actors::monitored_state& data) {
  const turn_with now(served, host);
  if (now) run_loaded(served, host, data);
}

/// A host that takes over from one that was ended: the processor leads nothing now.
void begin_again(served_processor& served, std::uint64_t host,
                 const actors::monitored_state& data) {
  const turn_with now(served, host);
  if (!now) return;
  stop_leading(served, data);
  run_loaded(served, host, data);
}

/// One of the two above.
using load_function = void (*)(served_processor&, std::uint64_t host,
                               const actors::monitored_state&);

void begin_aside(self_pointer self, load_function how) {
  auto& s = self->state;
  s.loading = true;
  const auto loader = actors::spawn_aside(
      self->system(),
      [served = s.served, host = s.number, how, data = s.data] { how(*served, host, *data); });
  self->request(loader, caf::infinite, actors::woken{})
      .then(
          [=](actors::woken) {
            self->state.loading = false;
            for (const auto& work : std::exchange(self->state.after_loading, {})) work();
          },
          [=](const caf::error& why) { self->quit(why); });
}

void begin(self_pointer self, load_function how) {
  auto& s = self->state;
  if (s.served->loads_aside) return begin_aside(self, how);
  how(*s.served, s.number, *s.data);
}

/// Does it now, or behind what came before it while the processor was loading.
template <class Work>
void when_loaded(self_pointer self, Work&& work) {
  if (!self->state.loading) return work();
  self->state.after_loading.emplace_back(std::forward<Work>(work));
}

caf::result<actors::apply_done> take(self_pointer self, const actors::apply_batch& job) {
  const auto answer = self->make_response_promise<actors::apply_done>();
  if (std::exchange(self->state.has_strayed, false)) begin(self, load);
  if (self->state.loading) {
    when_loaded(self, [=] { apply(self, job, answer); });
  } else {
    apply(self, job, answer);  // without a copy of the batch
  }
  return answer;
}

void take(self_pointer self, actors::query_job& job) {
  if (!self->state.loading) return answer(self, job);
  const auto kept = std::make_shared<actors::query_job>(std::move(job));
  when_loaded(self, [=] { answer(self, *kept); });
}

host_actor::behavior_type make_host(self_pointer self, std::shared_ptr<served_processor> served,
                                    std::shared_ptr<query_pool> pool,
                                    std::shared_ptr<persistence::group_state> data) {
  auto& s = self->state;
  s.served = std::move(served);
  s.number = ++s.served->newest_host;
  s.pool = std::move(pool);
  if (s.served->is_quick) actors::allow_direct_turns(*self);
  s.data = actors::monitored_state::of(data);
  begin(self, begin_again);
  return {
      [=](const actors::apply_batch& job) { return take(self, job); },
      [=](actors::query_job& job) { take(self, job); },
      [=](const actors::leadership& l) {
        when_loaded(self, [=] { tell_leadership(self->state, l.state); });
      },
      [=](actors::flush) { self->state.viewed = {}; },
      [=](actors::resume) {
        if (!self->state.stalled) return;
        auto again = std::move(*self->state.stalled);
        self->state.stalled.reset();
        commit(self, std::move(again));
      },
  };
}

}  // namespace

processor_maker host_maker(std::shared_ptr<processor> p, std::shared_ptr<query_pool> pool) {
  // Shared by the copies of the function. A group's members start one after another.
  const auto current = std::make_shared<std::shared_ptr<served_processor>>(
      std::make_shared<served_processor>(std::move(p)));
  return [current, pool](caf::actor_system& system,
                         const std::shared_ptr<persistence::group_state>& data) {
    replace_if_abandoned(*current, *data);
    const auto served = *current;
    if (served->calls.is_timed()) set_time_use(*data, actors::monitored_state::timing::timed);
    const actors::spawns_as kind(served->is_quick ? actors::actor_kind::internal
                                                  : actors::actor_kind::processor_host);
    if (!served->object->may_block()) {
      return actors::processor_actor(system.spawn(make_host, served, pool, data));
    }
    actors::processor_actor host;
    actors::keeping_spare_threads(
        [&] { host = actors::spawn_blocking(system, make_host, served, pool, data); });
    return host;
  };
}

}  // namespace troupe::groups
