// The commands that reach a live run from clients, actors and timers. live_turns.cpp has those of
// its worker.
#include "durable/workflow/live_run.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "codec/feature.hpp"
#include "durable/api/define_actor.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/protocol_fields.hpp"
#include "durable/workflow/held_children.hpp"
#include "durable/workflow/held_runs.hpp"
#include "durable/workflow/inspection.hpp"
#include "durable/workflow/permits.hpp"
#include "durable/workflow/run_progress.hpp"
#include "durable/workflow/schema_lookup.hpp"
#include "troupe/outcome.hpp"

namespace troupe::durable {

void fields(auto& f, codec::is<live_header> auto& m) {
  f("head", m.head);
  f("owner", m.owner);
  f("worker", m.worker);
  f("appends", m.appends);
  f("records before owner", m.records_before_owner);
  f("seen", m.seen.records);
  f("seen segment", m.seen.end.segment);
  f("seen offset", m.seen.end.offset);
  f("owned until", m.owned_until_ms);
  f("last news", m.last_news);
  f("has news", m.has_news);
  f("needs own version", m.needs_own_version);
  f("earlier version", m.earlier_version);
  f("last resume", m.last_resume);
  f("trace", m.trace, codec::as::binary{});
  f("is cancellation delivered", m.is_cancellation_delivered);
  f("is near limit", m.is_near_limit);
  f("has reached limit", m.has_reached_limit);
  f("ready", m.ready);
  f("timers", m.timers);
  f("signals", m.signals);
  f("failing", m.failing);
  f("running", m.running);
  f("undelivered", m.undelivered);
  f("unanswered", m.unanswered);
  const bool has_last_part = m.has_last_append || !m.offered.empty() || m.has_declined;
  const bool has_optional_part = m.oldest_reader != 0 || m.is_held || m.is_paused ||
                                 m.resumed_error != 0 || m.can_undo || m.has_named_steps ||
                                 has_last_part;
  if (!final_part(f, has_optional_part)) return;
  f("oldest reader", m.oldest_reader);
  f("is held", m.is_held);
  f("is paused", m.is_paused);
  f("resumed error", m.resumed_error);
  f("can undo", m.can_undo);
  f("has named steps", m.has_named_steps);
  f("are steps caught", m.are_steps_caught);
  f("named steps", m.named_steps);
  if (!final_part(f, has_last_part)) return;
  f("has last append", m.has_last_append);
  f("offered", m.offered);
  f("offered timeout", m.offered_timeout_ms);
  f("has declined", m.has_declined);
}

namespace {

/// The note of a request that retries a failed child, and never starts one.
constexpr std::string_view retry_tag = "retry";
/// The `number` in the note of a request for undo_child_name. Its tag is that of the child's step.
constexpr std::uint32_t undo_note_number = 1;

/// The tags of an SDK's own engine may have any character.
marked_name marks_of_tag(std::string_view tag) {
  marked_name found(tag.starts_with(live_prefix) ? tag : std::string_view());
  if (found.name.empty()) found.name = tag;
  return found;
}

void count_down(std::uint32_t& count) {
  if (count > 0) --count;
}

}  // namespace

live_run::live_run(const actor_address& run, run_state& state, live_backend& backend,
                   journal& recorded, const schema* earlier)
    : run_engine(run.type, state, backend, recorded),
      run_(run),
      shard_(backend),
      earlier_(earlier) {
  if (!recorded.owner_state().empty()) {
    auto stored = decode_fields<live_header>(recorded.owner_state());
    if (!stored) fail_as_damaged(stored.error().message);
    live_ = *std::move(stored);
  }
  change_ = {.run = run, .was_queue = queue()};
  note_timer();
}

/// Every later version has the marker too, and no earlier one's workers get the run.
bool live_run::declares_rules_8() const {
  const auto& newest = backend_.active_schema();
  const bool is_earlier = earlier_ != nullptr && backend_.version() < newest.version;
  return handler_in(is_earlier ? *earlier_ : newest, run_.type, live_rules_8_name) != nullptr;
}

// ---- who must do what --------------------------------------------------------------------------

run_queue live_run::queue() const {
  if (!live_.running.empty()) return attempts_queue;
  if (journal_.totals().is_terminated) return no_queue;
  if (state_.phase == run_phase::stuck) {
    return live_.needs_own_version ? queue_for(state_.version, true) : no_queue;
  }
  if (live_.is_held) return queue_for(needed_version(), false) | held_queue_bit;
  const bool has_work =
      live_.ready > 0 || live_.has_declined || (live_.has_news && may_run_function());
  return has_work ? queue_for(needed_version(), false) : no_queue;
}

run_queue live_run::queue_for(std::uint32_t version, bool is_exclusive) const {
  const bool needs_sdk_7 = journal_.header().has(run_mark::strict | run_mark::needs_sdk_7);
  return queue_of_version(version, is_exclusive) | (needs_sdk_7 ? sdk_7_queue_bit : 0);
}

std::uint32_t live_run::needed_version() const {
  return std::max(state_.version, live_.oldest_reader);
}

bool live_run::is_owned() const {
  return live_.owner != 0 && std::cmp_less(backend_.now_ms(), live_.owned_until_ms);
}

void live_run::remove_owner() {
  live_.head = backend_.random();
  live_.owner = live_.owned_until_ms = live_.appends = 0;
  live_.worker.clear();
  live_.seen = {};
  live_.offered.clear();
  live_.has_declined = false;
  const bool had_attempts = !live_.running.empty();
  live_.running.clear();
  const bool is_terminated =
      journal_.totals().is_terminated && backend_.supports(codec::feature::held_permits);
  if (had_attempts && (state_.phase == run_phase::stuck || is_terminated)) review_steps();
}

bool live_run::needs_owner() {
  if (!journal_.totals().is_terminated) {
    return state_.phase != run_phase::stuck || !live_.running.empty();
  }
  return std::ranges::any_of(live_.running.first(SIZE_MAX),
                             [&](step_number number) { return outlasts_termination(number); });
}

bool live_run::outlasts_termination(step_number number) {
  return live_.running.contains(number) && journal_.step(number).has(record_flag::holds_permit);
}

/// The owner of a terminated run may be lost, with no other worker to take its place.
std::optional<std::int64_t> live_run::next_work_ms() {
  if (!journal_.totals().is_terminated) return std::nullopt;
  return static_cast<std::int64_t>(live_.owned_until_ms);
}

void live_run::do_timed_work() {
  if (journal_.totals().is_terminated && !is_owned()) remove_owner();
}

bool live_run::has_permits() {
  return live_.ready > 0 &&
         std::ranges::any_of(journal_.totals().pending.first(SIZE_MAX), [&](step_number number) {
           const auto& step = journal_.step(number);
           return step.limit != 0 && step.stage == effect_stage::ready;
         });
}

bool live_run::has_attempts_to_report() const {
  return live_.is_paused && (!live_.running.empty() || live_.has_declined);
}

/// A second `ready` tells the next owner that a step's time since the first does not count. A run
/// that still has its owner was paused only briefly.
void live_run::renew_ready_steps() {
  if (is_owned() || !live_.running.empty() || journal_.totals().is_terminated) return;
  for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
    const auto& step = journal_.step(number);
    if (step.request.kind != step_kind::effect || step.stage != effect_stage::ready) continue;
    remove_owner();  // so that no append from before the pause follows this record
    tell({.kind = record_kind::ready, .step = number});
  }
}

