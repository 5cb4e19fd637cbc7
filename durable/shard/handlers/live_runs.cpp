#include "durable/shard/handlers/live_runs.hpp"

#include <algorithm>
#include <set>
#include <stdexcept>
#include <utility>

#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/api/define_actor.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/encoding/unknown_fields.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/shard/handlers/admission.hpp"
#include "durable/shard/handlers/work_run.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/types/held_items.hpp"
#include "durable/workflow/held_runs.hpp"
#include "durable/workflow/live_run.hpp"
#include "durable/workflow/permits.hpp"
#include "durable/workflow/run_handlers.hpp"
#include "durable/workflow/schema_lookup.hpp"
#include "troupe/outcome.hpp"

namespace troupe::durable {
namespace {

constexpr std::size_t found_run_bytes_max = std::size_t{4} << 20U;
/// Further inboxes that were filled under an earlier version go to workers.
constexpr std::size_t offered_inboxes_max = 65'536;

std::string queued_run_key(run_queue queue, const actor_address& run) {
  auto key = row_key(row_kind::queued_run, queue);
  append_sized(key, run.type);
  return key.append(run.key);
}

/// One live run, for one command or query.
struct loaded_run {
  loaded_run(const actor_address& actor, std::string_view stored, live_backend& backend,
             const schema* earlier = nullptr)
      : state(stored.empty() ? live_state() : decode_or_fail<live_state>("the run", stored)),
        recorded(state.journal.view(), &backend),
        engine(actor, state, backend, recorded, earlier) {}

  /// The engine of an SDK has started it.
  [[nodiscard]] bool is_foreign() const {
    return !state.phase.empty() && state.journal.size() == 0;
  }

