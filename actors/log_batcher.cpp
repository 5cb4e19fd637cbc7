#include "actors/log_batcher.hpp"

#include <utility>

#include "actors/direct.hpp"

namespace troupe::actors {
namespace {

struct batcher_state {
  static inline const char* name = "log_batcher";
  batcher_state() = default;
  batch_writer_actor writer;
  append_jobs collected;
};

using batcher_self = log_writer_actor::stateful_pointer<batcher_state>;

void pass_collected(batcher_state& state) {
  if (!state.collected.jobs.empty()) send(state.writer, std::exchange(state.collected, {}));
}

log_writer_actor::behavior_type make_batcher(batcher_self self, batch_writer_actor writer) {
  allow_direct_turns(*self);
  self->state.writer = std::move(writer);
  self->link_to(self->state.writer);
  return {
      [=](append_job& job) {
        auto& jobs = self->state.collected.jobs;
        if (jobs.empty()) send(log_writer_actor(self), flush{});
        jobs.push_back(std::move(job));
      },
      [=](flush) { pass_collected(self->state); },
      [=](load_job& job) -> caf::result<loaded_member> {
        pass_collected(self->state);
        return self->delegate(self->state.writer, std::move(job));
      },
  };
}

}  // namespace

log_writer_actor spawn_log_batcher(caf::actor_system& system, batch_writer_actor writer) {
  return system.spawn(make_batcher, std::move(writer));
}

}  // namespace troupe::actors
