// Loads and saves a journal. Its field is `journal` in C++, and `troupe_run` in a worker app. The
// notation is that of durable/protocol_fields.hpp, and run_record.cpp has the records.
// tests/durable/workflow/journal_test.cpp and workers/live_format_test.cpp pin the bytes.
//
//   field   = 1 common input:bin result:bin record…       a C++ run that began at level 3
//           | 2 common body
//           | 3 common marks body                         from level 7, if it has any run_mark
//   common  = seed_high seed_low first_input_hash started_ms restarted_ms ended_ms parent_id
//             parent_type parent_key progress [awaited_step…]
//   body    = form parent_tag review_from is_deleted [[name first next bytes]…] segments
//             index record…                               no index in C++
//   index   = totals argument_bytes live_header:bin [[name arrival bytes place]…] steps step…
//   totals  = records step_count bytes cancellation:arrival steps_before_cancellation
//             is_terminated pending:steps result:place
//   step    = kind name type key flags started_ms due_ms state ended:arrival stage limit attempts
//             failed_attempt permit_requests started:place ended:place
//   arrival = record_number time_ms
//   place   = segment offset
//   steps   = [distance length…]
//
// The index lists the queued signals, and ends with the steps that have changed since their rows
// were written. `steps` has each range's distance from the previous one, and its length less one:
// the steps 2, 3 and 7 are [2, 1, 4, 0].
#include <algorithm>
#include <array>
#include <utility>

#include "codec/fields.hpp"
#include "durable/app_definition.hpp"
#include "durable/workflow/journal.hpp"
#include "durable/workflow/journal_rows.hpp"

