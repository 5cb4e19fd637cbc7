#include "groups/processing/processor_host.hpp"

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "actors/aside.hpp"
#include "actors/direct.hpp"
#include "actors/io_scheduler.hpp"
#include "groups/built_in_processor.hpp"
#include "groups/processing/actor_replica.hpp"
#include "groups/processing/hosted_processor.hpp"

namespace troupe::groups {
namespace {

/// The thread of an abandoned handler holds `busy` forever, so later hosts share another object.
void replace_if_abandoned(std::shared_ptr<served_processor>& served,
                          const actors::monitored_state& data) {
  const auto abandoned = data.monitor().abandoned_calls();
  if (abandoned == served->abandoned_calls) return;
  auto next = std::make_shared<served_processor>(served->object);
  next->abandoned_calls = abandoned;
  next->leading_term = served->leading_term.exchange({});
  ++served->newest_host;
  served = std::move(next);
}

struct host_state {
  static inline const char* name = "processor_host";
  std::shared_ptr<hosted_processor> hosted;
  std::optional<actor_replica> replica;
  bool loading = false;
  std::vector<std::function<void()>> after_loading;  ///< what came meanwhile, in order
};

using self_pointer = host_actor::stateful_pointer<host_state>;

void load(self_pointer self) {
  const auto& hosted = self->state.hosted;
  if (!hosted->served().loads_aside) {
    hosted->load();
    return;
  }
  self->state.loading = true;
  const auto loader = actors::spawn_aside(self->system(), [hosted] { hosted->load(); });
  self->request(loader, caf::infinite, actors::woken{})
      .then(
          [=](actors::woken) {
            self->state.loading = false;
            for (const auto& work : std::exchange(self->state.after_loading, {})) work();
          },
          [=](const caf::error& why) { self->quit(why); });
}

/// Does it now, or behind what came before it while the processor was loading.
template <class Work>
void when_loaded(self_pointer self, Work&& work) {
  if (!self->state.loading) return work();
  self->state.after_loading.emplace_back(std::forward<Work>(work));
}

caf::result<actors::apply_done> take(self_pointer self, const actors::apply_batch& job) {
  const auto answer = self->make_response_promise<actors::apply_done>();
  if (self->state.hosted->take_need_to_load()) load(self);
  if (self->state.loading) {
    when_loaded(self, [=] { self->state.replica->apply(job, answer); });
  } else {
    self->state.replica->apply(job, answer);  // without a copy of the batch
  }
  return answer;
}

void take(self_pointer self, actors::query_job& job) {
  if (!self->state.loading) return self->state.replica->query(job);
  const auto kept = std::make_shared<actors::query_job>(std::move(job));
  when_loaded(self, [=] { self->state.replica->query(*kept); });
}

host_actor::behavior_type make_host(self_pointer self, std::shared_ptr<served_processor> served,
                                    std::shared_ptr<query_pool> pool,
                                    std::shared_ptr<actors::monitored_state> data) {
  auto& s = self->state;
  if (served->never_blocks) actors::allow_direct_turns(*self);
  s.hosted = std::make_shared<hosted_processor>(std::move(served), std::move(data));
  s.replica.emplace(*self, s.hosted, std::move(pool), true);
  load(self);
  return {
      [=](const actors::apply_batch& job) { return take(self, job); },
      [=](actors::query_job& job) { take(self, job); },
      [=](const actors::leadership& l) {
        when_loaded(self, [=] { self->state.replica->role_changed(l.state); });
      },
      [=](own_reminder reminder) { self->state.replica->remind(reminder); },
  };
}

}  // namespace

processor_maker host_maker(std::shared_ptr<processor> p, std::shared_ptr<query_pool> pool) {
  // Shared by the copies of the function. A group's members start one after another.
  const auto current = std::make_shared<std::shared_ptr<served_processor>>(
      std::make_shared<served_processor>(std::move(p)));
  return [current, pool](caf::actor_system& system,
                         const std::shared_ptr<persistence::group_state>& state) {
    const auto data = actors::monitored_state::of(state);
    replace_if_abandoned(*current, *data);
    const auto served = *current;
    served->declare_options(*data);  // so that no command waits for the host's first turn
    const actors::spawns_as kind(served->never_blocks ? actors::actor_kind::internal
                                                      : actors::actor_kind::processor_host);
    if (!served->may_block) {
      return actors::processor_actor(system.spawn(make_host, served, pool, data));
    }
    actors::processor_actor host;
    actors::keeping_spare_threads(
        [&] { host = actors::spawn_blocking(system, make_host, served, pool, data); });
    return host;
  };
}

group_spec spec_of(const kind_definition& defined, const group_context& group,
                   const std::shared_ptr<query_pool>& pool) {
  group_spec spec;
  spec.name = group.name;
  spec.id = group.id;
  if (!defined.make) {
    defined.describe(group, pool, spec);
  } else if (auto made = defined.make(group)) {
    spec.is_built_in = dynamic_cast<const built_in_processor*>(made.get()) != nullptr;
    spec.make_processor = host_maker(std::move(made), pool);
  }
  return spec;
}

}  // namespace troupe::groups
