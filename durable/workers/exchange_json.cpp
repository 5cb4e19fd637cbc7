#include "durable/workers/exchange_json.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "codec/base64.hpp"
#include "durable/encoding/json.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/encoding/worker_json.hpp"
#include "durable/shard/queues/schedule.hpp"
#include "durable/shard/storage/limits.hpp"
#include "durable/shard/storage/rows.hpp"
#include "durable/shard/types/result_check.hpp"
#include "durable/turn_fields.hpp"
#include "durable/workers/json_object.hpp"
#include "durable/workers/member_writer.hpp"
#include "durable/workers/older_workers.hpp"
#include "durable/workers/run_json.hpp"
#include "durable/workers/table_json.hpp"

namespace troupe::durable {

struct turn_id {
  std::uint64_t node = 0;
  std::uint64_t lease = 0;
  bool is_query = false;
  turn_basis basis{};
  std::uint32_t state_bytes = 0;
  /// For each item, the handler whose value is needed; empty if none is.
  std::vector<std::string> handlers{};
};

void fields(auto& f, codec::is<turn_id> auto& m) {
  f("node", m.node);
  f("lease", m.lease);
  f("is_query", m.is_query);
  f("basis", m.basis);
  f("state_bytes", m.state_bytes);
  f("handlers", m.handlers, codec::as::list{worker_items_max, "handler"});
  if (!final_part(f, m.basis.time_ms != 0)) return;
  f("time_ms", m.basis.time_ms, codec::as::at_most{action_ms_max});
}

namespace {

constexpr std::size_t problems_max = 100;
constexpr std::uint64_t exchange_wait_ms_max = 10'000;

// ---- requests ----------------------------------------------------------------------------------

turn_id turn_id_in(const nlohmann::json* text, const char* where) {
  const auto* const id = text == nullptr ? nullptr : text->get_ptr<const std::string*>();
  const auto bytes = id == nullptr ? std::nullopt : codec::from_base64(*id);
  auto decoded = decode_fields<turn_id>(bytes.value_or(""));
  if (decoded) return *std::move(decoded);
  throw bad_member{
      {error_code::invalid_argument, std::string(where) + ": is not the id of a turn", {}}};
}

/// 0 if the result names none.
std::uint64_t span_in(const json_object& in, fidelity detail) {
  if (in.find("span") == nullptr) return 0;
  const auto& text = in.text("span");
  std::uint64_t span = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), span, 16);
  if (parsed.ec != std::errc{} || hex_of_number(span) != text) {
    in.fail("span", "must be 16 lowercase hexadecimal digits");
  }
  return detail == fidelity::exact ? span : 0;
}

/// Converts the results of one turn.
class result_reader {
 public:
  result_reader(const schema& active, const turn_id& id, fidelity detail)
      : active_(active),
        id_(id),
        type_(*checked(find_actor(active, id.basis.actor.type))),
        detail_(detail) {}

  [[nodiscard]] item_result read(const nlohmann::json& value, std::size_t index) const {
    const json_object in(value, "result");
    if (in.find("reject") != nullptr) {
      in.allow({"reject", "code", "span"});
      return {result_kind::rejected, as_final({code_in(in), in.text("reject"), {}})};
    }
    const auto thrown = [&] {
      if (in.find("error") == nullptr) return error{};
      return as_final({error_code::refused, "the handler threw: " + in.text("error"), {}});
    };
    if (in.find("retry_ms") != nullptr) {
      in.allow({"retry_ms", "error", "span"});
      if (id_.is_query && type_.tables.empty()) in.fail("retry_ms", "is not for a query");
      return {.how = result_kind::retry,
              .failure = thrown(),
              .retry_ms = in.number("retry_ms", 0, retry_ms_max, 0)};
    }
    if (in.find("error") != nullptr) {
      in.allow({"error", "span"});
      return {result_kind::failed, thrown()};
    }
    in.allow({"value", "state", "actions", "reject", "error", "retry_ms", "span"});
    item_result out;
    bool is_query = id_.is_query;
    if (const auto& name = id_.handlers[index]; !name.empty()) {
      const auto& handler = handler_of(id_.basis.actor.type, name);
      out.value = in.value("value", active_, handler.result, detail_);
      is_query = is_query || handler.is_query;
    }
    if (in.find("state") != nullptr) out.state = in.value("state", active_, type_.state, detail_);
    for (const auto& action : in.list("actions", result_actions_max)) {
      out.actions.push_back(action_in({action, "actions", &in}));
    }
    if (is_query && (!out.state.empty() || !out.actions.empty())) {
      in.fail({}, "a query has neither state nor actions");
    }
    // The shard checks the exact limit. This keeps the result within an entry.
    if (out.bytes() > shard_limits{}.handler_bytes_max + 2 * value_bytes_max) {
      in.fail("actions", "are too large; split the work into several messages",
              error_code::too_large);
    }
    return out;
  }

