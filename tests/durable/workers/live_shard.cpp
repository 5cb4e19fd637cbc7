#include "tests/durable/workers/live_shard.hpp"

#include <algorithm>
#include <stdexcept>

#include "durable/encoding/json.hpp"

namespace troupe::durable::worker_test {

json live_app(std::uint32_t version, std::uint32_t shards) {
  auto described = described_app(version, shards);
  described["live_runs"] = true;
  described["workflow_retention_ms"] = 86'400'000;
  described["actors"]["Flow"] = json::parse(R"({"is_workflow":true,"event":{"struct":"Event"},
    "fields":{"phase":{"type":"string"},"error":{"type":"string"},"version":{"type":"uint32"}},
    "handlers":{
      "start":{"kind":"api","params":{"plan":{"type":"string"}}},
      "go":{"kind":"api","params":{"text":{"type":"string"}}},
      "cancel":{"kind":"api"},
      "resume":{"kind":"api"},
      "status":{"kind":"query","result":{"struct":"Status"}},
      "steps":{"kind":"query","result":{"struct":"Page"},
               "params":{"from":{"type":"uint32","default":1},
                         "limit":{"type":"uint32","default":100}}}}})");
  const auto structs = json::parse(R"({
    "Event":{"phase":"string","error":"string"},
    "Wait":{"number":"uint32","kind":"string","name":"string","target":"string",
            "due_ms":{"optional":"int64"}},
    "Step":{"state":"string","started_ms":"int64","ended_ms":{"optional":"int64"},"error":"string",
            "arguments":{"optional":"string"},"result":{"optional":"string"},"truncated":"bool"},
    "Page":{"input":{"optional":"string"},"steps":{"list":{"struct":"Step"}},
            "next":{"optional":"uint32"}},
    "Status":{"phase":"string","result":{"optional":"string"},"error":"string","version":"uint32",
              "started_ms":{"optional":"int64"},"ended_ms":{"optional":"int64"},
              "cancel_requested":"bool","steps":"uint32","queued_signals":"uint32",
              "waiting_for":{"list":{"struct":"Wait"}}}})");
  for (const auto& [name, types] : structs.items()) {
    for (const auto& [field, type] : types.items()) {
      described["structs"][name][field]["type"] = type;
    }
  }
  described["structs"]["Step"].update(json(described["structs"]["Wait"]));
  return described;
}

call_command flow_call(const registration& app, const std::string& key, const std::string& name,
                       const json& params) {
  const auto& type = app.schema.actors.at("Flow").handlers.at(name).message;
  return {{"Flow", key}, name, value_from_json(app.schema, type, params.dump()).value()};
}

json flow_query(const worker_shard& shard, const std::string& key, const std::string& name) {
  const auto& active = shard.app->schema;
  const auto found = shard.search({.query = actor_query{{"Flow", key}, name, "\x80"}});
  const auto reply = decode_reply<call_reply>(found.reply).value();
  const auto& type = active.actors.at("Flow").handlers.at(name).result;
  return json::parse(value_to_json(active, type, reply.value).value());
}

json flow_turn(const worker_shard& shard, const std::string& key, const std::string& absent) {
  auto found = shard.search({.runs = {{{"Flow", key}, absent}}}).turns;
  if (found.empty()) return nullptr;
  found.front().basis.version = shard.app->schema.version;
  found.front().lease = shard.index;
  return turns_as_json(*shard.app, std::move(found)).at(0);
}

std::size_t count_rows(const worker_shard& shard, row_kind kind) {
  const auto is_of_kind = [&](const auto& row) { return row.first[0] == static_cast<char>(kind); };
  return static_cast<std::size_t>(std::ranges::count_if(shard.state.keys(), is_of_kind));
}

std::string live_shard::news(const std::string& key) const {
  const auto next = turn(key);
  if (next.is_null()) return "(no turn)";
  std::string kinds;
  for (const auto& record : next["run"]["records"]) {
    kinds += (kinds.empty() ? "" : " ") + record["kind"].get<std::string>();
  }
  return kinds;
}

bool live_shard::finish_run(const json& turn, const json& append, const std::string& worker) {
  const json finished{{"id", turn.at("id")}, {"append", append}};
  auto parsed = parse_as(app, {{"worker", worker}, {"finished", json::array({finished})}});
  problems = std::move(parsed.problems);
  const auto done = apply(command_of({{parsed.request.finished.at(0).turn}}));
  if (!done.success) throw std::runtime_error(done.error);
  return !summary.turns.runs.at(0).is_stale;
}

void live_shard::append(const std::string& key, const std::string& records) {
  const auto next = turn(key);
  const json sent{{"position", next.at("run").at("position")},
                  {"records", json::parse('[' + records + ']')}};
  if (!finish_run(next, sent)) throw std::runtime_error("the append is stale");
}

void live_shard::start(const std::string& key, const std::string& records) {
  send(key, "start");
  append(key, records);
}

std::string step_record(std::uint32_t number, const std::string& kind, const std::string& more) {
  return R"({"kind":"step","name":"go","step":)" + std::to_string(number) + R"(,"do":")" + kind +
         '"' + more + '}';
}

std::string attempt_record(std::uint32_t step) {
  return R"({"kind":"attempt","timeout_ms":60000,"step":)" + std::to_string(step) + '}';
}

std::string result_record(std::uint32_t step, const std::string& state, const std::string& text) {
  const auto* const member = state == "completed" ? "text" : "error";
  return json{{"kind", "result"}, {"step", step}, {"state", state}, {member, text}}.dump();
}

std::string deliver_record(std::uint32_t step, const std::string& more) {
  return R"({"kind":"deliver","time_ms":5,"step":)" + std::to_string(step) + more + '}';
}

std::string end_record(const std::string& phase) {
  return json{{"kind", "end"}, {"phase", phase}, {phase == "completed" ? "value" : "error", "x"}}
      .dump();
}

}  // namespace troupe::durable::worker_test
