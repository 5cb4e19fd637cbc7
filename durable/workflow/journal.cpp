// What records do to a journal. journal_storage.cpp loads and saves it.
#include "durable/workflow/journal.hpp"

#include <algorithm>
#include <utility>

#include "codec/checksum.hpp"
#include "codec/fields.hpp"
#include "durable/app_definition.hpp"

namespace troupe::durable {

namespace {

/// More than the fields of a record need, apart from its texts.
constexpr std::size_t record_overhead_bytes = 64;
constexpr char arguments_row = 'a';
constexpr auto result_flags = record_flag::threw | record_flag::may_have_run |
                              record_flag::at_most_once | record_flag::unstorable |
                              record_flag::not_begun | record_flag::undone | record_flag::held |
                              record_flag::at_retry_limit | record_flag::left_work;

std::string check_of(std::string_view arguments) {
  return std::to_string(codec::checksum64(arguments));
}

/// It is in a field that the step has no other use for.
step_number earlier_step_in(const run_record& step, const journal& of) {
  if (!of.header().has(run_mark::rules_8) || step.how == as_how(step_kind::sleep)) return 0;
  return of.form() == journal_form::indexed ? static_cast<step_number>(step.ms) : step.step;
}

}  // namespace

void fail_as_damaged(std::string_view what) {
  throw handler_failure(error_code::refused, "the run's journal is damaged: " + std::string(what));
}

bool journal_step::is_repeated_by(const step_request& other) const {
  if (request.kind != other.kind || request.name != other.name || request.type != other.type ||
      (other.kind != step_kind::effect && request.key != other.key)) {
    return false;
  }
  return has(record_flag::truncated) ? check == check_of(other.arguments)
                                     : request.arguments == other.arguments;
}

journal::journal(std::string_view stored, context_backend* rows) : rows_(rows) {
  if (!stored.empty()) load(stored);
}

void journal::begin(journal_form form, std::string_view input, std::int64_t now_ms,
                    std::uint32_t start_flags) {
  erase_rows();
  journal next({}, rows_);
  next.form_ = form;
  next.header_ = std::move(header_);
  next.kept_ = std::move(kept_);
  *this = std::move(next);
  if (form == journal_form::single_field) {
    input_ = input;
  } else {
    append({.kind = record_kind::start, .flags = start_flags, .time_ms = now_ms, .value = input});
  }
}

record_layout journal::layout() const {
  return form_ == journal_form::single_field ? record_layout::format_1 : record_layout::format_2;
}

bool journal::has_room(std::size_t bytes) const {
  const auto outside = form_ == journal_form::single_field ? input_.size() + result_.size()
                       : form_ == journal_form::indexed    ? argument_bytes_
                                                           : 0;
  return totals_.bytes + outside + record_overhead_bytes + bytes <= limits().bytes_max;
}

std::string_view journal::keep(std::string text) {
  return kept_.emplace_front(std::move(text));
}

// ---- reading -----------------------------------------------------------------------------------

run_record journal::record_at(record_place place) {
  const auto records = segment(place.segment);
  codec::field_reader in(records.substr(std::min<std::size_t>(place.offset, records.size())));
  const auto record = read_record(in);
  if (!in.ok()) fail_as_damaged(in.error().what);
  return record;
}

std::string_view journal::input() {
  return form_ == journal_form::indexed ? record_at({}).value : input_;
}

bool journal::reuses_keys() {
  return form_ == journal_form::indexed ? record_at({}).has(record_flag::reuses_keys)
                                        : reuses_keys_;
}

std::string_view journal::result() {
  const auto& at = totals_.result_at;
  const bool is_indexed = form_ == journal_form::indexed && (at.segment != 0 || at.offset != 0);
  return is_indexed ? record_at(at).value : result_;
}

const journal_step& journal::step(step_number number) {
  if (number == 0 || number > totals_.steps) fail_as_damaged("step: does not exist");
  return form_ == journal_form::indexed ? load_step(number) : steps_[number - 1];
}

journal_step& journal::change_step(step_number number) {
  if (number == 0 || number > totals_.steps) fail_as_damaged("step: does not exist");
  if (form_ != journal_form::indexed) return steps_[number - 1];
  auto& found = load_step(number);
  unwritten_steps_.insert(number);
  return found;
}

std::string_view journal::arguments_of(step_number number) {
  const auto& found = step(number);
  if (found.has(record_flag::truncated)) return row(arguments_row, number);
  return form_ == journal_form::indexed ? record_at(found.started_at).value
                                        : found.request.arguments;
}

std::string_view journal::payload_of(step_number number) {
  const auto& found = step(number);
  if (found.spilled_bytes != 0) return spilled_payload(number);
  if (form_ != journal_form::indexed) return found.payload;
  const bool has_none = found.state == step_state::pending ? found.failed_attempt == 0
                                                           : found.request.kind == step_kind::send;
  return has_none ? std::string_view() : record_at(found.ended_at).value;
}

step_number journal::earlier_step_of(step_number number) {
  const auto& found = step(number);
  if (form_ != journal_form::indexed) return found.request.earlier_step;
  return earlier_step_in(record_at(found.started_at), *this);
}

std::string_view journal::payload_of(const journal_signal& signal) {
  return form_ == journal_form::indexed ? record_at(signal.place).value : signal.payload;
}

std::uint32_t journal::flags_of(const journal_signal& signal) {
  return form_ == journal_form::indexed ? record_at(signal.place).flags : signal.flags;
}

const journal_signal* journal::first_queued(std::string_view name) const {
  for (auto i = taken_prefix_; i < signals_.size(); ++i) {
    if (!signals_[i].is_taken && signals_[i].name == name) return &signals_[i];
  }
  return nullptr;
}

// ---- appending ---------------------------------------------------------------------------------

/// A new record takes effect by being read, so the next handler sees exactly what this one does.
void journal::append(run_record record) {
  if (form_ == journal_form::single_field && record.kind == record_kind::end &&
      record.how == as_how(run_ending::completed)) {
    result_ = keep(std::string(record.value));
    return;
  }
  if (form_ != journal_form::single_field && record.kind == record_kind::step &&
      record.value.size() > shown_bytes_max) {
    put_row(arguments_row, totals_.steps + 1, std::string(record.value));
    argument_bytes_ += record.value.size();
    if (form_ == journal_form::segmented) record.check = keep(check_of(record.value));
    record.value = {};
    record.flags |= record_flag::truncated;
  }
  apply_records(keep(encode_record(record, layout())));

  const auto number = record.kind == record_kind::step ? totals_.steps : record.step;
  if (record.kind != record_kind::step && record.kind != record_kind::result) return;
  if (const auto& changed = step(number);
      changed.state == step_state::completed && changed.has(record_flag::truncated)) {
    const auto bytes = row(arguments_row, number).size();
    argument_bytes_ -= std::min<std::uint64_t>(argument_bytes_, bytes);
    if (bytes != 0) erase_row(arguments_row, number);
  }
}

void journal::roll_back(std::size_t marked) {
  if (marked == chunks_.size()) return;
  const auto chunks = std::exchange(chunks_, {});
  totals_ = {};
  steps_.clear();
  signals_.clear();
  taken_prefix_ = spilled_bytes_ = tail_bytes_ = 0;
  for (std::size_t i = 0; i < marked; ++i) {
    apply_records(chunks[i]);
    if (i < written_chunks_) tail_bytes_ = 0;
  }
}

void journal::apply_records(std::string_view records) {
  chunks_.push_back(records);
  totals_.bytes += records.size();
  codec::field_reader in(records);
  while (in.bytes_left() > 0) {
    const auto offset = static_cast<std::uint32_t>(tail_bytes_ + records.size() - in.bytes_left());
    const auto record = read_record(in, layout());
    if (!in.ok()) fail_as_damaged(in.error().what);
    apply(record, {segments_, offset});
  }
  tail_bytes_ += records.size();
}

void journal::add_step(const run_record& record, record_place place) {
  const auto number = ++totals_.steps;
  const bool is_indexed = form_ == journal_form::indexed;
  auto& added = is_indexed ? indexed_steps_[number] : steps_.emplace_back();
  added.request = {static_cast<step_kind>(record.how), record.name, record.type, record.key,
                   record.value};
  added.flags = record.flags;
  added.check = record.check;
  added.started_ms = record.time_ms;
  added.due_ms = record.ms;
  added.started_at = place;
  if (const auto earlier = earlier_step_in(record, *this); earlier != 0) {
    added.request.earlier_step = earlier;
    if (is_indexed) added.due_ms = 0;
    change_step(earlier).flags |= record.has(record_flag::cleans_up) ? record_flag::cleanup_started
                                                                     : record_flag::undo_started;
  }
  if (is_indexed) {
    added.limit = static_cast<std::uint32_t>(record.number);
    unwritten_steps_.insert(number);
  } else {
    added.id = record.number;
    if (added.request.kind == step_kind::effect && !record.key.empty()) {
      added.request.limit = static_cast<std::uint32_t>(std::exchange(added.due_ms, 0));
      added.stage = effect_stage::waiting;
    }
  }
  if (added.request.kind != step_kind::send) return totals_.pending.insert(number);
  added.state = step_state::completed;
  added.ended = {totals_.records, added.started_ms};
}

journal_step& journal::end_step(step_number number, step_state how, arrival when) {
  auto& ended = change_step(number);
  ended.state = how;
  ended.ended = when;
  const bool may_end_wait = how != step_state::abandoned || ended.request.kind == step_kind::child;
  if (may_end_wait && ended.place.number == 0) ended.place = when;
  totals_.pending.erase(number);
  return ended;
}

void journal::take_signal(step_number number, std::vector<journal_signal>::iterator taken) {
  if (taken == signals_.end()) fail_as_damaged("signal: does not exist");
  auto& taker = end_step(number, step_state::completed, taken->arrived);
  taker.payload = taken->payload;
  taker.ended_at = taken->place;
  taken->is_taken = true;
  if (form_ == journal_form::indexed) signals_.erase(taken);
  while (taken_prefix_ < signals_.size() && signals_[taken_prefix_].is_taken) ++taken_prefix_;
}

void journal::apply(const run_record& record, record_place place) {
  const arrival now{++totals_.records, record.time_ms};
  switch (record.kind) {
    case record_kind::start:
      input_ = record.value;
      reuses_keys_ = record.has(record_flag::reuses_keys);
      return;
    case record_kind::step:
      return add_step(record, place);
    case record_kind::result: {
      auto& ended = end_step(record.step, static_cast<step_state>(record.how), now);
      ended.flags |= record.flags & result_flags;
      ended.payload = record.value;
      ended.ended_at = place;
      ended.cause_bytes = static_cast<std::size_t>(record.ms);
      ended.spilled_bytes = record.number;
      spilled_bytes_ += ended.spilled_bytes;
      if (record.has(record_flag::at_limit)) totals_.has_reached_limit = true;
      return;
    }
    case record_kind::signal:
      signals_.push_back(
          {record.name, record.value, now, record.value.size(), place, false, record.flags});
      return;
    case record_kind::take: {
      const auto index = std::min<std::uint64_t>(record.number - 1, signals_.size());
      return take_signal(record.step, signals_.begin() + static_cast<std::ptrdiff_t>(index));
    }
    case record_kind::deliver:
      if (record.step == 0) {  // a notice, or a signal that is dropped
        std::erase_if(signals_,
                      [&](const auto& one) { return one.arrived.number == record.number; });
      }
      if (record.step == 0 || record.number == 0) return;
      return take_signal(record.step, std::ranges::find_if(signals_, [&](const auto& one) {
                           return one.arrived.number == record.number;
                         }));
    case record_kind::cancellation:
      if (record.step != 0) {
        change_step(record.step).is_cancelled = true;
        return;
      }
      totals_.cancellation = now;
      totals_.steps_before_cancellation = totals_.steps;
      return;
    case record_kind::repeat: {
      auto& repeated = change_step(record.step);
      repeated.id = record.number;
      if (repeated.request.limit != 0) repeated.stage = effect_stage::waiting;
      if (!record.has(record_flag::keeps_place)) repeated.place = {};
      if (repeated.state == step_state::failed) ++repeated.rejections;
      if (repeated.state != step_state::pending) {
        repeated.was_uncertain =
            repeated.state == step_state::uncertain && !repeated.has_never_run();
      }
      repeated.flags &= ~result_flags;
      repeated.state = step_state::pending;
      repeated.payload = {};
      repeated.ended = {};
      repeated.attempts = repeated.failed_attempt = 0;
      spilled_bytes_ -= std::exchange(repeated.spilled_bytes, 0);
      return totals_.pending.insert(record.step);
    }
    case record_kind::ready:
      if (form_ == journal_form::indexed) return;
      change_step(record.step).id = record.number;
      change_step(record.step).stage = effect_stage::ready;
      change_step(record.step).was_permitted = true;
      return;
    case record_kind::attempt:
      ++change_step(record.step).attempts;
      return;
    case record_kind::failure: {
      auto& failed = change_step(record.step);
      failed.failed_attempt = failed.attempts;
      failed.due_ms = record.time_ms + record.ms;
      failed.ended_at = place;
      return;
    }
    case record_kind::resume:
      totals_.resumes.push_back(
          {totals_.steps, record.number, record.ms, now.time_ms, record.has(record_flag::undoes)});
      result_ = {};  // of a completed run that its owner undoes
      totals_.result_at = {};
      return;
    case record_kind::end:
      if (record.how == as_how(run_ending::stuck)) {
        totals_.stuck = record;
        return;
      }
      result_ = record.value;
      totals_.result_at = place;
      return;
    case record_kind::termination:
      totals_.is_terminated = true;
      return;
    case record_kind::options:
      totals_.options = record.value;
      return;
    case record_kind::near_limit:
      totals_.near_limit.emplace(record.number, record.step);
      return;
    default:  // the others only concern a worker
      return;
  }
}

}  // namespace troupe::durable
