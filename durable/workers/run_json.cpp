#include "durable/workers/run_json.hpp"

#include <algorithm>
#include <array>

#include "codec/base64.hpp"
#include "codec/fields.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/protocol_fields.hpp"
#include "durable/rate_limit.hpp"
#include "durable/trace_link.hpp"
#include "durable/workers/member_writer.hpp"
#include "durable/workflow/journal.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/permits.hpp"
#include "durable/workflow/run_engine.hpp"
#include "durable/workflow/run_progress.hpp"
#include "durable/workflow/run_record.hpp"
#include "durable/workflow/schema_lookup.hpp"

namespace troupe::durable {
namespace {

/// By record_kind, from 1. The empty one is not part of the protocol.
constexpr std::array<std::string_view, 19> record_names{
    "step", "result",    "signal",     "",        "cancel",  "repeat",  "start",
    "end",  "terminate", "options",    "attempt", "failure", "deliver", "ready",
    "wait", "resume",    "near_limit", "event",   "restart"};
constexpr std::array<std::string_view, 6> step_kind_names{"call",  "send",   "effect",
                                                          "sleep", "signal", "child"};
constexpr std::array<std::string_view, 5> step_state_names{"", "completed", "failed", "uncertain",
                                                           "abandoned"};
constexpr std::array<std::string_view, 3> ending_names{"completed", "failed", "stuck"};
/// The positions are stored. Only workers interpret them.
constexpr std::array<std::string_view, 5> failure_cause_names{"", "error", "timeout", "lost",
                                                              "not_begun"};

/// The 1 MiB of the protocol, one more record, and what encoding may add.
constexpr std::size_t append_bytes_max = std::size_t{4} << 20U;
constexpr std::size_t named_steps_max = 2000;

// ---- appends -----------------------------------------------------------------------------------

template <std::size_t Count>
std::uint8_t choice_in(const json_object& in, const char* member,
                       const std::array<std::string_view, Count>& names) {
  const auto& given = in.text(member);
  const auto found = std::ranges::find(names, given);
  if (given.empty() || found == names.end()) {
    in.fail(member, "'" + printable(given) + "' is unknown");
  }
  return static_cast<std::uint8_t>(found - names.begin());
}

/// A journal without rules 8 keeps the rule with which it began, and uses some members differently:
///
/// - The `options` text {"cancellation":"stop"} before the first step selects the rule `stop`.
///   Unless the run is strict, `undo` then cancels the children in its `steps`.
/// - `start` has `strict` if the run or its parent is strict. Its undo steps follow a sleep named
///   `children` if it has held children. Its `end` has `left_work` if an undo step was rejected or
///   a child has left work.
/// - `threw` only says that a called handler had a bug.
/// - A `check` without the leading `=` is from an SDK of 0.6.0 or earlier. That effect's key is a
///   hash of the seed, and of its number, name and arguments.
class record_reader {
 public:
  record_reader(const schema& active, std::string_view type, fidelity detail)
      : active_(active), type_(type), detail_(detail) {}

  std::string read(const json_object& in) {
    if (in.text("kind") == progress_name) return read_progress(in);
    if (in.text("kind") == undo_record_name) return read_undo(in);
    if (in.text("kind") == give_up_record_name) return read_give_up(in);
    run_record out{.kind = static_cast<record_kind>(choice_in(in, "kind", record_names) + 1)};
    out.step = static_cast<step_number>(in.number("step", 1, UINT32_MAX, 0));
    switch (out.kind) {
      case record_kind::step:
        read_step(in, out);
        break;
      case record_kind::options:
        in.allow({"kind", "text"});
        out.value = in.text("text");
        break;
      case record_kind::attempt:
        in.allow({"kind", "step", "timeout_ms", "holds_permit", "offered"});
        if (in.flag("offered")) out.flags |= record_flag::offered;
        if (in.flag("holds_permit")) out.flags |= record_flag::holds_permit;
        out.ms = time_in(in, "timeout_ms");
        break;
      case record_kind::failure:
        in.allow({"kind", "step", "error", "retry_ms", "cause"});
        if (in.find("cause") != nullptr) out.how = choice_in(in, "cause", failure_cause_names);
        out.value = in.text("error");
        out.ms = time_in(in, "retry_ms");
        break;
      case record_kind::result:
        in.allow({"kind", "step", "state", "text", "error", "may_have_run"});
        if (in.flag("may_have_run")) out.flags |= record_flag::may_have_run;
        out.how = choice_in(in, "state", step_state_names);
        out.value = text_in(in, out.how == as_how(step_state::completed) ? "text" : "error");
        break;
      case record_kind::deliver:
        in.allow({"kind", "step", "record", "time_ms", "peek", "error"});
        if (in.flag("peek")) out.flags |= record_flag::peeks;
        out.value = text_in(in, "error");
        out.number = in.number("record", 1, UINT32_MAX, 0);
        out.time_ms = time_in(in, "time_ms");
        break;
      case record_kind::event:
        read_event(in, out);
        break;
      case record_kind::end:
        read_end(in, out);
        break;
      case record_kind::restart:
        in.allow({"kind", "input", "has_undo", "refused"});
        if (in.flag("refused")) out.flags |= record_flag::refused;
        if (in.flag("has_undo")) out.flags |= record_flag::has_undo;
        out.value = message_in(in, "input", type_, "start");
        break;
      default:
        in.fail("kind", "is only for the engine");
    }
    return encode_record(out);
  }

