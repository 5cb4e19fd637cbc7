// The bytes of a record, as msgpack values. tests/durable/workers/live_format_test.cpp pins them.
//
//   record = kind present time_ms flags step how value:bin number ms name type key check:bin
//
// `present` has one bit for each field after it, lowest first. A field that is 0 or empty is left
// out. Format 1 has its own layout for the kinds below `start`; see fields_of_format_1().
//
//   kind          how            number                        ms
//   step          step_kind      C++: its ID; else its limit   when a sleep is due
//   result        step_state     the size of a spilled result  C++: the size of the error's causes
//   take                         the signal
//   repeat                       C++: the step's new ID
//   failure       failure_cause                                the pause
//   deliver                      the delivered record
//   end           run_ending                                   C++, stuck: the calls of now() since
//                                                              the last step or wait
//   resume                       C++: the pass's progress      C++: repeats that count
//   near_limit                   C++: the pass's progress
//
// With rules 8, the record of an undo or cleanup step has the number of the step that it reverses:
// in C++ as its `step`, and in a worker app as its `ms`. A cancellation whose time is after the
// run's end stops the steps of a failed run.
//
// Only in C++:
// - An effect with a limit has the limit as its `key`, and the maximum as `ms`. Its ID is that of
//   its request for a permit, until a `ready` has the effect's ID as its `number`.
// - A cancellation with a `step` cancels only that step.
// - `near_limit` says where should_restart() first found the journal large. Its `step` counts the
//   steps that had started.
// - A `resume` with only the flag `undoes` marks where a cancellation has overtaken the function's
//   return or restart.
#include "durable/workflow/run_record.hpp"

#include <array>
#include <type_traits>
#include <utility>

#include "codec/fields.hpp"

namespace troupe::durable {

namespace {

/// The end of the year 9999, so that adding two times cannot overflow.
constexpr codec::as::at_most as_record_time{253'402'300'799'999};

void fields_of_format_1(auto& f, auto& m, auto& keeps_place) {
  constexpr codec::as::at_most as_time{INT64_MAX};
  switch (m.kind) {
    case record_kind::step:
      f("kind", m.how, codec::as::at_most{as_how(step_kind::child)});
      f("name", m.name);
      f("type", m.type);
      f("key", m.key);
      f("arguments", m.value, codec::as::binary{});
      f("id", m.number);
      f("time", m.time_ms, as_time);
      return f("time", m.ms, as_time);
    case record_kind::result:
      f("step", m.step);
      f("state", m.how, codec::as::at_most{as_how(step_state::abandoned)});
      f("time", m.time_ms, as_time);
      f("payload", m.value, codec::as::binary{});
      return f("spilled", m.number, codec::as::at_most{UINT32_MAX});
    case record_kind::signal:
      f("name", m.name);
      f("payload", m.value, codec::as::binary{});
      return f("time", m.time_ms, as_time);
    case record_kind::take:
      f("step", m.step);
      return f("signal", m.number);
    case record_kind::cancellation:
      return f("time", m.time_ms, as_time);
    default:
      f("step", m.step);
      f("id", m.number);
      return f("keeps place", keeps_place);
  }
}

/// Calls `visit(name, field, rule)` for each field after the kind, in the order of their bits.
void each_record_field(auto& m, const auto& visit) {
  constexpr codec::as::plain plain;
  const auto how_max = m.kind == record_kind::step  ? as_how(step_kind::child)
                       : m.kind == record_kind::end ? as_how(run_ending::stuck)
                                                    : as_how(step_state::abandoned);
  visit("time", m.time_ms, as_record_time);
  visit("flags", m.flags, plain);
  visit("step", m.step, plain);
  visit("how", m.how, codec::as::at_most{how_max});
  visit("value", m.value, codec::as::binary{});
  visit("number", m.number, plain);
  visit("ms", m.ms, as_record_time);
  visit("name", m.name, plain);
  visit("type", m.type, plain);
  visit("key", m.key, plain);
  visit("check", m.check, codec::as::binary{});
}

template <class T>
bool is_record_field_set(const T& value) {
  return value != T();
}

bool has_layout_of_format_1(record_kind kind, record_layout layout) {
  return layout == record_layout::format_1 && kind < record_kind::start;
}

}  // namespace

std::string_view name_of(step_kind kind) {
  constexpr std::array names{"call", "send", "effect", "sleep", "signal", "child"};
  return names.at(static_cast<std::size_t>(kind));
}

std::string_view name_of(step_state state) {
  constexpr std::array names{"pending", "completed", "failed", "uncertain", "abandoned"};
  return names.at(static_cast<std::size_t>(state));
}

std::string encode_record(const run_record& record, record_layout layout) {
  codec::field_writer out;
  out.integer(static_cast<std::uint64_t>(record.kind));
  if (has_layout_of_format_1(record.kind, layout)) {
    const bool keeps_place = record.has(record_flag::keeps_place);
    fields_of_format_1(out, record, keeps_place);
    return std::move(out).take();
  }
  std::uint64_t present = 0;
  std::uint64_t bit = 1;
  each_record_field(record, [&](const char* /*name*/, const auto& field, const auto& /*rule*/) {
    if (is_record_field_set(field)) present |= bit;
    bit <<= 1U;
  });
  out.integer(present);
  each_record_field(record, [&](const char* name, const auto& field, const auto& rule) {
    if (is_record_field_set(field)) out(name, field, rule);
  });
  return std::move(out).take();
}

run_record read_record(codec::field_reader& in, record_layout layout) {
  const auto kind = in.integer("record", static_cast<std::uint64_t>(record_kind::restart));
  if (kind == 0) {
    in.fail("record", "is unknown");
    return {};
  }
  run_record record{.kind = static_cast<record_kind>(kind)};
  if (has_layout_of_format_1(record.kind, layout)) {
    bool keeps_place = false;
    fields_of_format_1(in, record, keeps_place);
    record.flags = keeps_place ? record_flag::keeps_place : 0;
    return record;
  }
  auto present = in.integer("fields");
  each_record_field(record, [&](const char* name, auto& field, const auto& rule) {
    if ((present & 1U) != 0) in(name, field, rule);
    present >>= 1U;
  });
  in.require(present == 0, "record: has unknown fields");
  return record;
}

void add_to_page(std::string& records, std::uint32_t number, run_record record) {
  if (record.kind == record_kind::step) record.value = {};
  codec::field_writer numbered;
  numbered.integer(number);
  records += std::move(numbered).take() + encode_record(record);
}

}  // namespace troupe::durable
