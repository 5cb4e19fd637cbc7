#include "tests/durable/workers/worker_shard.hpp"

#include <stdexcept>

#include "codec/applied_level.hpp"
#include "durable/encoding/json.hpp"

namespace troupe::durable::worker_test {

json described_app(std::uint32_t version, std::uint32_t shards) {
  auto described = json::parse(R"({"actors":{"Log":{
    "fields":{"lines":{"type":{"list":"string"}}},
    "event":"string",
    "handlers":{
      "add":{"kind":"api","params":{"line":{"type":"string","required":true}},"result":"string"},
      "copy":{"kind":"internal","params":{"line":{"type":"string"}},"result":"int64"},
      "count":{"kind":"query","result":"int64"}}}}})");
  described["version"] = version;
  described["shards"] = shards;
  if (version > 1) described["actors"]["Log"]["fields"]["note"] = {{"type", "string"}};
  return described;
}

registration_ptr registered(const json& described) {
  auto parsed = parse_registration("logs", described.dump());
  if (!parsed) throw std::runtime_error(parsed.error().message);
  return std::make_shared<const registration>(*std::move(parsed));
}

json turns_as_json(const registration& app, std::vector<turn> turns) {
  return json::parse(write_exchange(app, {std::move(turns)}, {}).json).at("turns");
}

parsed_exchange parse_as(const registration_ptr& app, json body, fidelity detail) {
  body.emplace("worker", "w");
  body["registration"] = app->name();
  auto parsed = parse_exchange(
      body.dump(), [&](const std::string& /*name*/) { return app; }, detail);
  if (!parsed) throw std::runtime_error(parsed.error().message);
  return *std::move(parsed);
}

std::shared_ptr<const app_definition> definition_of(const registration& app) {
  auto defined = std::make_shared<app_definition>();
  defined->name = app.schema.app;
  defined->shard_count = app.shard_count;
  defined->has_workers = true;
  return defined;
}

worker_shard::worker_shard(registration_ptr first, std::uint32_t shard_index, shard_limits limits,
                           codec::group_level first_level, std::uint64_t origin)
    : app(std::move(first)),
      stamp{1'000'000, origin},
      level(first_level),
      shard_index_(shard_index),
      limits_(limits) {
  restart();
  const auto declared =
      apply(declare_command{app->encoded_schema, {shard_index, app->shard_count}});
  if (!declared.success) throw std::runtime_error(declared.error);
}

void worker_shard::restart() {
  processor_ = std::make_unique<shard>(
      definition_of(*app), [this](const commit_summary& latest) { summary = latest; }, limits_,
      shard_index_);
  processor_->set_query_clock([this] { return clock_ms; });
  processor_->loaded(*state.view());
}

void worker_shard::roll_back(const persistence::memory_keys& earlier) {
  persistence::memory_changes changes;
  for (const auto& row : state.keys()) changes[row.first] = std::nullopt;
  for (const auto& [key, value] : earlier) changes[key] = value;
  state.apply(std::move(changes));
  ++term;
  restart();
}

reply worker_shard::apply_bytes(std::string bytes) {
  set_stamp(bytes, stamp);
  summary = {};
  persistence::memory_batch batch(state);
  const command entry{raft::log_index{index++}, raft::term{term}, raft::bytes(std::move(bytes))};
  const codec::applying_at applying(level);
  auto response = processor_->apply(entry, batch);
  auto changes = batch.take_changes();
  written_bytes = 0;
  for (const auto& [key, value] : changes) {
    written_bytes += key.size() + (value ? value->size() : 0);
  }
  if (response.success) state.apply(std::move(changes));
  processor_->committed();
  return response;
}

reply worker_shard::query(std::string_view request) const {
  return processor_->query(request, *state.view());
}

found_turns worker_shard::search(const turn_search& wanted) const {
  return decode_turns<found_turns>(query(encode(query_of(wanted))).data).value();
}

void worker_shard::advance(std::uint64_t elapsed_ms) {
  stamp.time_ms += elapsed_ms;
  for (int entries = 0; entries < 1000; ++entries) {
    const auto now = status();
    if (!now.has_deliveries() && now.next_tick_ms > stamp.time_ms) return;
    now.has_deliveries() ? apply(deliver_command{}) : apply(tick_command{});
  }
  throw std::runtime_error("the shard does not drain");
}

call_command worker_shard::call_of(const std::string& key, const std::string& line) const {
  const auto& type = app->schema.actors.at("Log").handlers.at("add").message;
  return {
      {"Log", key}, "add", value_from_json(app->schema, type, json{{"line", line}}.dump()).value()};
}

call_reply worker_shard::call(const call_command& command) {
  const auto result = apply(command);
  if (!result.success) throw std::runtime_error(result.error);
  return decode_reply<call_reply>(result.data).value();
}

json worker_shard::turn_of(const std::string& key) const {
  const auto turns = turns_as_json(*app, search({{{{"Log", key}}}}).turns);
  return turns.empty() ? json() : turns.front();
}

std::vector<std::string> worker_shard::finish(const json& turn, const std::string& results,
                                              fidelity detail) {
  const json finished{{"id", turn.at("id")}, {"results", json::parse(results)}};
  auto parsed = parse_as(app, {{"finished", json::array({finished})}}, detail);
  const auto done = apply(command_of({{parsed.request.finished.at(0).turn}}));
  if (!done.success) throw std::runtime_error(done.error);
  return std::move(parsed.problems);
}

std::vector<std::string> worker_shard::lines(const std::string& key) const {
  const auto found = read<inspect_reply>(inspect_query{{"Log", key}});
  if (!found.exists) return {};
  const auto text = value_to_json(app->schema, app->schema.actors.at("Log").state, found.state);
  return json::parse(text.value()).at("lines").get<std::vector<std::string>>();
}

}  // namespace troupe::durable::worker_test