 private:
  static std::int64_t time_in(const json_object& in, const char* name) {
    return static_cast<std::int64_t>(in.number(name, 0, action_ms_max, 0));
  }

  static std::string_view text_in(const json_object& in, const char* name) {
    return in.find(name) == nullptr ? std::string_view() : in.text(name);
  }

  std::string_view value_in(const json_object& in, const char* name, const schema_type* type) {
    if (type == nullptr) in.fail(name, "the app has no such handler");
    return value_ = in.value(name, active_, *type, detail_);
  }

  std::string_view message_in(const json_object& in, const char* name, std::string_view type,
                              std::string_view handler) {
    const auto* const found = handler_in(active_, type, handler);
    return value_in(in, name, found == nullptr ? nullptr : &found->message);
  }

  void read_step(const json_object& in, run_record& out) {
    in.allow({"kind", "step", "do", "name", "check", "shielded", "shown", "truncated", "limit",
              "type", "key", "params", "after_ms", "at_ms", "child", "undoes", "cleans_up"});
    out.how = choice_in(in, "do", step_kind_names);
    out.name = text_in(in, "name");
    out.check = text_in(in, "check");
    if (in.flag("shielded")) out.flags |= record_flag::shielded;
    const auto kind = static_cast<step_kind>(out.how);
    if (kind != step_kind::effect && in.find("limit") != nullptr) {
      in.fail("limit", "is only for an effect");
    }
    const bool cleans_up = in.find("cleans_up") != nullptr;
    if (cleans_up) out.flags |= record_flag::cleans_up;
    out.ms =
        static_cast<std::int64_t>(in.number(cleans_up ? "cleans_up" : "undoes", 1, UINT32_MAX, 0));
    if (kind == step_kind::effect) {
      out.value = text_in(in, "shown");
      if (in.flag("truncated") || out.value.size() > shown_bytes_max) {
        out.flags |= record_flag::truncated;
        out.value = {};
      }
      if (in.find("limit") != nullptr) read_limit(in.object("limit"), out);
    } else if (kind == step_kind::sleep) {
      const bool is_relative = in.find("at_ms") == nullptr;
      if (is_relative) out.flags |= record_flag::relative;
      out.ms = time_in(in, is_relative ? "after_ms" : "at_ms");
    } else if (kind != step_kind::signal) {
      out.type = in.text("type");
      out.key = in.text("key");
      if (undoes_child({kind, out.name})) {
        out.value = value_ =
            encode_value(static_cast<step_number>(in.number("child", 1, UINT32_MAX, 0)));
        return;
      }
      const bool starts_run = kind == step_kind::child || detaches_child({kind, out.name});
      const auto handler = starts_run ? "start" : out.name;
      out.value = awaits_other_run({kind, out.name}) ? encoded_defaults
                                                     : message_in(in, "params", out.type, handler);
    }
  }

  void read_limit(const json_object& in, run_record& out) {
    in.allow({"name", "key", "max", "per_ms"});
    const auto& name = in.text("name");
    if (name.empty() || name.find('/') != std::string::npos) {
      in.fail("name", "must not be empty or have a slash");
    }
    key_ = key_of_limit(name, text_in(in, "key"), in.number("per_ms", 1, rate_period_ms_max, 0));
    if (in.find("max") == nullptr) in.fail("max", "is missing");
    out.key = key_;
    out.number = in.number("max", 1, limit_max, 0);
  }

  void read_end(const json_object& in, run_record& out) {
    in.allow({"kind", "phase", "value", "error", "steps", "caught", "can_undo", "undone",
              "has_undo", "left_work", "refused"});
    if (in.flag("refused")) out.flags |= record_flag::refused;
    out.how = choice_in(in, "phase", ending_names);
    out.value = out.how == as_how(run_ending::completed)
                    ? value_in(in, "value", result_type_of(active_, type_))
                    : text_in(in, "error");
    if (in.flag("caught")) out.flags |= record_flag::caught;
    if (in.flag("can_undo")) out.flags |= record_flag::undoes;
    if (in.flag("undone")) out.flags |= record_flag::undone;
    if (in.flag("has_undo")) out.flags |= record_flag::has_undo;
    if (in.flag("left_work")) out.flags |= record_flag::left_work;
    if (in.find("steps") != nullptr) out.check = steps_in(in);
  }