 private:
  template <class T>
  static const T* checked(raft::expected<const T*, error> found) {
    if (!found) throw bad_member{std::move(found).error()};
    return *found;
  }

  [[nodiscard]] const schema_handler& handler_of(std::string_view type,
                                                 std::string_view name) const {
    return *checked(find_handler(active_, type, name));
  }

  static error_code code_in(const json_object& in) {
    if (in.find("code") == nullptr) return error_code::refused;
    for (const auto code :
         {error_code::refused, error_code::invalid_argument, error_code::too_large}) {
      if (in.text("code") == name_of(code)) return code;
    }
    in.fail("code", "must be refused, invalid_argument or too_large");
  }

  [[nodiscard]] worker_action action_in(const json_object& in) const {
    const auto time = [&](const char* name, std::uint64_t min = 0) {
      return in.number(name, min, action_ms_max, 0);
    };
    const auto with_message = [&](action_kind kind, actor_address to) {
      const auto& name = in.text("name");
      const auto& type = kind == action_kind::set_timer ? id_.basis.actor.type : to.type;
      auto payload =
          in.value("params", active_, handler_of(type, handler_behind(name)).message, detail_);
      return worker_action{kind, std::move(to), name, std::move(payload)};
    };
    const auto& verb = in.text("do");
    worker_action out;
    if (verb == "send") {
      in.allow({"do", "type", "key", "name", "params", "delay_ms"});
      out = with_message(action_kind::send, {in.text("type"), in.text("key")});
      out.after_ms = time("delay_ms");
    } else if (verb == "request") {
      in.allow({"do", "type", "key", "name", "params", "tag", "timeout_ms"});
      out = with_message(action_kind::request, {in.text("type"), in.text("key")});
      out.label = label_in(in, "tag");
      out.after_ms = time("timeout_ms", 1);
    } else if (verb == "set_timer") {
      in.allow({"do", "timer", "name", "params", "after_ms", "at_ms", "every_ms", "cron"});
      const auto is_given = [&](const char* name) { return in.find(name) != nullptr; };
      if (std::ranges::count_if(std::array{"after_ms", "at_ms", "every_ms", "cron"}, is_given) !=
          1) {
        in.fail({}, "set_timer needs exactly one of after_ms, at_ms, every_ms and cron");
      }
      out = with_message(action_kind::set_timer, {});
      out.label = label_in(in, "timer");
      out.after_ms = time("after_ms");
      out.at_ms = time("at_ms");
      out.every_ms = time("every_ms", 1);
      if (is_given("cron")) out.cron = plain_cron(in.text("cron"));
      if (is_given("cron") && out.cron.empty()) in.fail("cron", "is empty");
    } else if (verb == "cancel_timer") {
      in.allow({"do", "timer"});
      out = {.kind = action_kind::cancel_timer, .label = label_in(in, "timer")};
    } else if (verb == "publish") {
      in.allow({"do", "event"});
      out = {.kind = action_kind::publish,
             .payload = in.value("event", active_, type_.event, detail_)};
    } else if (verb == "destroy") {
      in.allow({"do"});
      out.kind = action_kind::destroy;
    } else if (verb == "put" || verb == "erase" || verb == "clear") {
      out = row_action_in(in, verb);
    } else {
      in.fail("do",
              "must be send, request, set_timer, cancel_timer, publish, destroy, put, erase or "
              "clear");
    }
    // The shard checks it again, but cannot tell the worker.
    if (auto why = check_action(active_, id_.basis.actor.type, out); why.code != error_code::ok) {
      in.fail({}, why.message, why.code);
    }
    return out;
  }