  live_state state;
  journal recorded;
  live_run engine;
};

/// Exact and plain JSON give different bytes for one input.
std::uint64_t hash_of_input(const schema& active, const work_item& item) {
  if (item.kind == work_kind::response || (item.name != "start" && item.name != live_child_name)) {
    return 0;
  }
  const auto& type = handler_in(active, item.actor.type, "start")->message;
  const bool is_valid = check_value(active, type, item.payload).code == error_code::ok;
  return codec::checksum64(is_valid ? without_partial_structs(active, type, item.payload) : "");
}

encoded_outcome handle_foreign(const work_item& item) {
  const auto name = "run " + item.actor.type + '/' + printable(item.actor.key);
  if (item.name == run_result_name || is_extended_start(item.name)) {
    return reject(name + " was started on its SDK's own engine, which lacks " + item.name);
  }
  if (item.kind == work_kind::request) {
    return reject(name + " already exists; give the child another key");
  }
  if (!item.sender.type.empty() || item.kind == work_kind::timer) {  // for an earlier run
    return std::string(encoded_nothing);
  }
  return reject(name + " was started on its SDK's own engine, which can only cancel or delete it");
}

std::string handle_limit(const work_item& item, std::string_view stored, live_backend& backend) {
  auto state = stored.empty() ? permit_state() : decode_or_fail<permit_state>("the limit", stored);
  const auto note = decode_or_fail<run_note>("the message", item.payload);
  const auto send = [&](const actor_address& to, std::string_view name, const run_note& sent) {
    backend.perform({.to = to, .name = std::string(name), .payload = encode_value(sent)});
  };
  const permit_sender grant = [&](const actor_address& run, const run_note& granted) {
    if (is_live_type(backend.active_schema(), run.type)) send(run, live_permit_name, granted);
  };
  const auto change = item.name == acquire_name ? &acquire_permit : &release_permit;
  if (change(state, backend, note, grant)) send(item.actor, release_name, {});
  return encode_value(state);
}

found_turns list_queued_runs(const run_scope& scope, run_queue queue, const std::string& from) {
  found_turns page;
  const auto prefix = row_key(row_kind::queued_run, queue);
  scope.view.scan(prefix, std::max(from, prefix), [&](auto key, auto value) {
    if (page.listed.size() == page_items_max) {
      page.next = key;
      return false;
    }
    page.listed.push_back(decode_row<actor_address>(value));
    return true;
  });
  const auto later = first_row(scope.view, row_kind::queued_run, queue + 1);
  page.next_queue = later ? number_in(later->first) : no_queue;
  return page;
}

}  // namespace

bool is_for_engine(const run_scope& scope, const work_item& item) {
  if (is_removed_type(scope.mode, scope.active, item.actor.type)) return true;  // which fails it
  return scope.mode.has_live_runs && is_live_type(scope.active, item.actor.type) &&
         is_for_engine(scope.active, scope.running(), item,
                       load_actor(scope.view, scope.shard, item.actor).state);
}

// ---- handler_run -------------------------------------------------------------------------------

template <class Command>
run_result handler_run::run_engine(const Command& command) {
  version_ = scope_.running().version;
  bytes_max_ = scope_.limits.entry_written_bytes_max;  // an append is stored and sent
  try {
    if (actor_.type == limit_type) return {.response = command(nullptr).value()};
    loaded_run run(actor_, record_.state, *this, scope_.earlier);
    // After going back, neither a resume nor a restart moves a run to an older version.
    if (supports(codec::feature::lossless_going_back)) {
      version_ = std::max(version_, run.state.version);
    }
    auto response = command(&run);
    if (!response) return {handler_report::result::rejected, as_final(std::move(response).error())};
    if (!run.is_foreign()) state_ = encode_value(run.state);
    charge(state_.size());
    return {.response = *std::move(response), .responds_later = run.engine.responds_later()};
  } catch (const handler_failure& e) {
    return {handler_report::result::failed, as_final({e.code(), e.what(), {}})};
  }
}

run_result handler_run::invoke_engine(const work_item& item) {
  if (is_removed_type(scope_.mode, scope_.active, actor_.type)) {
    return {handler_report::result::failed,
            {error_code::refused, "the app no longer has the type " + actor_.type, {}}};
  }
  return run_engine([&](loaded_run* run) -> encoded_outcome {
    if (run != nullptr && run->is_foreign()) return handle_foreign(item);
    const bool replaces = run != nullptr && run->engine.may_be_replaced_by(item);
    if (replaces) version_ = scope_.running().version;  // the old run's may be later
    if (run != nullptr && is_extended_start(item.name)) {
      const auto parts = parts_of_call(item.name, item.payload);
      const work_item start{.actor = actor_, .name = "start", .payload = parts.front().message};
      const auto signal = signal_in(parts);
      return run->engine.start(start.payload, hash_of_input(scope_.active, start), {},
                               {signal.name, signal.message}, is_start_again(item.name));
    }
    // A start that a later version has sent begins a run of the newest, unless the active one fits.
    if (run != nullptr && (run->state.phase.empty() || replaces) &&
        supports(codec::feature::lossless_going_back) && scope_.earlier != nullptr &&
        (item.name == "start" || item.name == live_child_name) &&
        !lacked_for_item(scope_.view, scope_.mode, *scope_.earlier, item).empty()) {
      version_ = scope_.active.version;
    }
    if (run != nullptr) return run->engine.handle(item, hash_of_input(scope_.active, item));
    state_ = handle_limit(item, record_.state, *this);
    return std::string(encoded_nothing);
  });
}

run_result handler_run::adopt_append(const finished_turn& done) {
  return run_engine([&](loaded_run* run) -> encoded_outcome {
    if (run == nullptr || run->is_foreign()) return std::string(encoded_nothing);
    return run->engine.finish_turn(done);
  });
}

void handler_run::commit_run_change(shard_write& w) {
  if (!run_change_) return;
  if (const auto& change = *run_change_; change.was_queue != change.queue) {
    if (change.was_queue != no_queue) w.batch.erase(queued_run_key(change.was_queue, actor_));
    if (change.queue != no_queue) {
      w.batch.put(queued_run_key(change.queue, actor_), encode_fields(actor_));
    }
  }
  w.summary.turns.runs.push_back(*std::move(run_change_));
}

// ---- work_run ----------------------------------------------------------------------------------

void work_run::finish_run_turn(const finished_turn& done) {
  const auto& actor = done.basis.actor;
  if (is_skipped_ || check_own_address(scope_, active_, actor).code != error_code::ok ||
      !is_live_type(active_, actor.type) || written_bytes_ >= w_.limits.entry_written_bytes_max) {
    return w_.summary.turns.runs.push_back({.run = actor, .lease = done.lease, .is_stale = true});
  }
  const std::string no_caller;
  handler_run run(scope_, actor, no_caller, handlers_++);
  const auto result = run.adopt_append(done);
  // Its lease runs out, and the worker then sends it again.
  if (result.how == handler_report::result::returned &&
      reason_to_wait(w_, run, {.actor = actor}, 0, false) != pause_reason::none) {
    return;
  }
  conclude(run, result,
           {.actor = actor, .name = std::string(live_prefix), .kind = work_kind::message});
  // Otherwise the worker would send the same append for ever.
  if (result.how == handler_report::result::failed && !done.results.empty() &&
      done.results.front().how == result_kind::returned) {
    finish_run_turn({done.basis, done.lease, {{result_kind::failed, result.failure}}});
  }
}

void work_run::decline_offers() {
  std::set<actor_address> runs;
  for (const auto& change : w_.summary.turns.runs) {
    if (change.has_offers) {
      runs.insert(change.run);
    } else if (!change.is_stale) {
      runs.erase(change.run);
    }
  }
  for (const auto& run : runs) {
    // An exception undoes the entry, without which the worker would begin without a permit.
    const auto why = order_run(run, run_order::decline_offers, live_prefix);
    if (why.code != error_code::ok) throw std::runtime_error(why.message);
  }
}

error work_run::order_run(const actor_address& actor, std::string_view order,
                          std::string_view name) {
  const bool is_live = w_.mode.has_workers && is_live_type(active_, actor.type);
  const auto* const type = scope_.app.find_actor(actor.type);
  const auto* const wake = type == nullptr ? nullptr : type->find_handler(wake_name);
  if (!active_.actors.at(actor.type).is_workflow) {
    return {error_code::invalid_argument, actor.type + " is not a workflow", {}};
  }
  if (!is_live && wake == nullptr) {
    return {error_code::refused,
            "the runs of " + actor.type +
                " are on their SDK's own engine, which can only cancel or delete them",
            {}};
  }
  const std::string no_caller;
  handler_run run(scope_, actor, no_caller, handlers_++);
  const work_item item{
      .actor = actor, .name = std::string(live_wake_name), .payload = std::string(order)};
  const auto result =
      is_live ? run.invoke_engine(item) : run.invoke(*type, *wake, {.message = order});
  if (result.how != handler_report::result::returned) return result.failure;
  conclude(run, result, {.actor = actor, .name = std::string(name)});
  return {};
}

// ---- queries -----------------------------------------------------------------------------------

found_turns read_run_turns(const run_scope& scope, const turn_search& search) {
  if (search.list_from) return list_queued_runs(scope, search.queue.value_or(0), *search.list_from);
  found_turns out;
  const std::string no_caller;
  for (std::size_t bytes = 0; out.searched < search.runs.size() && bytes < found_run_bytes_max;) {
    const auto& wanted = search.runs[out.searched++];
    bool is_paused = is_paused_with_type(scope.view, scope.shard.status, wanted.run);
    if (!is_paused && scope.shard.status.backlogs.paused(pause_reason::by_operator).count > 0) {
      const auto own = find_backlog(scope.view, wanted.run);
      is_paused = own && own->pause == pause_reason::by_operator;
    }
    handler_run backend(scope, wanted.run, no_caller, 0);
    try {
      loaded_run run(wanted.run, backend.state(), backend);
      if (is_paused && !run.engine.has_attempts_to_report()) continue;
      auto next = run.engine.read_turn(wanted.absent);
      if (!next) continue;
      if (scope.mode.supports(codec::feature::lossless_going_back)) {
        next->read.state =
            encode_fields(run_versions{version_of_queue(next->facts.queue), scope.running().version,
                                       scope.active.version, next->facts.has_attempts});
      }
      bytes += out.turns.emplace_back(std::move(next->read)).bytes();
      out.runs.push_back(std::move(next->facts));
    } catch (const handler_failure&) {
      continue;  // its journal is damaged, as its status says, and must not hold up the others
    }
  }
  return out;
}

call_reply answer_for_run(const run_scope& scope, const work_item& query) {
  handler_run run(scope, query.actor, query.caller, 0);
  auto result = run.invoke_engine(query);
  return {.failure = failure_for_client(result, scope.mode),
          .value = std::move(result.response),
          .cursor = scope.shard.cursor,
          .revision = run.revision(),
          .position = scope.shard.status.position};
}

void offer_inboxes_to_engine(shard_write& w, const schema& active) {
  std::vector<actor_address> waiting;
  for (const auto& [name, type] : active.actors) {
    if (w.record.status.backlogs.inboxes.count == 0 || !is_live_type(active, name)) continue;
    auto prefix = row_key(row_kind::backlog);
    append_sized(prefix, name);
    w.batch.scan(prefix, prefix, [&](auto /*key*/, auto value) {
      if (auto own = decode_row<backlog>(value); own.inbox.count > 0) {
        waiting.push_back(std::move(own.actor));
      }
      return waiting.size() < offered_inboxes_max;
    });
  }
  for (const auto& actor : waiting) add_turn(w, actor);
}

}  // namespace troupe::durable