  std::string_view steps_in(const json_object& in) {
    step_set steps;
    for (const auto& one : in.list("steps", named_steps_max)) {
      const auto number = one.is_number_unsigned() ? one.get<std::uint64_t>() : 0;
      if (number == 0 || number > INT32_MAX) in.fail("steps", "must have the numbers of steps");
      steps.insert(static_cast<step_number>(number));
    }
    return key_ = encode_fields(steps);
  }

  /// It travels like progress.
  std::string read_undo(const json_object& in) {
    in.allow({"kind", "error", "steps", "level"});
    return encode_record(
        {.kind = record_kind::event,
         .flags = in.number("level", 1, UINT32_MAX, 0) >= 7 ? record_flag::level_7 : 0,
         .name = undo_record_name,
         .value = in.text("error"),
         .check = steps_in(in)});
  }

  std::string read_give_up(const json_object& in) {
    in.allow({"kind", "steps"});
    return encode_record(
        {.kind = record_kind::event, .name = give_up_record_name, .check = steps_in(in)});
  }

  /// It travels as an event without a step, which all releases reject alike below level 5.
  std::string read_progress(const json_object& in) {
    in.allow({"kind", "value"});
    const auto* const type = status_field_type(active_, type_, progress_name);
    if (type == nullptr) in.fail("value", "the workflow declares no progress");
    return encode_record(
        {.kind = record_kind::event, .name = progress_name, .value = value_in(in, "value", type)});
  }

  void read_event(const json_object& in, run_record& out) {
    in.allow({"kind", "step", "attempt", "text"});
    out.number = in.number("attempt", 0, UINT32_MAX, 0);
    const schema_type json{type_kind::text, 0, std::string(json_unit)};
    const auto checked = value_from_json(active_, json, in.text("text"));
    if (!checked) in.fail("text", checked.error().message, checked.error().code);
    out.value = value_ = decode_value<std::string>(*checked).value();
  }

  const schema& active_;
  const std::string_view type_;
  const fidelity detail_;
  // The record that is being read points into these.
  std::string value_;
  std::string key_;
};

// ---- turns -------------------------------------------------------------------------------------

class record_writer {
 public:
  record_writer(std::string& out, const schema& active, std::string_view type, fidelity detail)
      : out_(out), add_(out, active, detail), active_(active), type_(type) {}

  void write(std::uint64_t number, const run_record& record) {
    out_.append(R"({"number":)").append(std::to_string(number));
    add_.text("kind", record_names.at(static_cast<std::size_t>(record.kind) - 1));
    add_.number("time_ms", static_cast<std::uint64_t>(record.time_ms));
    if (record.kind == record_kind::step) write_step(record);
    if (record.step != 0) add_.number("step", record.step);
    switch (record.kind) {
      case record_kind::start:
        write_value("input", type_, "start", &schema_handler::message, record.value);
        if (record.has(record_flag::level_5)) {
          const auto below_7 = record.has(record_flag::level_6) ? 6U : 5U;
          add_.number("level", record.has(record_flag::level_7) ? 7U : below_7);
        }
        if (record.has(record_flag::strict)) add_.json("strict", "true");
        if (record.has(record_flag::rules_8)) add_.number("rules", 8);
        if (record.has(record_flag::has_ended)) add_.json("has_ended", "true");
        break;
      case record_kind::resume:
        if (record.has(record_flag::undoes)) add_.json("undoes", "true");
        if (record.has(record_flag::demanded)) add_.json("demanded", "true");
        break;
      case record_kind::signal:
        add_.text("name", record.name);
        write_value("value", type_, record.name, &schema_handler::message, record.value);
        break;
      case record_kind::result:
        write_result(record);
        break;
      case record_kind::repeat:
        add_.json("new_key", record.has(record_flag::new_key) ? "true" : "false");
        break;
      case record_kind::options:
        add_.text("text", record.value);
        break;
      case record_kind::failure:
        add_.text("error", record.value);
        if (record.how != 0) add_.text("cause", failure_cause_names.at(record.how));
        add_.number("retry_ms", static_cast<std::uint64_t>(record.ms));
        break;
      case record_kind::deliver:
        if (record.number != 0) add_.number("record", record.number);
        if (record.has(record_flag::peeks)) add_.json("peek", "true");
        break;
      default:
        break;
    }
    out_ += '}';
  }