  [[nodiscard]] worker_action row_action_in(const json_object& in, const std::string& verb) const {
    worker_action out{.kind = action_kind::clear_table, .name = in.text("table")};
    const auto& table = *checked(find_table(active_, id_.basis.actor.type, out.name));
    if (verb == "clear") {
      in.allow({"do", "table"});
      return out;
    }
    out.to.key = row_key_in(in, "row", table);
    if (verb == "erase") {
      in.allow({"do", "table", "row"});
      out.kind = action_kind::erase_row;
      return out;
    }
    in.allow({"do", "table", "row", "value"});
    out.kind = action_kind::put_row;
    try {
      out.payload = in.value("value", active_, table.element.front(), detail_);
    } catch (bad_member& bad) {
      bad.why.message.insert(0, "a row of " + out.name + ": ");
      throw;
    }
    return out;
  }

  static const std::string& label_in(const json_object& in, const char* name) {
    const auto& label = in.text(name);
    if (label.size() > tag_bytes_max) {
      in.fail(name, "has more than " + std::to_string(tag_bytes_max) + " bytes");
    }
    return label;
  }

  const schema& active_;
  const turn_id& id_;
  const schema_actor& type_;
  fidelity detail_;
};

void add_problem(parsed_exchange& out, std::string problem) {
  if (out.problems.size() < problems_max) out.problems.push_back(std::move(problem));
}

/// Without an append, the turn is given back.
void read_finished_run(const json_object& in, turn_id id, fidelity detail, parsed_exchange& out) {
  std::vector<item_result> results;
  if (in.find("append") != nullptr) {
    const auto& run = id.basis.actor;
    auto [sent, problem] = read_append(in, out.request.app->schema, run.type, detail);
    if (!problem.empty()) add_problem(out, run.type + '/' + printable(run.key) + ": " + problem);
    sent.worker = out.request.worker;
    results.push_back({.value = encode_turns(sent)});
  }
  out.request.finished.push_back(
      {id.node, false, {std::move(id.basis), id.lease, std::move(results)}});
}

void read_finished(const json_object& in, fidelity detail, parsed_exchange& out) {
  auto id = turn_id_in(in.find("id"), "finished.id");
  id.basis.is_of_run() ? in.allow({"id", "append", "results"}) : in.allow({"id", "results"});
  const auto& active = out.request.app->schema;
  if (id.basis.version != active.version) in.fail("id", "is that of a turn of another version");
  if (id.basis.is_of_run()) return read_finished_run(in, std::move(id), detail, out);
  const result_reader reader(active, id, detail);
  std::vector<item_result> results;
  std::uint64_t span = 0;  // also for the failure that replaces an invalid result
  try {
    std::size_t bytes = 0;
    for (const auto& one : in.list("results", id.handlers.size())) {
      span = span_in({one, "result"}, detail);
      auto next = reader.read(one, results.size());
      next.span = std::exchange(span, 0);
      // The other items run again.
      if (!results.empty() && bytes + next.bytes() > shard_limits{}.handler_bytes_max) break;
      bytes += next.bytes();
      if (results.emplace_back(std::move(next)).how == result_kind::retry) break;
    }
  } catch (const bad_member& bad) {
    results.push_back(
        {.how = result_kind::failed, .failure = invalid_result(bad.why), .span = span});
    add_problem(out, id.basis.actor.type + '/' + printable(id.basis.actor.key) + ", item " +
                         std::to_string(results.size()) + ": " + results.back().failure.message);
  }
  out.request.finished.push_back(
      {id.node, id.is_query, {std::move(id.basis), id.lease, std::move(results)}, id.state_bytes});
}

named_turn named_in(const nlohmann::json& text, const char* where) {
  const auto id = turn_id_in(&text, where);
  return {id.node, id.lease, text.get<std::string>()};
}

// ---- responses ---------------------------------------------------------------------------------