void live_run::set_paused(bool is_paused) {
  if (live_.is_paused && !is_paused) renew_ready_steps();
  live_.is_paused = is_paused;
  live_.has_last_append = false;
  if (!is_paused) return review_steps();
  // An append with an attempt may be on its way, and must not commit without its permit.
  if (live_.running.empty() && has_permits()) remove_owner();
  // Not in batches, because a paused run's timer does not fire.
  for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
    if (journal_.step(number).limit != 0) review_step(number);
  }
}

/// A worker is not told that an attempt was ignored, and keeps its place for a while. The runs of a
/// whole type would take all places from other types. So the append that may be on its way can
/// still begin attempts, and an owner is asked at once to begin no others.
void live_run::pause_with_type() {
  if (!live_.is_paused) {
    set_paused(true);
    live_.has_last_append = true;
  } else if (!backend_.supports(codec::feature::run_endings)) {
    return;
  }
  if (!live_.running.empty() && state_.phase == run_phase::running) replay_again();
}

void live_run::tell(run_record record) {
  record.time_ms = backend_.now_ms();
  journal_.append(record);
  proceed(record.kind, {});
}

void live_run::proceed(record_kind arrived, std::string_view /*signal_name*/) {
  if (arrived == record_kind::start) {
    auto trace = live_.head == 0 ? shard_.trace() : live_.trace;  // a restart keeps it
    live_ = {.head = backend_.random(), .trace = std::move(trace), .is_paused = live_.is_paused};
  }
  if (arrived == record_kind::resume) live_.last_resume = journal_.totals().records;
  live_.last_news = journal_.totals().records;
  if (arrived != record_kind::signal || live_.signals > 0) live_.has_news = change_.has_news = true;
}

