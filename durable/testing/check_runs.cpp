#include "troupe/check_runs.hpp"

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <system_error>
#include <utility>

#include "codec/base64.hpp"
#include "codec/saved_text.hpp"
#include "durable/api/define_actor.hpp"
#include "durable/testing/detached_backend.hpp"
#include "durable/workflow/journal.hpp"
#include "durable/workflow/run_handlers.hpp"

namespace troupe::durable {
namespace {

std::string bytes_in(const nlohmann::json& object, const char* member) {
  auto bytes = codec::from_base64(object.at(member).get_ref<const std::string&>());
  if (!bytes) fail_as_damaged(std::string(member) + ": is not Base64");
  return *std::move(bytes);
}

/// Runs the function once, and returns the run's state afterwards.
run_state replayed(const app_definition& app, const actor_definition& type,
                   const nlohmann::json& exported) {
  copied_tables tables;
  for (const auto& row : exported.at("rows")) {
    tables[row.at("table").get<std::string>()][bytes_in(row, "key")] = bytes_in(row, "value");
  }
  detached_backend backend(app.schema, exported.at("key").get<std::string>(), std::move(tables));
  auto state = decode_or_fail<run_state>("the run", bytes_in(exported, "stored"));
  journal recorded(state.journal.view(), &backend);
  if (run_phase::is_final(state.phase)) {
    // Its parent may still ask a held child to undo itself, which replays it.
    if (state.phase != run_phase::completed || !recorded.header().has(run_mark::held)) return state;
    state.phase = run_phase::running;
  }
  // The timer replays a run that awaits nothing. The waiting signals are not in the export.
  recorded.header().awaited.clear();
  recorded.header().waiting.clear();
  auto field = recorded.save();
  state.journal = raft::bytes(std::move(field));
  const auto& handler = *type.find_handler(state.phase == run_phase::stuck ? "resume" : wake_name);
  const auto message = state.phase == run_phase::stuck ? encoded_defaults : encoded_nothing;
  const auto ran =
      run_handler(app, type, handler, backend, {.state = encode_value(state), .message = message});
  if (!ran) throw handler_failure(ran.error().code, ran.error().message);
  return decode_or_fail<run_state>("the run", ran->state);
}

/// Nullopt if the run fits the code.
std::optional<std::string> why_stuck(const app_definition& app, const nlohmann::json& exported) {
  const auto name = exported.at("app").get<std::string>();
  if (name != app.name) return "it belongs to the app " + name + ", not to " + app.name;
  const auto type_name = exported.at("type").get<std::string>();
  const auto* const type = app.find_actor(type_name);
  if (type == nullptr || !type->is_workflow) return "the app has no workflow " + type_name;
  if (exported.contains("unreadable")) return exported.at("unreadable").get<std::string>();
  if (!exported.contains("stored")) return "it is a run of a worker; check it with that SDK";
  if (exported.contains("next")) {
    return "the file has only the first page of its journal; use troupectl workflow export";
  }
  try {
    auto after = replayed(app, *type, exported);
    return after.phase == run_phase::stuck ? std::optional(std::move(after.error)) : std::nullopt;
  } catch (const handler_failure& e) {
    return e.what();
  }
}

}  // namespace
}  // namespace troupe::durable

namespace troupe::testing {

std::vector<stuck_run> check_runs(const app& tested, const std::string& path) {
  const auto defined = tested.definition();
  if (!defined) throw failure(defined.error().message);
  std::vector<stuck_run> found;
  std::ifstream file(path, std::ios::binary);
  if (!file || std::filesystem::is_directory(path)) {
    throw failure(path + ": " + std::generic_category().message(file ? EISDIR : errno));
  }
  std::string bytes;
  for (std::size_t number = 1; std::getline(file, bytes); ++number) {
    const auto [line, fault] = codec::decode_saved_text(bytes);
    if (fault) throw failure(path + ", " + codec::describe({number, fault->column}));
    if (line.find_first_not_of(" \t\r") == std::string::npos) continue;
    try {
      const auto run = nlohmann::json::parse(line);
      if (auto reason = durable::why_stuck(**defined, run)) {
        found.push_back({run.at("type").get<std::string>(), run.at("key").get<std::string>(),
                         run.at("version").get<std::uint32_t>(), *std::move(reason)});
      }
    } catch (const nlohmann::json::exception& e) {
      throw failure(
          path + ", line " + std::to_string(number) +
          ": not a run from troupectl workflow export: " + std::string(e.what()).substr(0, 200));
    }
  }
  return found;
}

}  // namespace troupe::testing