void append_item(std::string& out, const schema& active, const turn& of, const turn_item& item,
                 fidelity detail) {
  constexpr std::array kinds{"message", "request", "response", "timer",
                             "call",    "query",   "run",      "check"};
  const bool is_response = item.kind == item_kind::response;
  const auto handler =
      find_handler(active, is_response ? item.sender.type : of.basis.actor.type, item.name);
  if (!handler) throw bad_member{handler.error()};
  const bool is_query = item.kind == item_kind::request && (*handler)->is_query;
  const auto kind = is_query ? item_kind::query : item.kind;
  out.append(R"({"kind":")").append(kinds.at(static_cast<std::size_t>(kind))).append(1, '"');
  member_writer add(out, active, detail);
  add.text("name", item.name);
  if (!is_response) {
    add.value("params", (*handler)->message, item.payload);
  } else if (item.failure.code == error_code::ok) {
    add.value("value", (*handler)->result, item.payload);
  } else {
    add.pair("error", "code", name_of(item.failure.code), "message", item.failure.message);
  }
  if (kind >= item_kind::call) add.text("caller", item.caller);
  if (kind == item_kind::call && item.label == async_mark) add.json("async", "true");
  if (!item.sender.type.empty()) {
    add.pair("sender", "type", item.sender.type, "key", item.sender.key);
  }
  if (is_response || item.kind == item_kind::timer) {
    add.text(is_response ? "tag" : "timer", item.label);
  }
  if (kind < item_kind::query) add.text("idempotency_key", item.key);
  add.number("time_ms", item.time_ms);
  add.number("attempt", &item == &of.items.front() ? of.attempt : 1);
  if (const auto parent = traceparent_in(item.trace); !parent.empty()) {
    add.text("traceparent", parent);
    if (detail == fidelity::exact && is_sampled(item.trace)) add.json("wants_span", "true");
  }
  out += '}';
}

bool has_retired_fields(const schema& active) {
  return std::ranges::any_of(active.structs, [](const auto& one) {
    return std::ranges::any_of(one.second, [](const auto& f) { return f.second.is_retired; });
  });
}

/// Ends the turn before a later item that has no JSON form, or that would make it too long.
void append_turn(std::string& out, const registration& app, const turn& read, fidelity detail) {
  const auto& actor = read.basis.actor;
  const auto type = find_actor(app.schema, actor.type);
  if (!type) throw bad_member{type.error()};
  const auto start = out.size();
  append_text(out.append(R"({"type":)"), actor.type);
  member_writer add(out, app.schema, detail);
  add.text("key", actor.key);
  turn_id id{read.node, read.lease, read.is_query(), read.basis,
             static_cast<std::uint32_t>(read.state.size())};
  const auto finish = [&] {
    add.number("now_ms", read.now_ms);
    if (read.is_alone) add.json("alone", "true");
    add.text("id", codec::to_base64(encode_fields(id)));
    out += '}';
  };
  if (read.basis.is_of_run()) {
    append_run(out, app.schema, read, detail);
    return finish();
  }
  add.value("state", (*type)->state, read.state.empty() ? encoded_defaults : read.state);
  add.number("state_version", read.state_version);
  // Not in `state`, which a worker may send back as it is.
  if (!read.state.empty() && read.state_version != app.schema.version &&
      has_retired_fields(app.schema)) {
    add.value("state_with_retired", (*type)->state, read.state, retired_fields::stored);
  }
  if (read.tables_stamp != 0) {
    add.text("stamp", hex_of_number(read.tables_stamp));
    add.json("lists_changes", "true");
  }
  // Only level 8 sets that time, so whichever node gets the results accepts such errors.
  if (read.basis.time_ms != 0) add.json("retry_errors", "true");
  add.number("timeout_ms", timeout_in(app.timeouts, actor.type));
  add.json("items", "[");
  for (const auto& item : read.items) {
    const auto before = out.size();
    if (!id.handlers.empty() && before - start > json_output_bytes_max / 2) break;
    try {
      append_item(out.append(id.handlers.empty() ? "" : ","), app.schema, read, item, detail);
    } catch (const bad_member&) {
      if (id.handlers.empty()) throw;
      out.resize(before);
      break;
    }
    const bool has_value = item.kind == item_kind::request || item.kind >= item_kind::call;
    id.handlers.push_back(has_value ? item.name : "");
  }
  out += ']';
  finish();
}