void live_run::before_saving() {
  const auto& totals = journal_.totals();
  const auto limits = journal_.limits();
  // Half, because a worker may work through a full queue of signals before it learns of this.
  const bool has_many_timers =
      live_.timers >= step_timers_max / 2 && backend_.supports(codec::feature::run_endings);
  const bool is_near = totals.steps >= limits.steps_max / 5 * 4 ||
                       !journal_.has_room(limits.bytes_max / 5) || has_many_timers;
  if (is_near && is_unfinished() && !std::exchange(live_.is_near_limit, true)) {
    tell({.kind = record_kind::near_limit});
  }
  const bool is_stuck = state_.phase == run_phase::stuck;
  if (live_.owner != 0 && !needs_owner()) remove_owner();
  if (live_.is_paused && live_.running.empty() && has_permits()) set_paused(true);
  if (totals.is_terminated && live_.owner != 0 && change_.lease == 0) change_.has_news = true;
  journal_.set_owner_state(encode_fields(live_));
  change_.queue = queue();
  change_.has_offers = !live_.offered.empty();
  change_.steps = totals.steps;
  if (is_owned()) change_.owner = live_.worker;
  change_.is_failing = live_.failing > 0 && !is_stuck && !totals.is_terminated;
  shard_.report(std::move(change_));
}

void live_run::before_destroying() {
  shard_.report(std::move(change_));
}

// ---- items -------------------------------------------------------------------------------------

encoded_outcome live_run::handle(const work_item& item, std::uint64_t input_hash) {
  if (item.kind == work_kind::response) return respond(item);
  if (item.name == live_child_name) return start_as_child(item, input_hash);
  if (item.name == live_wake_name && item.kind == work_kind::request) return report_again(item);
  if (item.name == run_result_name) {
    responds_later_ = true;
    return await_result(item.id, item.tag, live_child_name);  // that handler has the result's type
  }
  if (item.name.starts_with(live_prefix)) return handle_note(item);
  // The engine of an SDK has sent it to an earlier run with this key.
  if (item.name.starts_with("troupe_")) {
    if (item.kind != work_kind::request) return unchanged();
    return reject(child_key_in_use(run_.type, run_.key));
  }
  if (item.name == "start") return start(item.payload, input_hash, {});
  if (item.name == "cancel") return cancel();
  if (item.name == "resume") return resume();
  if (item.name == "status") {
    auto status = encode_status(summary_of(state_, journal_, steps_to_repeat()), journal_.result());
    if (status_field_type(backend_.active_schema(), run_.type, progress_name) == nullptr) {
      return status;
    }
    return with_encoded_field(std::move(status), progress_name, load_progress(backend_));
  }
  if (item.name == "steps") {
    return list_steps(backend_.active_schema(), run_.type, state_, journal_, item.payload,
                      item.sender.type.empty(), can_retry());
  }
  return signal(item.name, item.payload);
}

encoded_outcome live_run::start_as_child(const work_item& request, std::uint64_t input_hash) {
  if (request.kind != work_kind::request) return reject(request.name + " must be a request");
  const auto tag = marks_of_tag(request.tag);
  responds_later_ = tag.bond() != child_bond::detached;
  // The parent has repeated this step, so it has not acted on the failure.
  if (state_.phase == run_phase::failed && has_parent(request.sender, tag.name)) {
    return retry_for(request);
  }
  return start(request.payload, input_hash,
               {request.id, request.sender.type, request.sender.key, tag.name}, {},
               tag.has(start_mark::reuses_key), tag.bond());
}

