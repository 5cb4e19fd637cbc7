#include "durable/workflow/journal.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "codec/fields.hpp"
#include "durable/app_definition.hpp"

namespace troupe::durable {

namespace {

constexpr std::uint64_t journal_format = 1;
/// More than the fields of a record need, apart from its texts.
constexpr std::size_t record_overhead_bytes = 64;
/// A little less than the smallest pair of a step and its result.
constexpr std::size_t step_bytes_typical = 32;

enum class record_kind : std::uint8_t { step = 1, result, signal, take, cancellation, retry };

codec::field_writer begin_record(record_kind kind) {
  codec::field_writer out;
  out.integer(static_cast<std::uint64_t>(kind));
  return out;
}

template <class Enum>
Enum read_enum(codec::field_reader& in, std::string_view field, Enum last) {
  return static_cast<Enum>(in.integer(field, static_cast<std::uint64_t>(last)));
}

std::int64_t read_time(codec::field_reader& in) {
  return static_cast<std::int64_t>(in.integer("time", INT64_MAX));
}

void require_intact(const codec::field_reader& in) {
  if (in.ok()) return;
  throw handler_failure(error_code::refused, "the run's journal is damaged: " + in.error().what);
}

/// Reads a number that counts from 1.
template <class T>
T& read_reference(codec::field_reader& in, std::string_view field, std::vector<T>& all) {
  const auto number = in.integer(field, all.size());
  if (number == 0) in.fail(field, "is 0");
  require_intact(in);
  return all[number - 1];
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

journal::journal(std::string_view stored) {
  if (stored.empty()) return;
  codec::field_reader in(stored);
  if (in.integer("format") != journal_format) in.fail("format", "is unknown");
  header_.seed_high = in.integer("seed");
  header_.seed_low = in.integer("seed");
  header_.first_input_hash = in.integer("input hash");
  header_.started_ms = read_time(in);
  header_.restarted_ms = read_time(in);
  header_.ended_ms = read_time(in);
  header_.parent_id = in.integer("parent id");
  header_.parent_type = in.text("parent type");
  header_.parent_key = in.text("parent key");
  header_.progress = in.integer("progress");
  header_.awaited.resize(in.array("awaited", run_steps_max));
  for (auto& number : header_.awaited) {
    number = static_cast<step_number>(in.integer("awaited", run_steps_max));
  }
  header_.input = in.binary("input");
  header_.result = in.binary("result");
  require_intact(in);
  steps_.reserve(std::min(in.bytes_left() / step_bytes_typical, run_steps_max) + 2);
  read_records(stored.substr(stored.size() - in.bytes_left()));
  for (const auto number : header_.awaited) {
    if (number == 0 || number > steps_.size()) in.fail("awaited", "is not a step");
  }
  require_intact(in);
}

std::string journal::encode() const {
  codec::field_writer out;
  for (const auto number :
       {journal_format, header_.seed_high, header_.seed_low, header_.first_input_hash}) {
    out.integer(number);
  }
  for (const auto time : {header_.started_ms, header_.restarted_ms, header_.ended_ms}) {
    out.integer(time);
  }
  out.integer(header_.parent_id);
  out.text(header_.parent_type);
  out.text(header_.parent_key);
  out.integer(header_.progress);
  out.array(header_.awaited.size());
  for (const auto number : header_.awaited) out.integer(number);
  out.binary(header_.input);
  out.binary(header_.result);
  auto bytes = std::move(out).take();
  bytes.reserve(bytes.size() + record_bytes_);
  for (const auto chunk : chunks_) bytes += chunk;
  return bytes;
}

step_number journal::find_pending(std::uint64_t id) const {
  for (auto number = static_cast<step_number>(steps_.size()); number > 0; --number) {
    const auto& one = steps_[number - 1];
    if (one.id == id && one.state == step_state::pending) return number;
  }
  return 0;
}

const journal_signal* journal::first_queued(std::string_view name) const {
  for (auto i = taken_prefix_; i < signals_.size(); ++i) {
    if (!signals_[i].is_taken && signals_[i].name == name) return &signals_[i];
  }
  return nullptr;
}

bool journal::has_room(std::size_t bytes) const {
  const auto used = header_.input.size() + header_.result.size() + record_bytes_;
  return used + record_overhead_bytes + bytes <= run_bytes_max;
}

std::string_view journal::keep(std::string text) {
  return kept_.emplace_front(std::move(text));
}

// ---- records -----------------------------------------------------------------------------------

void journal::add_step(const step_request& request, std::uint64_t id, std::int64_t now_ms,
                       std::int64_t due_ms) {
  auto out = begin_record(record_kind::step);
  out.integer(static_cast<std::uint64_t>(request.kind));
  out.text(request.name);
  out.text(request.type);
  out.text(request.key);
  out.binary(request.arguments);
  out.integer(id);
  out.integer(now_ms);
  out.integer(due_ms);
  append(std::move(out));
}

void journal::add_result(step_number number, step_state state, std::int64_t now_ms,
                         std::string_view payload, std::size_t spilled_bytes) {
  auto out = begin_record(record_kind::result);
  out.integer(number);
  out.integer(static_cast<std::uint64_t>(state));
  out.integer(now_ms);
  out.binary(payload);
  out.integer(spilled_bytes);
  append(std::move(out));
}

void journal::add_signal(std::string_view name, std::string_view payload, std::int64_t now_ms) {
  auto out = begin_record(record_kind::signal);
  out.text(name);
  out.binary(payload);
  out.integer(now_ms);
  append(std::move(out));
}

void journal::take_signal(step_number number, const journal_signal& taken) {
  auto out = begin_record(record_kind::take);
  out.integer(number);
  out.integer(&taken - signals_.data() + 1);
  append(std::move(out));
}

void journal::add_cancellation(std::int64_t now_ms) {
  auto out = begin_record(record_kind::cancellation);
  out.integer(now_ms);
  append(std::move(out));
}

void journal::add_retry(step_number number, std::uint64_t id, bool keeps_place) {
  auto out = begin_record(record_kind::retry);
  out.integer(number);
  out.integer(id);
  out.boolean(keeps_place);
  append(std::move(out));
}

void journal::roll_back(std::size_t marked) {
  journal earlier;
  for (std::size_t i = 0; i < marked; ++i) earlier.read_records(chunks_[i]);
  earlier.header_ = std::move(header_);
  earlier.kept_ = std::move(kept_);
  *this = std::move(earlier);
}

/// A new record takes effect by being read, so the next handler sees exactly what this one does.
void journal::append(codec::field_writer record) {
  read_records(keep(std::move(record).take()));
}

void journal::read_records(std::string_view records) {
  chunks_.push_back(records);
  record_bytes_ += records.size();
  codec::field_reader in(records);
  while (in.ok() && in.bytes_left() > 0) read_record(in);
  require_intact(in);
}

void journal::read_record(codec::field_reader& in) {
  ++records_;
  switch (read_enum(in, "record", record_kind::retry)) {
    case record_kind::step: {
      auto& added = steps_.emplace_back();
      added.request = {read_enum(in, "kind", step_kind::child), in.text("name"), in.text("type"),
                       in.text("key"), in.binary("arguments")};
      added.id = in.integer("id");
      added.started_ms = read_time(in);
      added.due_ms = read_time(in);
      if (added.request.kind == step_kind::send) {
        added.state = step_state::completed;
        added.ended = {records_, added.started_ms};
      }
      return;
    }
    case record_kind::result: {
      auto& ended = read_reference(in, "step", steps_);
      ended.state = read_enum(in, "state", step_state::abandoned);
      ended.ended = {records_, read_time(in)};
      ended.payload = in.binary("payload");
      ended.spilled_bytes = in.integer("spilled", UINT32_MAX);
      spilled_bytes_ += ended.spilled_bytes;
      if (ended.state != step_state::abandoned && ended.place.number == 0) {
        ended.place = ended.ended;
      }
      return;
    }
    case record_kind::signal:
      signals_.push_back({in.text("name"), in.binary("payload"), {records_, read_time(in)}});
      return;
    case record_kind::take: {
      auto& taker = read_reference(in, "step", steps_);
      auto& taken = read_reference(in, "signal", signals_);
      taken.is_taken = true;
      taker.state = step_state::completed;
      taker.payload = taken.payload;
      taker.place = taker.ended = taken.arrived;
      while (taken_prefix_ < signals_.size() && signals_[taken_prefix_].is_taken) ++taken_prefix_;
      return;
    }
    case record_kind::cancellation:
      cancellation_ = {records_, read_time(in)};
      return;
    case record_kind::retry: {
      auto& retried = read_reference(in, "step", steps_);
      retried.id = in.integer("id");
      if (!in.boolean("keeps place")) retried.place = {};
      retried.state = step_state::pending;
      retried.payload = {};
      retried.ended = {};
      spilled_bytes_ -= std::exchange(retried.spilled_bytes, 0);
      return;
    }
  }
  in.fail("record", "is unknown");
}

}  // namespace troupe::durable
