// The parts of live_run that give a worker its records, and check and append those that it returns.
#include <algorithm>
#include <utility>

#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/protocol_fields.hpp"
#include "durable/rate_limit.hpp"
#include "durable/trace_link.hpp"
#include "durable/workflow/live_run.hpp"
#include "durable/workflow/permits.hpp"
#include "durable/workflow/run_progress.hpp"
#include "durable/workflow/schema_lookup.hpp"
#include "durable/workflow/step_search.hpp"

namespace troupe::durable {

void fields(auto& f, codec::is<journal_position> auto& m) {
  f("records", m.records);
  f("segment", m.end.segment);
  f("offset", m.end.offset);
  f("check", m.check);
}

namespace {

// A page ends with the record that reaches one of these.
constexpr std::size_t run_page_bytes_max = std::size_t{1} << 20U;
constexpr std::size_t run_page_records_max = 16'384;
/// For a worker to replay a journal, or to begin the attempts that are ready.
constexpr std::uint64_t run_turn_timeout_ms = 30'000;

// What is left after one step has failed at the limit.
constexpr std::size_t reserved_steps = 1000;
constexpr std::size_t reserved_bytes = std::size_t{8} << 20U;
constexpr std::size_t check_bytes_max = 64;

/// read_append() starts the error for an append that it rejects in the same way.
constexpr std::string_view invalid_records_start = "the worker's records are invalid: ";

/// An append breaks a rule. The records before that one count.
struct broken_rule {
  std::string why;
};

void require_rule(bool holds, const char* otherwise) {
  if (!holds) throw broken_rule{otherwise};
}

void count_failed_attempt(ended_attempts& attempts, const run_record& failure) {
  const auto cause = static_cast<failure_cause>(failure.how);
  if (cause != failure_cause::not_begun) ++attempts.failed;
  // Below level 5 a worker states no cause, and retries a timeout without a pause.
  attempts.has_timeout = attempts.has_timeout || cause == failure_cause::timeout ||
                         (cause == failure_cause::unstated && failure.ms == 0);
}

void count_last_attempt(ended_attempts& attempts, step_state how) {
  if (how == step_state::completed) ++attempts.returned;
  if (how == step_state::failed) ++attempts.rejected;
  if (how == step_state::uncertain) ++attempts.failed;
}

/// The error, if the records make the run stuck.
std::optional<std::string_view> why_stuck(std::string_view records) {
  codec::field_reader in(records);
  while (in.ok() && in.bytes_left() > 0) {
    const auto record = read_record(in);
    if (record.kind == record_kind::end && record.how == as_how(run_ending::stuck)) {
      return record.value;
    }
  }
  return std::nullopt;
}

}  // namespace

// ---- turns -------------------------------------------------------------------------------------

std::uint64_t live_run::check_of(const journal_position& position) {
  return codec::checksum64(journal_.segment(position.end.segment).substr(0, position.end.offset),
                           std::to_string(position.records));
}

std::optional<live_run::next_turn> live_run::read_turn(std::string_view absent_worker) {
  if (state_.phase.empty() || queue() == no_queue) return std::nullopt;
  const bool is_for_owner = is_owned() && live_.worker != absent_worker;
  const auto& header = journal_.header();
  const auto now_ms = static_cast<std::uint64_t>(backend_.now_ms());
  run_page page{
      .owner = is_for_owner ? live_.owner : 0,
      .seed = hex_of_number(header.seed_high) + hex_of_number(header.seed_low),
      .version = state_.version,
      .earlier_version = live_.earlier_version,
      .timeout_ms = std::max(run_turn_timeout_ms, is_for_owner ? live_.owned_until_ms - now_ms : 0),
      .trace = live_.trace};
  auto at = is_for_owner ? live_.seen : journal_position{};
  std::size_t count = 0;
  for (auto index = at.end.segment; index <= journal_.last_segment() && !page.has_more; ++index) {
    const auto records = journal_.segment(index);
    codec::field_reader in(records.substr(index == at.end.segment ? at.end.offset : 0));
    while (in.bytes_left() > 0) {
      auto record = read_record(in);
      if (!in.ok()) fail_as_damaged(in.error().what);
      if (at.records == 0 && backend_.supports(codec::feature::extended_records)) {
        record.flags |= record_flag::level_5;
      }
      if (at.records == 0 && backend_.supports(codec::feature::run_endings)) {
        record.flags |= record_flag::level_6 | (is_unfinished() ? 0 : record_flag::has_ended);
      }
      if (at.records == 0 && backend_.supports(codec::feature::strict_runs)) {
        record.flags |= record_flag::level_7 | (is_strict() ? record_flag::strict : 0);
      }
      const bool is_own = is_for_owner && at.records >= live_.records_before_owner &&
                          record.has(record_flag::by_worker);
      const bool is_sent = !is_own && record.kind != record_kind::end;
      // Only for a record that it lacks, because nothing else gives the worker another turn.
      page.has_more =
          is_sent && (count == run_page_records_max || page.records.size() >= run_page_bytes_max);
      if (page.has_more) break;
      at = {at.records + 1, {index, static_cast<std::uint32_t>(records.size() - in.bytes_left())}};
      if (!is_sent) continue;
      add_to_page(page.records, at.records, record);
      ++count;
    }
  }
  at.check = check_of(at);
  page.position = encode_fields(at);

  next_turn next{{.basis = {.actor = run_,
                            .first = first_item_of_run,
                            .items = 1,
                            .revision = is_for_owner ? live_.appends : 0,
                            .digest = live_.head},
                  .now_ms = now_ms},
                 {queue() == attempts_queue ? queue_for(needed_version(), false) : queue(),
                  is_for_owner ? live_.worker : "", count > 0,
                  is_for_owner && !live_.running.empty(), page.timeout_ms}};
  next.read.items.push_back(
      {.kind = item_kind::run, .name = "run", .payload = encode_turns(page), .time_ms = now_ms});
  return next;
}

bool live_run::is_in_journal(const journal_position& position) {
  return position.end.segment <= journal_.last_segment() &&
         position.end.offset <= journal_.segment(position.end.segment).size() &&
         position.check == check_of(position);
}

encoded_outcome live_run::finish_turn(const finished_turn& done) {
  change_.lease = done.lease;
  const auto& basis = done.basis;
  const bool is_terminated = journal_.totals().is_terminated;
  if (state_.phase.empty() || (is_terminated && live_.owner == 0) || basis.digest != live_.head ||
      done.results.empty()) {
    shard_.report({.run = run_, .lease = done.lease, .is_stale = true});
    return unchanged();
  }
  if (is_terminated && basis.revision == 0) {
    remove_owner();
    return save();
  }
  const auto& result = done.results.front();
  const bool is_too_old =
      result.how == result_kind::retry || (basis.revision == 0 && basis.version < needed_version());
  if (is_too_old && backend_.supports(codec::feature::lossless_going_back)) {
    hold(basis.version);
    return save();
  }
  if (std::exchange(live_.is_held, false)) review_steps();
  const auto sent = decode_turns<run_append>(result.value);
  if (result.how != result_kind::returned || !sent) {
    give_up(result.how != result_kind::returned ? result.failure.message : sent.error().message,
            result.how == result_kind::lost ? state_.version : basis.version);
    remove_owner();
    return save();
  }
  const auto position = decode_fields<journal_position>(sent->position);
  if (!position && (!sent->releases || !sent->records.empty())) {
    give_up(std::string(why_stuck(sent->records).value_or("the worker's append has no position")),
            basis.version);
    remove_owner();
    return save();
  }
  const bool had_attempts = !live_.running.empty();
  if (basis.revision == 0) {
    if (had_attempts) live_.has_last_append = false;  // a pause also holds back lost attempts
    live_.running.clear();  // their steps keep their permits, as the new owner has read
    remove_owner();
    live_.owner = done.lease;
    live_.worker = sent->worker;
    live_.records_before_owner = journal_.totals().records;
  }
  // Otherwise the worker has seen records that a restore has discarded.
  const bool has_position = position && is_in_journal(*position);
  if (has_position) {
    live_.seen = *position;
    append(*sent, basis.version);
  }
  live_.has_last_append = false;
  if (!has_position || sent->releases) {
    live_.has_news = true;
    remove_owner();
  }
  if (basis.revision == 0 && had_attempts && state_.phase == run_phase::stuck) review_steps();
  return save();
}

void live_run::hold(std::uint32_t worker_version) {
  if (worker_version >= needed_version()) {
    live_.oldest_reader = worker_version + 1;
    if (std::exchange(live_.needs_own_version, false)) {
      become_stuck("only a fix and resume can help, because version " +
                   std::to_string(worker_version) +
                   " lacks a field that the run has received. Until then, " + state_.error);
    }
  }
  remove_owner();
  live_.is_held = state_.phase != run_phase::stuck;
  review_steps();  // other runs need its permits
}

void live_run::append(const run_append& sent, std::uint32_t worker_version) {
  const auto now_ms = static_cast<std::uint64_t>(backend_.now_ms());
  const bool has_whole_journal = live_.seen.records >= live_.records_before_owner;
  live_.head = backend_.random();
  live_.has_news = sent.has_more || !has_whole_journal || live_.seen.records < live_.last_news;
  if (live_.seen.records >= live_.last_news) live_.has_declined = false;
  if (sent.keeps_version && live_.earlier_version != 0) state_.version = live_.earlier_version;
  const bool has_replayed = live_.records_before_owner >= live_.last_resume &&
                            (!sent.records.empty() || (!live_.has_news && !sent.releases));
  if (sent.keeps_version || has_replayed) live_.earlier_version = 0;
  // As for any chain of handlers, a trace does not follow a run for ever.
  const auto& header = journal_.header();
  if (journal_.totals().steps < trace_depth_max && header.restarted_ms == header.started_ms) {
    shard_.set_trace(live_.trace);
  }
  if (++live_.appends == 1 && state_.phase == run_phase::stuck && !why_stuck(sent.records)) {
    set_phase(run_phase::running);
    live_.needs_own_version = false;
    review_steps();
  }
  codec::field_reader in(sent.records);
  try {
    for (std::size_t count = 0; in.bytes_left() > 0 && live_.owner != 0; ++count) {
      const auto record = read_record(in);
      require_rule(in.ok() && count <= append_records_max, "its records cannot be read");
      append_record(record, worker_version);
    }
  } catch (const broken_rule& broken) {
    give_up(std::string(invalid_records_start) + broken.why, worker_version);
    remove_owner();
  }
  const auto idle_until_ms = now_ms + ownership_ms;
  live_.owned_until_ms =
      live_.running.empty() ? idle_until_ms : std::max(live_.owned_until_ms, idle_until_ms);
}

// ---- records -----------------------------------------------------------------------------------

void live_run::append_record(run_record record, std::uint32_t worker_version) {
  if (journal_.totals().is_terminated && backend_.supports(codec::feature::held_permits)) {
    return note_returned_attempt(record);
  }
  record.flags |= record_flag::by_worker;
  if (record.kind != record_kind::deliver) record.time_ms = backend_.now_ms();
  require_rule(record.value.size() <= value_bytes_max, "a value has more than 1048576 bytes");
  if (record.kind == record_kind::step) return start_step(record);
  if (record.kind == record_kind::event && record.name == progress_name &&
      backend_.supports(codec::feature::run_progress)) {
    return record_progress(record.value);
  }
  if (record.kind == record_kind::event && record.name == undo_record_name &&
      backend_.supports(codec::feature::run_endings)) {
    return begin_undoing(record);
  }
  if (record.kind == record_kind::event && record.name == give_up_record_name && has_rules_8()) {
    return give_up_children(record);
  }
  require_rule(record.step <= journal_.totals().steps,
               "a record names a step that has not started");
  require_rule(record.step != 0 || record.kind == record_kind::options ||
                   record.kind == record_kind::end || record.kind == record_kind::restart ||
                   (record.kind == record_kind::deliver && record.number != 0),
               "a record names no step");
  // The engine may have ended the step meanwhile.
  const bool is_pending = journal_.totals().pending.contains(record.step);
  switch (record.kind) {
    case record_kind::options:
      require_room();
      if (record.value == strict_options && backend_.supports(codec::feature::strict_runs)) {
        journal_.header().mark(run_mark::strict);
      }
      return journal_.append(record);
    case record_kind::attempt:
      return is_pending ? record_attempt(record) : void();
    case record_kind::failure:
      return is_pending ? record_failure(record) : void();
    case record_kind::result:
      return is_pending ? record_result(record) : void();
    case record_kind::deliver:
      return deliver(record);
    case record_kind::event:
      return backend_.publish(encode_value(live_event{{state_.phase, {}},
                                                      record.step,
                                                      static_cast<std::uint32_t>(record.number),
                                                      std::string(record.value)}));
    case record_kind::end:
      return end(record, worker_version);
    case record_kind::restart:
      return begin_again(record);
    default:
      throw broken_rule{"only the engine writes this kind of record"};
  }
}

/// In a terminated run, nothing else counts.
void live_run::note_returned_attempt(const run_record& record) {
  const bool has_ended = record.kind == record_kind::result || record.kind == record_kind::failure;
  if (has_ended && live_.running.contains(record.step)) terminate_step(record.step);
}

void live_run::require_room() const {
  require_rule(journal_.totals().bytes < 2 * journal_.limits().bytes_max,
               "the run has twice its limit of bytes");
}

void live_run::check_part(std::string_view what, const schema_type* type,
                          std::string_view value) const {
  if (type == nullptr) throw broken_rule{std::string(what) + ": the app has no such handler"};
  const auto why = check_value(backend_.active_schema(), *type, value);
  if (why.code != error_code::ok) throw broken_rule{std::string(what) + ": " + why.message};
}

void live_run::check_undo_step(const run_record& record) {
  const auto number = undone_step_in(record.value);
  require_rule(number != 0 && number <= journal_.totals().steps, "an undo names no step");
  const auto& undone = journal_.step(number);
  require_rule(undone.has(record_flag::held) && undone.request.type == record.type &&
                   undone.request.key == record.key,
               "an undo names a step whose child is not held");
}

void live_run::check_step(const run_record& record) {
  require_rule(record.step == journal_.totals().steps + 1, "steps must have consecutive numbers");
  require_rule(state_.phase == run_phase::running, "a step has started after the function's end");
  require_rule(record.name.size() <= key_bytes_max, "a step's name has more than 256 bytes");
  require_rule(record.check.size() <= check_bytes_max, "a step's check has more than 64 bytes");
  const auto kind = static_cast<step_kind>(record.how);
  require_rule(!has_rules_8() || kind == step_kind::sleep || std::cmp_less(record.ms, record.step),
               "a step undoes or cleans up one that has not started");
  const auto what = describe_step(record.step, {kind, record.name, record.type, record.key});
  const bool is_message = kind == step_kind::call || kind == step_kind::send;
  const bool has_strict_runs = backend_.supports(codec::feature::strict_runs);
  if (has_strict_runs && undoes_child({kind, record.name})) {
    check_undo_step(record);
  } else if (is_await({kind, record.name})) {
    require_rule(handler_in(backend_.active_schema(), record.type, live_child_name) != nullptr,
                 "a step awaits the result of a type that is not a workflow");
  } else if (is_message || kind == step_kind::child) {
    const bool starts_run = !is_message || (has_strict_runs && detaches_child({kind, record.name}));
    const auto* const handler = handler_in(backend_.active_schema(), record.type,
                                           starts_run ? live_child_name : record.name);
    const bool may_query =
        kind == step_kind::call && backend_.supports(codec::feature::reading_steps);
    const bool is_allowed = handler != nullptr && (may_query || !handler->is_query);
    check_part(what, is_allowed ? &handler->message : nullptr, record.value);
  } else {
    require_rule(record.type.empty() && record.value.size() <= shown_bytes_max,
                 "a step shows more than 4096 bytes");
    require_rule(record.number <= limit_max, "a limit is above 1000000");
    if (record.number == 0) return require_rule(record.key.empty(), "a limit is 0");
  }
  const auto why = check_key(what + ": the key", record.key);
  if (why.code != error_code::ok) throw broken_rule{why.message};
}

/// Empty if the step may start.
std::string live_run::reason_to_fail(const run_record& step) {
  const auto& totals = journal_.totals();
  const auto limits = journal_.limits();
  const auto kind = static_cast<step_kind>(step.how);
  const bool precedes_undo = has_rules_8() && step.name == stopping_name;
  if (kind == step_kind::sleep && live_.timers >= step_timers_max && !precedes_undo) {
    return "a run may have at most " + std::to_string(step_timers_max) + " pending sleeps";
  }
  const bool is_full = totals.steps >= limits.steps_max || !journal_.has_room(step.value.size());
  if (!is_full || kind == step_kind::send || step.has(record_flag::shielded)) return {};
  // The function may already have taken that signal.
  if (kind == step_kind::signal && journal_.first_queued(step.name) != nullptr) return {};
  const bool has_reserve = totals.steps <= limits.steps_max + reserved_steps &&
                           totals.bytes < limits.bytes_max + reserved_bytes;
  if (std::exchange(live_.has_reached_limit, true) && has_reserve) return {};
  return "the run has reached its limit of " + std::to_string(limits.steps_max) + " steps or " +
         std::to_string(limits.bytes_max) + " bytes; restart it earlier";
}

void live_run::start_step(run_record record) {
  check_step(record);
  const auto& totals = journal_.totals();
  require_rule(totals.steps < 2 * journal_.limits().steps_max + reserved_steps,
               "the run has twice its limit of steps");
  require_room();
  const auto why = reason_to_fail(record);
  if (record.has(record_flag::relative)) record.ms += backend_.now_ms();
  record.ms = std::min(record.ms, static_cast<std::int64_t>(action_ms_max));
  const auto number = record.step;
  if (stops_everything()) record.flags |= record_flag::undo_step;
  if (has_rules_8() && undoes_child({static_cast<step_kind>(record.how), record.name})) {
    record.ms = undone_step_in(record.value);  // see journal::earlier_step_of()
  }
  journal_.append(record);
  live_.unanswered.clear();
  live_.resumed_error = 0;
  if (record.how == as_how(step_kind::effect)) {
    journal_.change_step(number).stage = effect_stage::parked;
  }
  if (why.empty()) return dispatch(number);
  tell({.kind = record_kind::result,
        .flags = has_rules_8() ? record_flag::threw | record_flag::not_begun : 0,
        .step = number,
        .how = as_how(step_state::failed),
        .value = why});
  live_.undelivered.insert(number);
}

void live_run::record_progress(std::string_view value) {
  if (state_.phase != run_phase::running) return;
  const auto& active = backend_.active_schema();
  check_part("the progress", status_field_type(active, run_.type, progress_name), value);
  check_part("the progress event", &active.actors.at(run_.type).event, progress_event(value));
  require_rule(value.size() <= progress_bytes_max, "the progress has more than 16384 bytes");
  store_progress(backend_, value);
}

/// Each owner that reaches this place sends it, so it must be safe to repeat.
void live_run::begin_undoing(const run_record& record) {
  if (state_.phase != run_phase::running) return;
  show_error(record.value);
  // An earlier SDK would choose other undo steps.
  if (record.has(record_flag::level_7) && backend_.supports(codec::feature::sdk_levels)) {
    journal_.header().mark(run_mark::needs_sdk_7);
  }
  if (is_strict()) return note_undoing();
  const auto children = decode_fields<step_set>(record.check);
  for (const auto number : children ? children->first(SIZE_MAX) : std::vector<step_number>()) {
    if (!journal_.totals().pending.contains(number)) continue;
    require_rule(journal_.step(number).request.kind == step_kind::child,
                 "an undo record names a step that is not a child");
    stop_child(number, false);
  }
}

/// Each owner that reaches this place sends it too.
void live_run::give_up_children(const run_record& record) {
  if (state_.phase != run_phase::running) return;
  const auto children = decode_fields<step_set>(record.check);
  for (const auto number : children ? children->first(SIZE_MAX) : std::vector<step_number>()) {
    require_rule(
        number <= journal_.totals().steps && journal_.step(number).request.kind == step_kind::child,
        "a give_up record names a step that is not a child");
    journal_.change_step(number).flags |= record_flag::given_up;
    give_up_child(number);
  }
}

void live_run::record_attempt(run_record record) {
  const auto& step = journal_.step(record.step);
  const bool is_ready = step.stage == effect_stage::ready;
  const bool is_offer =
      record.has(record_flag::offered) && backend_.supports(codec::feature::extended_records);
  require_rule(step.request.kind == step_kind::effect && (is_ready || is_offer),
               "an attempt has begun for a step that is not ready");
  require_room();
  // A paused run loses its owner as soon as that loses no attempt. The next owner replays the rest.
  if (live_.is_paused && live_.running.empty() && !live_.has_last_append) {
    live_.has_news = true;
    return remove_owner();
  }
  if (is_ready) return begin_attempt(record);
  live_.offered.insert(record.step);
  live_.offered_timeout_ms =
      std::max(live_.offered_timeout_ms, static_cast<std::uint64_t>(record.ms));
}

/// The journal gets the records that it would have without an offer, so any worker can replay it.
/// They count as the owner's: a turn with records would need an append, which costs a commit.
void live_run::accept_offer(step_number number) {
  journal_.change_step(number).stage = effect_stage::ready;
  ++live_.ready;
  journal_.append({.kind = record_kind::ready,
                   .flags = record_flag::by_worker,
                   .time_ms = backend_.now_ms(),
                   .step = number});
  begin_attempt({.kind = record_kind::attempt,
                 .flags = record_flag::by_worker | record_flag::holds_permit,
                 .time_ms = backend_.now_ms(),
                 .step = number,
                 .ms = static_cast<std::int64_t>(live_.offered_timeout_ms)});
}

/// Their requests stay, so the steps keep their places.
encoded_outcome live_run::decline_offers() {
  for (const auto number : std::exchange(live_.offered, {}).first(SIZE_MAX)) {
    if (!journal_.totals().pending.contains(number)) continue;
    tell({.kind = record_kind::wait, .step = number});
    live_.has_declined = true;
  }
  return save();
}

void live_run::begin_attempt(run_record record) {
  const auto& step = journal_.step(record.step);
  live_.running.insert(record.step);
  if (live_.is_paused && live_.last_resume <= live_.records_before_owner) replay_again();
  const auto until_ms =
      static_cast<std::uint64_t>(backend_.now_ms() + std::exchange(record.ms, 0)) + ownership_ms;
  live_.owned_until_ms = std::max(live_.owned_until_ms, until_ms);
  if (rate_period_ms(step.request.key) != 0 && backend_.supports(codec::feature::rates)) {
    shard_.perform({.to = {std::string(limit_type), std::string(step.request.key)},
                    .name = std::string(release_name),
                    .payload = encode_value(note_of_attempt(tag_of(record.step)))});
  } else if (step.limit != 0 && backend_.supports(codec::feature::held_permits)) {
    auto& flags = journal_.change_step(record.step).flags;
    flags = (flags & ~record_flag::holds_permit) | (record.flags & record_flag::holds_permit);
  }
  journal_.append(record);
}

void live_run::record_failure(run_record record) {
  const auto number = record.step;
  const auto& step = journal_.step(number);
  require_rule(step.request.kind == step_kind::effect && step.stage == effect_stage::ready &&
                   step.attempts > 0,
               "a step without an attempt has failed");
  if (step.failed_attempt == 0) ++live_.failing;
  const auto why = as_final({error_code::refused, std::string(record.value), {}}).message;
  record.value = why;
  record.ms = std::min(record.ms, static_cast<std::int64_t>(retry_ms_max));
  stop_step(number);
  journal_.append(record);
  change_.has_progress = true;
  count_failed_attempt(change_.attempts, record);
  const auto attempt = "attempt " + std::to_string(step.attempts);
  change_.failure = describe_step(number, {step.request.kind, step.request.name}) + ", " +
                    (why.starts_with(attempt + ' ') ? "" : attempt + ": ") +
                    why.substr(0, why.find('\n'));
  if (is_given_up(number)) return end_retries(number);
  if (live_.timers >= step_timers_max) return arm(number);
  journal_.change_step(number).stage = effect_stage::pausing;
  ++live_.timers;
  set_step_timer(number);
}

void live_run::record_result(const run_record& record) {
  const auto kind = journal_.step(record.step).request.kind;
  const auto how = static_cast<step_state>(record.how);
  const bool is_wait = kind == step_kind::sleep || kind == step_kind::signal ||
                       is_await(journal_.step(record.step).request);
  require_rule(is_wait ? how == step_state::abandoned
                       : kind == step_kind::effect && how != step_state::pending,
               "only the engine ends this step");
  if (live_.running.contains(record.step)) count_last_attempt(change_.attempts, how);
  const bool has_error = how != step_state::completed;
  const auto why = as_final({error_code::refused, has_error ? std::string(record.value) : "", {}});
  change_.has_progress = true;
  const auto flags =
      backend_.supports(codec::feature::safe_undo) ? record.flags & record_flag::may_have_run : 0;
  end_step({.kind = record_kind::result,
            .flags = record_flag::by_worker | flags,
            .step = record.step,
            .how = record.how,
            .value = has_error ? why.message : record.value});
}

/// A queued signal that no step takes is dropped.
void live_run::deliver_notice(const run_record& record) {
  require_rule(record.number <= live_.seen.records, "a record that has not arrived was delivered");
  if (record.number == journal_.cancellation().number) live_.is_cancellation_delivered = true;
  for (const auto& one : journal_.signals()) {
    if (one.arrived.number != record.number) continue;
    const auto why = record.value.empty() ? "the workflow has dropped the signal" : record.value;
    if (backend_.supports(codec::feature::unread_reports)) {
      backend_.add_dead_message(one.name, journal_.payload_of(one), std::string(why));
    } else {
      backend_.add_dead_letter(one.name, std::string(why));
    }
  }
}

void live_run::deliver(run_record record) {
  require_room();
  const bool peeks = record.has(record_flag::peeks);
  require_rule(!peeks || record.number == 0, "a peek must name only a step");
  const bool is_pending = journal_.totals().pending.contains(record.step);
  if (record.step == 0) {
    deliver_notice(record);
  } else if (record.number == 0) {
    require_rule(!is_pending, "a step without a result was delivered");
    if (!peeks && live_.undelivered.erase(record.step)) live_.unanswered.insert(record.step);
    // Only the worker knows that the function has cancelled the step, and never read its result.
    if (!record.value.empty() && backend_.supports(codec::feature::unread_reports)) {
      backend_.add_dead_letter(journal_.step(record.step).request.name, std::string(record.value));
    }
  } else {
    const auto& request = journal_.step(record.step).request;
    const auto is_taken = [&](const journal_signal& one) {
      return one.arrived.number == record.number && one.name == request.name;
    };
    require_rule(is_pending && request.kind == step_kind::signal &&
                     std::ranges::any_of(journal_.signals(), is_taken),
                 "a step has taken a signal that is not queued for it");
    stop_step(record.step);
  }
  record.value = {};
  journal_.append(record);
}

// ---- the function's end ------------------------------------------------------------------------

/// A completion or restart must not overtake a cancellation that was accepted first. The next owner
/// replays the function, and decides with the cancellation in view.
bool live_run::yields_to_cancellation() {
  if (journal_.cancellation().number <= live_.seen.records ||
      !backend_.supports(codec::feature::run_endings) || !follows_stop_rule()) {
    return false;
  }
  live_.has_news = true;
  remove_owner();
  return true;
}

/// An owner from before the demand to undo still reports the end that it had reached.
bool live_run::is_overruled() {
  if (yields_to_cancellation()) return true;
  const bool is_outdated = live_.records_before_owner < live_.last_resume;
  if (is_outdated && journal_.header().has(run_mark::must_undo)) return true;
  return undo_if_work_is_lost();
}

void live_run::end(const run_record& record, std::uint32_t worker_version) {
  const auto how = static_cast<run_ending>(record.how);
  if (how == run_ending::stuck) {
    if (repeat_caught_steps(record.value)) return;
    // The worker cannot know that its result is rejected, so it would return it after each resume.
    const auto cancelled_at = journal_.cancellation().number;
    if (has_rules_8() && cancelled_at != 0 && live_.last_resume > cancelled_at &&
        state_.phase == run_phase::running && !stops_everything() &&
        record.value.starts_with(invalid_records_start) && !is_in_shield(journal_)) {
      note_undoing();
      if (undo_if_work_is_lost()) return;
    }
    give_up(std::string(record.value), worker_version);
    if (is_unfinished()) note_named_steps(record);
    return;
  }
  if (state_.phase != run_phase::running) return;
  if (how == run_ending::completed && is_overruled()) return;
  if (backend_.supports(codec::feature::strict_runs)) {
    note_undo_outcome(record.has(record_flag::undone), record.has(record_flag::left_work));
    journal_.header().mark(run_mark::has_undo, is_strict() && record.has(record_flag::has_undo));
  }
  note_named_steps(record);
  change_.has_progress = true;
  if (how == run_ending::failed) {
    fail(std::string(record.value));
  } else {
    check_part("the result", result_type_of(backend_.active_schema(), run_.type), record.value);
    complete(record.value);
  }
  if (is_unfinished()) return review_steps();
  if (how == run_ending::completed) report_lost_steps(record.has(record_flag::refused));
  report_undelivered();
}

void live_run::report_undelivered() {
  auto unread = live_.undelivered.first(SIZE_MAX);
  std::erase_if(unread, [&](auto number) { return is_await(journal_.step(number).request); });
  if (!unread.empty()) report_unread(unread.front(), unread.size() - 1);
}

void live_run::give_up(std::string why, std::uint32_t worker_version) {
  change_.has_progress = true;
  if (!is_unfinished()) {
    if (live_.ready == 0 ||
        (journal_.totals().is_terminated && backend_.supports(codec::feature::held_permits))) {
      return;
    }
    // A finished run cannot be stuck, so its effects are given up.
    backend_.add_dead_letter("run", "the steps that the workflow has left cannot run: " + why);
    return terminate_steps();
  }
  note_named_steps({});
  live_.needs_own_version = worker_version != state_.version && needed_version() == state_.version;
  if (live_.needs_own_version) {
    why.insert(0, "it needs a worker of version " + std::to_string(state_.version) +
                      ", or a fix and resume; under version " + std::to_string(worker_version) +
                      ": ");
  }
  if (state_.phase != run_phase::stuck || state_.error != why) become_stuck(std::move(why));
  review_steps();
}

void live_run::begin_again(const run_record& record) {
  const auto input = record.value;
  require_rule(state_.phase == run_phase::running, "the run has restarted after its end");
  if (is_overruled()) return;
  if (refuses_restart(record.has(record_flag::has_undo))) {
    note_named_steps({.flags = record_flag::undoes});  // so that a cancellation undoes it
    change_.has_progress = true;
    return review_steps();
  }
  check_part("the input", &handler_in(backend_.active_schema(), run_.type, "start")->message,
             input);
  const auto pending = journal_.totals().pending.first(SIZE_MAX);
  for (const auto number : pending) {
    require_rule(journal_.step(number).request.kind != step_kind::effect,
                 "the run has restarted with a pending effect");
  }
  if (postpones_restart()) {
    change_.has_progress = true;
    return remove_owner();
  }
  for (const auto number : pending) stop_step(number);
  report_lost_steps(record.has(record_flag::refused));
  if (backend_.supports(codec::feature::unread_reports)) report_undelivered();
  const bool stays_cancelled = journal_.cancellation().number != 0 &&
                               backend_.supports(codec::feature::run_endings) &&
                               follows_stop_rule();
  restart(input, stays_cancelled || !live_.is_cancellation_delivered);
  proceed(record_kind::start, {});
  if (stays_cancelled) review_steps();  // the children of earlier rounds
  change_.has_progress = true;
}

}  // namespace troupe::durable