bool live_run::has_parent(const actor_address& sender, std::string_view tag) const {
  const auto& parent = journal_.header().parent;
  return parent.tag == tag && parent.type == sender.type && parent.key == sender.key;
}

bool live_run::may_be_replaced_by(const work_item& item) const {
  if (!run_phase::is_final(state_.phase)) return false;
  if (item.name != live_child_name) return is_start_again(item.name);
  // With its own parent's tag, the request retries this run.
  const auto tag = marks_of_tag(item.tag);
  return tag.has(start_mark::reuses_key) && tag.name != journal_.header().parent.tag;
}

encoded_outcome live_run::retry_for(const work_item& request) {
  journal_.header().parent.id = 0;
  next_parent_id_ = request.id;
  return retry();
}

encoded_outcome live_run::report_again(const work_item& request) {
  const bool retries = request.payload == encode_value(run_note{std::string(retry_tag)});
  if (const auto note = decode_value<run_note>(request.payload);
      note && note->number == undo_note_number && backend_.supports(codec::feature::strict_runs)) {
    responds_later_ = has_parent(request.sender, note->tag) && !journal_.header().is_deleted;
    if (!responds_later_) return reject(name().append(deleted_before_undo));
    return undo_for(request.id, request.tag);
  }
  auto& parent = journal_.header().parent;
  if (!run_phase::is_final(state_.phase) || !has_parent(request.sender, request.tag)) {
    if (retries) return reject(name().append(child_is_gone));
    return reject("an operator purged the result of " + name() + ", which no longer exists");
  }
  responds_later_ = true;
  if (retries) return retry_for(request);
  parent.id = request.id;
  report_to_parent();
  return save();
}

encoded_outcome live_run::handle_note(const work_item& item) {
  if (!live_.offered.empty() && item.payload == run_order::decline_offers) return decline_offers();
  if (item.name == live_wake_name && !item.timer_name.starts_with(tag_of(0))) {
    const bool is_of_step = item.timer_name.size() > live_prefix.size();
    return is_of_step ? unchanged() : wake(item.payload);
  }
  if (item.name == live_wake_name) {
    const auto number = pending_step_of(item.timer_name);
    if (number == 0) return unchanged();
    if (journal_.step(number).request.kind == step_kind::sleep) {
      end_step({.kind = record_kind::result, .step = number, .how = as_how(step_state::completed)});
    } else if (journal_.step(number).stage == effect_stage::pausing) {
      stop_step(number);
      arm(number);
    }
    return save();
  }
  const auto note = decode_or_fail<run_note>("the message", item.payload);
  if (item.name == live_permit_name) {
    const auto number = pending_step_of(note.tag);
    if (number == 0) {  // a purge or a rescue may have lost the step's own release
      shard_.perform({.to = item.sender,
                      .name = std::string(release_name),
                      .payload = encode_value(run_note{note.tag})});
    }
    // Otherwise the permit has been released since.
    if (number == 0 || journal_.step(number).stage != effect_stage::waiting ||
        journal_.step(number).permit_requests != note.number) {
      return unchanged();
    }
    live_.offered.erase(number) ? accept_offer(number) : make_ready(number);
    return save();
  }
  if (item.name == live_settled_name) {
    return note_child_settled({item.sender.type, item.sender.key, note.tag},
                              note.tag.starts_with(tag_of(0)));
  }
  if (journal_.header().parent.id == 0 || !has_parent(item.sender, note.tag)) return unchanged();
  if (item.name == live_release_name) return obey(parent_order::release);
  if (item.name != live_cancel_name) return obey(parent_order::terminate);
  for (const auto order : {parent_order::stop, parent_order::halt}) {
    if (note.number == as_how(order)) return obey(order);
  }
  return obey(parent_order::cancel);
}

