#include "durable/testing/explore/app_monitor.hpp"

#include <memory>
#include <utility>

#include "durable/encoding/schema_builder.hpp"
#include "durable/shard/storage/rows.hpp"
#include "durable/testing/explore/entry_text.hpp"

namespace troupe::durable::explorer {
namespace {

std::vector<const type_info*> declared_types(const app_definition& app) {
  std::vector<const type_info*> types;
  for (const auto& [name, effect] : app.effects) {
    types.insert(types.end(), {&effect.request(), &effect.result()});
  }
  for (const auto& [name, actor] : app.actors) {
    types.insert(types.end(), {&actor.state(), &actor.event()});
    for (const auto& [message, handler] : actor.handlers) {
      types.insert(types.end(), {&handler.message(), &handler.result()});
    }
  }
  return types;
}

/// Only those that the app writes, because a test program may hold other apps too.
std::vector<const type_info*> row_types_named(const std::string& name) {
  std::vector<const type_info*> types;
  for (const auto type : row_types_of_program()) {
    try {
      if (name_of(schema_type_of(type())) == name) types.push_back(&type());
    } catch (const std::exception&) {
      // An invalid type, which no handler can have written.
    }
  }
  return types;
}

}  // namespace

app_monitor::app_monitor(const scenario& declared, const testing::explore_options& options,
                         timeline& events)
    : declared_(declared),
      options_(options),
      events_(events),
      shards_(declared.first().shard_count) {
  for (const auto& one : declared.programs) check_fields(declared_types(*one->definition));
}

void app_monitor::fail(finding found) {
  if (!failure_) failure_ = std::move(found);
  events_.close();
}

void app_monitor::observe(committed_entry entry) {
  const auto kept = std::make_shared<const committed_entry>(std::move(entry));
  shards_[kept->shard] = kept->summary.status;
  const auto& described = declared_.at(kept->summary.status.version).schema;
  for (const auto& ran : kept->summary.handlers) {
    const auto stored = states_.find(ran.actor);
    events_.add([&described, kept, &ran, old = stored == states_.end() ? "" : stored->second] {
      return describe_handler(described, *kept, ran, old);
    });
    covered_.note(address_text(ran.actor), ran.actor.type + '.' + ran.name +
                                               (ran.has_changed ? '+' : '=') +
                                               std::to_string(static_cast<int>(ran.how)));
    observe_actor(*kept, ran.actor);
    if (++handlers_ > options_.handlers_max) {
      fail({"never drains", "it ran more than " + std::to_string(options_.handlers_max) +
                                " handlers (explore_options::handlers_max)"});
    }
  }
  for (const auto& [key, value] : kept->rows) observe_row(*kept, key, value);
}

void app_monitor::observe_actor(const committed_entry& entry, const actor_address& actor) {
  const auto row = entry.rows.find(actor_key(actor.type, actor.key));
  if (row == entry.rows.end()) return;
  if (!row->second) {
    states_.erase(actor);
    workflows_.erase(actor);
    return;
  }
  auto record = decode_row<actor_record>(*row->second);
  const auto* type = declared_.last().find_actor(actor.type);
  if (type != nullptr && type->is_workflow) {
    workflows_[actor] = decode_or_fail<workflow_state>("the run", record.state);
  }
  check_invariants(actor, record.state, record.version);
  states_[actor] = std::move(record.state);
}

void app_monitor::check_invariants(const actor_address& actor, const std::string& state,
                                   std::uint32_t version) {
  const auto* type = declared_.at(version).find_actor(actor.type);
  for (const auto& one : declared_.invariants) {
    if (failure_ || type == nullptr || one.state != &type->state()) continue;
    std::string thrown;
    try {
      if (one.holds(actor.key, state)) continue;
    } catch (const std::exception& e) {
      thrown = std::string("; the invariant threw: ") + e.what();
    }
    const auto& described = declared_.at(version).schema;
    fail({"breaks \"" + one.name + '"',
          address_text(actor) +
              value_text(described, described.actors.at(actor.type).state, state) + thrown});
  }
}

void app_monitor::observe_row(const committed_entry& entry, const std::string& key,
                              const std::optional<std::string>& value) {
  const auto kind = static_cast<row_kind>(key.front());
  if (kind == row_kind::timer || kind == row_kind::delayed) {
    const auto old = timers_.extract(key);
    if (old && old.mapped().time_ms <= entry.summary.status.now_ms) {
      ++timer_runs_[old.mapped().actor];
    }
    if (value) timers_[key] = decode_row<work_item>(*value);
  } else if (kind == row_kind::effect) {
    effects_.erase(key);
    if (value) effects_[key] = decode_row<work_item>(*value);
  } else if (kind == row_kind::dead_letter && value) {
    const auto letter = decode_row<work_item>(*value);
    const auto why = address_text(letter.actor) + ": " + letter.reason.message;
    if (options_.allow_dead_letters) {
      return events_.add_note("dead letter: " + letter.name + " of " + why);
    }
    fail({"leaves a dead letter of " + letter.actor.type + '.' + letter.name, why});
  } else if (kind == row_kind::table_type && value && number_in(key) != 0) {
    check_fields(row_types_named(*value));
  }
}

void app_monitor::check_fields(std::vector<const type_info*> types) {
  for (const auto* type : structs_in(std::move(types))) {
    if (type->warning.empty()) continue;
    fail({"loses an unlisted field of " + std::string(type->name), type->warning});
  }
}

void app_monitor::check_workflows() {
  for (const auto& [actor, run] : workflows_) {
    if (run.phase != "stuck" || options_.allow_stuck_workflows) continue;
    fail({"leaves a run of " + actor.type + " stuck", address_text(actor) + ": " + run.error});
  }
}

std::vector<const work_item*> app_monitor::timers(int runs_max) const {
  std::vector<const work_item*> found;
  for (const auto& [key, timer] : timers_) {
    const auto runs = timer_runs_.find(timer.actor);
    if ((runs == timer_runs_.end() ? 0 : runs->second) >= runs_max) continue;
    const auto run = workflows_.find(timer.actor);
    const bool has_ended = run != workflows_.end() &&
                           (run->second.phase == "completed" || run->second.phase == "failed");
    if (!has_ended) found.push_back(&timer);
  }
  return found;
}

}  // namespace troupe::durable::explorer
