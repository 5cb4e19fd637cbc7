// The parts of work_run that make actors follow the pause of their type.
//
// The command only changes the shard's status, which stops all turns at once. Deliver entries then
// *review* the actors that have work, a batch at a time: after a pause, runs give up their permits,
// and after a resume, actors get their turns. Any other run is paused when work reaches it. So the
// cost grows with the waiting work, and not with the number of actors.
#include <algorithm>
#include <utility>
#include <vector>

#include "durable/shard/handlers/work_run.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/type_pauses.hpp"
#include "durable/workflow/live_schema.hpp"

namespace troupe::durable {
namespace {

bool has_workflow_named(const schema& active, const std::string& type) {
  const auto found = active.actors.find(type);
  return found != active.actors.end() && found->second.is_workflow;
}

}  // namespace

void work_run::pause_with_type(const actor_address& actor) {
  if (!is_type_paused(w_.record.status, actor.type) || !has_workflow_named(active_, actor.type)) {
    return;
  }
  const auto key = row_key(row_kind::paused_run, actor);
  if (w_.batch.get(key) || load_actor(w_.batch, w_.record, actor).revision == 0) return;
  w_.batch.put(key, encode_fields(actor));  // first, because the order leads back here
  static_cast<void>(order_run(actor, run_order::pause_with_type));
}

void work_run::resume_with_type(const actor_address& actor) {
  const auto key = row_key(row_kind::paused_run, actor);
  const bool was_paused = w_.batch.get(key).has_value();
  if (was_paused) w_.batch.erase(key);
  if (backlog_of(w_, actor).pause == pause_reason::by_operator) return;
  add_turn(w_, actor);
  if (!has_workflow_named(active_, actor.type)) return;
  // Any order reports a live run to the dispatcher, which forgets a run that gets no turn.
  if (was_paused || w_.mode.has_live_runs) {
    static_cast<void>(order_run(actor, was_paused ? run_order::unpause : std::string_view()));
  }
}

std::optional<std::string> work_run::review_rows(const type_pause& pause, row_kind kind) {
  const auto prefix = row_key(kind);
  const auto from = std::max(pause.review_from.value_or(""), prefix);
  if (!from.starts_with(prefix)) return std::nullopt;
  // Half of the budget is left to the work of other types.
  const auto rows_max = w_.limits.entry_handlers_max / 2 + 1;
  std::vector<std::pair<std::string, actor_address>> page;
  w_.batch.scan(prefix, from, [&](std::string_view key, std::string_view value) {
    page.emplace_back(key, codec::field_reader(value).read<actor_address>());
    return page.size() <= rows_max;
  });
  for (std::size_t i = 0; i < page.size(); ++i) {
    const auto& [key, actor] = page[i];
    if (i == rows_max || !has_budget()) return key;
    if (!covers_type(pause, actor.type)) continue;
    is_type_paused(w_.record.status, actor.type) ? pause_with_type(actor) : resume_with_type(actor);
  }
  return std::nullopt;
}

void work_run::review_type_pauses() {
  for (auto& pause : w_.record.status.type_pauses) {
    if (!pause.review_from) continue;
    std::optional<std::string> next;
    // In the order of their keys. Each value starts with an actor's address.
    for (const auto kind : {row_kind::paused_run, row_kind::queued_run, row_kind::backlog}) {
      if (!next) next = review_rows(pause, kind);
    }
    pause.review_from = std::move(next);
    return;
  }
}

}  // namespace troupe::durable