encoded_outcome live_run::respond(const work_item& response) {
  const auto number = pending_step_of(response.tag);
  const auto tag = marks_of_tag(response.tag);
  const auto marks = tag.has(start_mark::report) ? marks_in(tag.marks.substr(1)) : 0;
  const auto flags = note_child_end(
      {response.sender.type, response.sender.key, std::string(tag.name)}, marks, number);
  if (!tag.name.starts_with(tag_of(0)) && (marks & run_mark::busy) == 0) {
    const bool is_expected = note_earlier_child_end(tag.name) || response.name == run_result_name;
    if (response.failure.code != error_code::ok && !is_expected) {
      report_late_failure(response.failure.message, response.name == live_child_name);
    }
    return save_if_marked();
  }
  if (number == 0) return unchanged();
  const auto request = journal_.step(number).request;
  const auto kind = request.kind;
  if (kind != step_kind::call && kind != step_kind::child) return unchanged();
  const auto code = response.failure.code;
  if (kind == step_kind::child && code == error_code::outcome_unknown) {
    journal_.change_step(number).stage = effect_stage::parked;
    return save();
  }
  auto outcome = step_outcome{code == error_code::ok                ? step_state::completed
                              : code == error_code::outcome_unknown ? step_state::uncertain
                                                                    : step_state::failed};
  if (has_rules_8()) {
    const bool has_failed_run = code != error_code::ok && is_await(request);
    outcome =
        outcome_of(number, response.failure, has_failed_run ? marks_in(response.payload) : marks);
  } else if (undoes_child(request) && response.failure.message == cancelled_error) {
    outcome = {};  // an undone child fails with the cancellation
  }
  if (outcome.how == step_state::completed && (undoes_child(request) || detaches_child(request))) {
    end_step({.kind = record_kind::result,
              .flags = flags,
              .step = number,
              .how = as_how(step_state::completed)});
    return save();
  }
  // An earlier SDK cannot decode a status that has this field.
  if (response.name == "status" && response.payload.find(undone_field) != std::string::npos &&
      backend_.supports(codec::feature::sdk_levels)) {
    journal_.header().mark(run_mark::needs_sdk_7);
  }
  // With the handler, whose result type a worker needs.
  end_step({.kind = record_kind::result,
            .flags = flags | outcome.flags | (response.has_thrown() ? record_flag::threw : 0),
            .step = number,
            .how = as_how(outcome.how),
            .name = response.name,
            .type = response.sender.type,
            .value = code == error_code::ok ? response.payload : response.failure.message});
  return save();
}

void live_run::report_to_parent() {
  const auto& parent = journal_.header().parent;
  const auto why = reported_error();
  std::string tag(parent.tag);
  if (reported_marks() != 0 && tag.starts_with(live_prefix)) {
    tag += start_mark::report + std::to_string(reported_marks());
  }
  shard_.respond({.kind = work_kind::response,
                  .id = parent.id,
                  .actor = {std::string(parent.type), std::string(parent.key)},
                  .name = std::string(live_child_name),
                  .payload = why ? "" : std::string(journal_.result()),
                  .failure = why ? error{error_code::refused, *why, {}} : error{},
                  .tag = std::move(tag)});
}

void live_run::report_settled() {
  const auto& parent = journal_.header().parent;
  shard_.perform({.to = {std::string(parent.type), std::string(parent.key)},
                  .name = std::string(live_settled_name),
                  .payload = encode_value(run_note{std::string(parent.tag)})});
}

void live_run::set_timer(std::optional<std::int64_t> due_ms) {
  if (!due_ms) return backend_.cancel_timer(live_prefix);
  backend_.set_timer(live_prefix, *due_ms, {.name = std::string(live_wake_name)},
                     std::string(encoded_defaults));
}

// ---- steps -------------------------------------------------------------------------------------

/// For 0, the start of all tags.
std::string live_run::tag_of(step_number number) const {
  const auto start = std::string(live_prefix) + hex_of_number(journal_.header().seed_low) + '-';
  return number == 0 ? start : start + std::to_string(number);
}

step_number live_run::pending_step_of(std::string_view tag) const {
  const auto start = tag_of(0);
  if (!tag.starts_with(start)) return 0;
  step_number number = 0;
  std::from_chars(std::to_address(tag.begin()) + start.size(), std::to_address(tag.end()), number);
  return journal_.totals().pending.contains(number) ? number : 0;
}