namespace troupe::durable {

// The field lists are found by argument-dependent lookup, so they cannot have internal linkage.

constexpr codec::as::at_most as_journal_time{INT64_MAX};

void fields(auto& f, codec::is<arrival> auto& m) {
  f("arrival", m.number);
  f("time", m.time_ms, as_journal_time);
}

void fields(auto& f, codec::is<record_place> auto& m) {
  f("segment", m.segment);
  f("offset", m.offset);
}

void fields(auto& f, codec::is<journal_step> auto& m) {
  f("kind", m.request.kind, codec::as::at_most{as_how(step_kind::child)});
  f("name", m.request.name);
  f("type", m.request.type);
  f("key", m.request.key);
  f("flags", m.flags);
  f("time", m.started_ms, as_journal_time);
  f("time", m.due_ms, as_journal_time);
  f("state", m.state, codec::as::at_most{as_how(step_state::abandoned)});
  f("ended", m.ended);
  f("stage", m.stage, codec::as::at_most{as_how(effect_stage::parked)});
  f("limit", m.limit);
  f("attempts", m.attempts);
  f("failed attempt", m.failed_attempt);
  f("permit requests", m.permit_requests);
  f("started at", m.started_at);
  f("ended at", m.ended_at);
}

void fields(auto& f, codec::is<journal_signal> auto& m) {
  f("name", m.name);
  f("arrived", m.arrived);
  f("bytes", m.bytes);
  f("place", m.place);
}

void fields(auto& f, codec::is<waiting_signals> auto& m) {
  f("name", m.name);
  f("first", m.first);
  f("next", m.next);
  f("bytes", m.bytes);
}

void fields(auto& f, codec::is<journal_totals> auto& m) {
  f("records", m.records);
  f("steps", m.steps);
  f("bytes", m.bytes);
  f("cancellation", m.cancellation);
  f("steps before cancellation", m.steps_before_cancellation);
  f("is terminated", m.is_terminated);
  f("pending", m.pending);
  f("result", m.result_at);
}

namespace {

/// Each command rewrites the field, so it holds only this much of the records and steps.
constexpr std::size_t tail_bytes_max = 2048;
constexpr std::size_t unwritten_steps_max = 16;
/// A little less than the smallest pair of a step and its result.
constexpr std::size_t step_bytes_typical = 32;

/// What follows the format in all of them.
void common_header_fields(auto& f, auto& header) {
  f("seed", header.seed_high);
  f("seed", header.seed_low);
  f("input hash", header.first_input_hash);
  f("time", header.started_ms, as_journal_time);
  f("time", header.restarted_ms, as_journal_time);
  f("time", header.ended_ms, as_journal_time);
  f("parent id", header.parent.id);
  f("parent type", header.parent.type);
  f("parent key", header.parent.key);
  f("progress", header.progress);
  f("awaited", header.awaited, codec::as::list{1U << 20U, "awaited"});
}

}  // namespace

// ---- rows --------------------------------------------------------------------------------------

std::string_view journal::row(char kind, std::uint32_t number) {
  return keep(rows_->get_row(journal_table, journal_row_key(kind, number)).value_or(""));
}

void journal::put_row(char kind, std::uint32_t number, std::string value) {
  rows_->put_row(journal_table, journal_row_key(kind, number), std::move(value));
}

void journal::erase_row(char kind, std::uint32_t number) {
  rows_->erase_row(journal_table, journal_row_key(kind, number));
}

void journal::erase_rows() {
  for (step_number number = 1; number <= steps_.size(); ++number) {
    if (steps_[number - 1].spilled_bytes == 0) continue;
    rows_->erase_row(spilled_table, std::to_string(number));
  }
  if (form_ != journal_form::single_field) rows_->clear_rows(journal_table);
}

std::string_view journal::spilled_payload(step_number number) {
  return keep(rows_->get_row(spilled_table, std::to_string(number)).value_or(""));
}

void journal::append_spilled(run_record result) {
  rows_->put_row(spilled_table, std::to_string(result.step), std::string(result.value));
  result.number = std::exchange(result.value, {}).size();
  append(result);
}

std::string journal::tail() const {
  std::string records;
  records.reserve(tail_bytes_);
  for (auto i = written_chunks_; i < chunks_.size(); ++i) records += chunks_[i];
  return records;
}

std::string_view journal::segment(std::uint32_t index) {
  auto& records = read_segments_[index];
  if (index >= segments_ && records.size() != tail_bytes_) records = keep(tail());
  if (index < segments_ && records.empty()) records = row(segment_row, index);
  return records;
}

journal_step& journal::load_step(step_number number) {
  if (const auto found = indexed_steps_.find(number); found != indexed_steps_.end()) {
    return found->second;
  }
  codec::field_reader in(row(step_row, number));
  const auto loaded = in.read<journal_step>();
  if (!in.ok()) fail_as_damaged(in.error().what);
  return indexed_steps_[number] = loaded;
}

void journal::write_rows() {
  const auto steps = unwritten_steps_.first(SIZE_MAX);
  if (tail_bytes_ > tail_bytes_max) {
    read_segments_.erase(segments_);
    put_row(segment_row, segments_++, tail());
    written_chunks_ = chunks_.size();
    tail_bytes_ = 0;
  }
  if (steps.size() <= unwritten_steps_max) return;
  for (const auto number : steps) {
    codec::field_writer out;
    out("step", indexed_steps_.at(number));
    put_row(step_row, number, std::move(out).take());
  }
  unwritten_steps_.clear();
}

// ---- the field ---------------------------------------------------------------------------------

void journal::header_fields(auto& f) {
  f("form", form_, codec::as::at_most{as_how(journal_form::indexed)});
  f("parent tag", header_.parent.tag);
  f("review from", header_.review_from);
  f("is deleted", header_.is_deleted);
  f("waiting", header_.waiting, codec::as::list{1U << 20U, "signals", codec::as::tuple{4}});
  f("segments", segments_);
  if (form_ != journal_form::indexed) return;
  f("totals", totals_);
  f("argument bytes", argument_bytes_);
  f("owner", owner_state_, codec::as::binary{});
  f("signals", signals_, codec::as::list{1U << 20U, "signal", codec::as::tuple{6}});
  f("unwritten steps", unwritten_steps_);
  for (const auto number : unwritten_steps_.first(unwritten_steps_max)) {
    f("step", indexed_steps_[number]);
  }
}

void journal::load(std::string_view stored) {
  codec::field_reader in(stored);
  const auto format = in.integer("format");
  if (format < 1 || format > 3) in.fail("format", "is unknown");
  common_header_fields(in, header_);
  if (format == 3) in("marks", header_.marks);
  if (format == 1) {
    input_ = in.binary("input");
    result_ = in.binary("result");
  } else {
    header_fields(in);
  }
  if (!in.ok()) fail_as_damaged(in.error().what);
  const auto newest = stored.substr(stored.size() - in.bytes_left());
  if (form_ == journal_form::indexed) {
    chunks_.push_back(newest);
    tail_bytes_ = newest.size();
    return;
  }
  if (rows_ == nullptr && format != 1) return;
  steps_.reserve((segments_ * tail_bytes_max + newest.size()) / step_bytes_typical + 2);
  if (segments_ != 0) {
    rows_->scan_rows(journal_table, journal_row_key(segment_row, 0), [&](auto /*key*/, auto value) {
      apply_records(keep(std::string(value)));
      return chunks_.size() < segments_;
    });
  }
  if (chunks_.size() != segments_) fail_as_damaged("segment: is missing");
  written_chunks_ = chunks_.size();
  tail_bytes_ = 0;
  apply_records(newest);
  for (const auto number : header_.awaited) {
    if (number == 0 || number > steps_.size()) fail_as_damaged("awaited: is not a step");
  }
}

std::string journal::save() {
  const bool is_single = form_ == journal_form::single_field;
  if (!is_single) write_rows();
  codec::field_writer out(256 + tail_bytes_);
  const bool has_marks = !is_single && header_.marks != 0;
  out.integer(is_single ? 1 : has_marks ? 3 : 2);
  common_header_fields(out, header_);
  if (has_marks) out("marks", header_.marks);
  if (is_single) {
    out.binary(input_);
    out.binary(result_);
  } else {
    header_fields(out);
  }
  auto bytes = std::move(out).take();
  for (auto i = written_chunks_; i < chunks_.size(); ++i) bytes += chunks_[i];
  return bytes;
}

}  // namespace troupe::durable