 private:
  void write_step(const run_record& record) {
    add_.text("do", step_kind_names.at(record.how));
    add_.text("name", record.name);
    if (!record.type.empty()) {
      add_.text("type", record.type);
      add_.text("key", record.key);
    }
    if (!record.check.empty()) add_.text("check", record.check);
    if (record.has(record_flag::shielded)) add_.json("shielded", "true");
    if (record.number != 0) add_.json("limit", "true");
  }

  void write_result(const run_record& record) {
    add_.text("state", step_state_names.at(record.how));
    if (record.has(record_flag::threw)) add_.json("threw", "true");
    if (record.has(record_flag::may_have_run)) add_.json("may_have_run", "true");
    if (record.has(record_flag::undone)) add_.json("undone", "true");
    if (record.has(record_flag::held)) add_.json("held", "true");
    if (record.has(record_flag::left_work)) add_.json("left_work", "true");
    if (record.how != as_how(step_state::completed)) return add_.text("error", record.value);
    if (record.has(record_flag::by_worker)) return add_.text("text", record.value);
    if (record.type.empty()) return add_.json("value", "null");
    write_value("value", record.type, record.name, &schema_handler::result, record.value);
  }

  /// The worker's version may be older than the value, and the function may never need it.
  void write_value(std::string_view member, std::string_view type, std::string_view handler,
                   schema_type schema_handler::*part, std::string_view bytes) {
    const auto* const found = handler_in(active_, type, handler);
    if (found == nullptr) {
      return add_.text("unreadable", "this version has no handler " + std::string(handler));
    }
    try {
      add_.value(member, found->*part, bytes);
    } catch (const bad_member& bad) {
      add_.text("unreadable", bad.why.message);
    }
  }

  std::string& out_;
  member_writer add_;
  const schema& active_;
  const std::string_view type_;
};

}  // namespace

read_records read_append(const json_object& finished, const schema& active, std::string_view type,
                         fidelity detail) {
  read_records out;
  auto& sent = out.sent;
  try {
    const auto in = finished.object("append");
    if (in.find("position") != nullptr) {
      sent.position = codec::from_base64(in.text("position")).value_or("");
    }
    in.allow({"position", "records", "more", "release", "keeps_version"});
    sent.has_more = in.flag("more");
    sent.releases = in.flag("release");
    sent.keeps_version = in.flag("keeps_version");
    const bool has_records = !in.list("records", append_records_max).empty();
    if (sent.position.empty() && (has_records || !sent.releases)) in.fail("position", "is missing");
    record_reader reader(active, type, detail);
    for (const auto& one : in.list("records", append_records_max)) {
      const auto record = reader.read({one, "records", &in});
      if (sent.records.size() + record.size() > append_bytes_max) {
        in.fail("records", "are too large");
      }
      sent.records += record;
    }
  } catch (const bad_member& bad) {
    out.problem = "the worker's records are invalid: " + bad.why.message;
    sent.records += encode_record(
        {.kind = record_kind::end, .how = as_how(run_ending::stuck), .value = out.problem});
    sent.releases = true;
  }
  return out;
}

void append_run(std::string& out, const schema& active, const turn& read, fidelity detail) {
  const auto page = decode_turns<run_page>(read.items.front().payload);
  if (!page) throw bad_member{page.error()};
  member_writer add(out, active, detail);
  add.number("timeout_ms", page->timeout_ms);
  add.json("run", R"({"owner":)");
  append_text(out, hex_of_number(page->owner != 0 ? page->owner : read.lease));
  add.number("appends", read.basis.revision);
  add.text("position", codec::to_base64(page->position));
  add.text("seed", page->seed);
  add.number("version", page->version);
  if (page->earlier_version != 0) add.number("earlier_version", page->earlier_version);
  if (const auto parent = traceparent_in(page->trace); !parent.empty()) {
    add.text("traceparent", parent);
  }
  if (page->has_more) add.json("more", "true");
  append_records(out, active, read.basis.actor.type, page->records, detail);
  out += '}';
}

void append_records(std::string& out, const schema& active, std::string_view type,
                    std::string_view records, fidelity detail) {
  out += R"(,"records":[)";
  record_writer writer(out, active, type, detail);
  for (codec::field_reader in(records); in.bytes_left() > 0;) {
    const auto number = in.integer("number");
    const auto record = read_record(in);
    if (!in.ok()) throw bad_member{{error_code::invalid_argument, in.error().what, {}}};
    if (out.back() != '[') out += ',';
    writer.write(number, record);
  }
  out += ']';
}

}  // namespace troupe::durable