/// For a step that has just started, or is repeated.
void live_run::dispatch(step_number number, bool retries_child) {
  const auto& step = journal_.step(number);
  const auto kind = step.request.kind;
  if (kind == step_kind::signal) {
    ++live_.signals;
  } else if (kind == step_kind::sleep) {
    ++live_.timers;
    set_step_timer(number);
  } else if (kind == step_kind::effect && step.limit == 0) {
    journal_.change_step(number).stage = effect_stage::ready;
    ++live_.ready;
  } else if (kind == step_kind::effect) {
    arm(number);
  } else if (kind == step_kind::child || detaches_child(step.request)) {
    start_child(number, retries_child);
  } else {
    shard_.perform({.kind = kind == step_kind::send ? action_kind::send : action_kind::request,
                    .to = {std::string(step.request.type), std::string(step.request.key)},
                    .name = std::string(step.request.name),
                    .payload = std::string(journal_.arguments_of(number)),
                    .label = kind == step_kind::send ? "" : tag_of(number)});
  }
}

void live_run::start_child(step_number number, bool retries_child) {
  const auto& step = journal_.step(number);
  const bool is_detached = detaches_child(step.request);
  worker_action request{.kind = action_kind::request,
                        .to = {std::string(step.request.type), std::string(step.request.key)},
                        .name = std::string(live_wake_name),
                        .label = tag_of(number)};
  if (retries_child) {
    request.payload = encode_value(run_note{std::string(retry_tag)});
  } else if (undoes_child(step.request)) {
    const auto child = tag_of(undone_step_in(journal_.arguments_of(number)));
    forget_child(backend_, journal_.header(), child);
    request.payload = encode_value(run_note{child, undo_note_number});
  } else {
    request.name = live_child_name;
    request.payload = journal_.arguments_of(number);
    if (is_detached || is_strict()) {
      request.label += is_detached ? start_mark::detached : start_mark::owned;
    }
    if (journal_.reuses_keys()) request.label += start_mark::reuses_key;
  }
  shard_.perform(request);
  const bool is_cancelled = journal_.cancellation().number != 0 && !live_.is_cancellation_delivered;
  if (is_cancelled && !is_detached && !step.has(record_flag::shielded)) stop_child(number, false);
}

void live_run::set_step_timer(step_number number) {
  if (waits_for_children(journal_.step(number))) return;
  backend_.set_timer(tag_of(number), journal_.step(number).due_ms,
                     {.name = std::string(live_wake_name)}, std::string(encoded_defaults));
}

/// The timer does the rest, so limits and an operator's pause apply as to any other retry.
void live_run::end_retry_delay(step_number number) {
  const auto& step = journal_.step(number);
  if (step.stage != effect_stage::pausing || step.due_ms <= backend_.now_ms()) return;
  journal_.change_step(number).due_ms = backend_.now_ms();
  set_step_timer(number);
}

void live_run::ask_for_permit(step_number number) {
  const auto& step = journal_.step(number);
  const bool is_retry = step.attempts > 0 && backend_.supports(codec::feature::retries_first);
  const auto max = step.limit | (is_retry ? retry_request_bit : 0);
  shard_.perform({.to = {std::string(limit_type), std::string(step.request.key)},
                  .name = std::string(acquire_name),
                  .payload = encode_value(run_note{tag_of(number), step.permit_requests, max})});
}

void live_run::make_ready(step_number number) {
  journal_.change_step(number).stage = effect_stage::ready;
  ++live_.ready;
  tell({.kind = record_kind::ready, .step = number});
}

void live_run::arm(step_number number) {
  auto& step = journal_.change_step(number);
  if (step.limit == 0) return make_ready(number);
  if (state_.phase == run_phase::stuck || live_.is_held || live_.is_paused) return;
  step.stage = effect_stage::waiting;
  ++step.permit_requests;
  ask_for_permit(number);
}

void live_run::stop_step(step_number number) {
  const auto& step = journal_.step(number);
  const auto kind = step.request.kind;
  if (kind == step_kind::signal) count_down(live_.signals);
  const auto stage = kind == step_kind::effect ? step.stage : effect_stage::parked;
  if (kind == step_kind::sleep || stage == effect_stage::pausing) {
    count_down(live_.timers);
    backend_.cancel_timer(tag_of(number));
  }
  if (stage == effect_stage::parked) return;
  if (stage == effect_stage::ready) count_down(live_.ready);
  live_.running.erase(number);
  if (step.limit != 0 && stage != effect_stage::pausing) {
    shard_.perform({.to = {std::string(limit_type), std::string(step.request.key)},
                    .name = std::string(release_name),
                    .payload = encode_value(run_note{tag_of(number)})});
  }
  journal_.change_step(number).stage = effect_stage::parked;
}