void append_texts(std::string& out, std::string_view name, const std::vector<std::string>& texts) {
  if (texts.empty()) return;
  out.append(",\"").append(name).append("\":[");
  for (const auto& text : texts) append_text(out.append(out.back() == '[' ? "" : ","), text);
  out += ']';
}

}  // namespace

raft::expected<parsed_exchange, error> parse_exchange(
    std::string_view json, const std::function<registration_ptr(const std::string&)>& find,
    fidelity detail) {
  try {
    const auto body = parse_worker_body(json, exchange_body_bytes_max);
    const json_object in(body, {});
    in.allow({"worker", "registration", "finished", "running", "capacity", "wait_ms", "alone",
              "leaving", "own_runs", "keep_runs"});
    parsed_exchange out;
    auto& request = out.request;
    request.worker = in.text("worker");
    if (request.worker.empty() || request.worker.size() > worker_name_bytes_max) {
      in.fail("worker", "must have 1 to " + std::to_string(worker_name_bytes_max) + " bytes");
    }
    request.capacity = static_cast<std::uint32_t>(in.number("capacity", 0, read_turns_max, 0));
    request.wait_ms = in.number("wait_ms", 0, exchange_wait_ms_max, 0);
    request.is_leaving = in.flag("leaving");
    out.registration = in.text("registration");
    request.app = find(out.registration);
    if (!request.app) return out;
    request.wants_own_runs = in.flag("own_runs") && request.app->has_live_runs;
    request.keeps_runs = in.flag("keep_runs") && request.app->has_live_runs;
    const auto each = [&](std::span<const nlohmann::json> all, const auto& read) {
      for (const auto& one : all) {
        try {
          read(one);
        } catch (const bad_member& bad) {
          add_problem(out, bad.why.message);
        }
      }
    };
    each(in.list("running", running_turns_max),
         [&](const nlohmann::json& one) { request.running.push_back(named_in(one, "running")); });
    each(in.list("finished", finished_turns_max), [&](const nlohmann::json& one) {
      read_finished({one, "finished"}, detail, out);
    });
    if (const auto* const alone = in.find("alone")) {
      each({alone, 1}, [&](const nlohmann::json& one) { request.alone = named_in(one, "alone"); });
    }
    return out;
  } catch (const bad_member& bad) {
    return raft::unexpected(bad.why);
  }
}

std::uint64_t lease_in(const std::string& id) {
  const auto decoded = decode_fields<turn_id>(codec::from_base64(id).value_or(""));
  return decoded ? decoded->lease : 0;
}

written_exchange write_exchange(const registration& app, const exchange_reply& reply,
                                const std::vector<std::string>& problems, fidelity detail) {
  written_exchange out{R"({"turns":[)"};
  auto& json = out.json;
  for (const auto& read : reply.turns) {
    const auto before = json.size();
    std::vector<item_result> results;
    const bool is_checked = may_be_too_new(app.schema, read);
    const auto allowed = is_checked ? turn_for_older_worker(app, read) : std::nullopt;
    try {
      if (is_checked && !allowed) {
        results.push_back({.how = result_kind::retry});
      } else if (before < json_output_bytes_max) {
        append_turn(json.append(json.back() == '[' ? "" : ","), app, allowed ? *allowed : read,
                    detail);
        continue;
      }
    } catch (const bad_member& bad) {
      json.resize(before);
      results.push_back(
          {result_kind::failed,
           as_final({bad.why.code, "it cannot be sent to a worker: " + bad.why.message, {}})});
    }
    out.left_out.push_back(
        {read.node, read.is_query(), {read.basis, read.lease, std::move(results)}});
  }
  json += ']';
  append_texts(json, "cancel", reply.cancelled);
  append_texts(json, "problems", problems);
  if (reply.superseded_by != 0) {
    json.append(R"(,"superseded_by":)").append(std::to_string(reply.superseded_by));
  }
  if (reply.active_version != 0) {
    json.append(R"(,"active_version":)").append(std::to_string(reply.active_version));
  }
  json += '}';
  return out;
}

}  // namespace troupe::durable