bool live_run::has_begun(step_number number) {
  const auto& step = journal_.step(number);
  return step.attempts > 0 || step.has(record_flag::may_have_run);
}

/// A running attempt reports its own outcome; see record_failure().
void live_run::end_retries(step_number number) {
  if (live_.running.contains(number)) return;
  live_.has_declined = live_.owner != 0;  // an attempt may be on its way
  if (has_begun(number)) {
    return end_step({.kind = record_kind::result,
                     .step = number,
                     .how = as_how(step_state::uncertain),
                     .value = is_cancelled_after_end() ? "its run was cancelled after it had failed"
                                                       : dropped_before_retry});
  }
  stop_step(number);
  tell({.kind = record_kind::result,
        .step = number,
        .how = as_how(step_state::failed),
        .value = dropped_before_start});
  live_.undelivered.insert(number);  // one dead letter reports them all
}

void live_run::forget_run() {
  for (const auto number : journal_.totals().pending.first(SIZE_MAX)) stop_step(number);
  live_.head = 0;  // the next run has its own trace
}

/// An SDK records the rule before the first step.
bool live_run::follows_stop_rule() {
  if (is_strict()) return true;
  for (std::uint32_t index = 0; index <= journal_.last_segment(); ++index) {
    for (codec::field_reader in(journal_.segment(index)); in.bytes_left() > 0;) {
      const auto record = read_record(in);
      if (!in.ok()) fail_as_damaged(in.error().what);
      if (record.kind == record_kind::step) return false;
      if (record.kind == record_kind::options && record.value == stop_options) return true;
    }
  }
  return false;
}

void live_run::send_order(const child_link& child, parent_order order) {
  const auto stop = order == parent_order::terminate ? live_terminate_name : live_cancel_name;
  const bool is_of_level_8 = order == parent_order::stop || order == parent_order::halt;
  const std::uint32_t number = is_of_level_8 ? as_how(order) : 0;
  shard_.perform({.to = {std::string(child.type), std::string(child.key)},
                  .name = std::string(order == parent_order::release ? live_release_name : stop),
                  .payload = encode_value(run_note{child.id, number})});
}

/// It also sets timers and asks for permits again, in case an operator has removed them.
void live_run::review_step(step_number number) {
  const auto& step = journal_.step(number);
  const auto stage = step.stage;
  if (step.request.kind == step_kind::sleep) return set_step_timer(number);
  if (step.request.kind == step_kind::child && stage == effect_stage::parked) {
    journal_.change_step(number).stage = effect_stage::ready;
    return shard_.perform({.kind = action_kind::request,
                           .to = {std::string(step.request.type), std::string(step.request.key)},
                           .name = std::string(live_wake_name),
                           .payload = std::string(encoded_defaults),
                           .label = tag_of(number)});
  }
  if (step.request.kind != step_kind::effect) return;
  if (stage == effect_stage::pausing) return set_step_timer(number);
  if (step.limit == 0 || live_.running.contains(number)) return;
  const bool may_begin = stage == effect_stage::ready && live_.owner != 0;
  if (state_.phase == run_phase::stuck || live_.is_held || (live_.is_paused && !may_begin)) {
    stop_step(number);
    if (stage == effect_stage::ready) tell({.kind = record_kind::wait, .step = number});
  } else if (stage == effect_stage::parked) {
    arm(number);
  } else if (stage == effect_stage::waiting) {
    ask_for_permit(number);
  }
}

void live_run::end_step(run_record result) {
  const auto number = result.step;
  if (journal_.step(number).failed_attempt != 0) count_down(live_.failing);
  stop_step(number);
  result.time_ms = backend_.now_ms();
  result.has(record_flag::by_worker) ? journal_.append(result) : tell(result);
  const auto how = static_cast<step_state>(result.how);
  if (how != step_state::failed && how != step_state::uncertain) return;
  live_.undelivered.insert(number);
  if (!is_unfinished() && !is_await(journal_.step(number).request)) report_unread(number);
}

}  // namespace troupe::durable
