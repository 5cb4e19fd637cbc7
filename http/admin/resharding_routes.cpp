#include "http/admin/resharding_routes.hpp"

#include <array>

#include "backup/directory_calls.hpp"
#include "backup/resharding/operations.hpp"
#include "durable/protocol.hpp"
#include "http/admin/blocking_route.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {
namespace {

response show_resharding(const groups::resharder& via, const std::string& app) {
  constexpr std::array phase_names{"building", "done", "cancelling", "cancelled"};
  const auto progress = groups::progress_of_resharding(via, app);
  if (!progress) return answer_of(progress.error());
  const auto& attempt = progress->attempt;
  const auto* state = phase_names.at(static_cast<std::size_t>(attempt.phase));
  if (attempt.number == 0) state = "none";
  if (progress->is_starting) state = "starting";
  auto awaited = nlohmann::ordered_json::array();
  for (const auto id : attempt.awaited) {
    awaited.push_back({{"node", id.value()}, {"read_bytes", nullptr}});
    const auto* bytes = placement::lookup(progress->read_bytes, id);
    if (bytes != nullptr) awaited.back()["read_bytes"] = *bytes;
  }
  return json_answer({{"state", state},
                      {"shards", progress->shard_count},
                      {"attempt", attempt.number},
                      {"new_shards", attempt.shards.size()},
                      {"awaited", std::move(awaited)},
                      {"message", attempt.reason}});
}

response start_resharding(const groups::resharder& via, const blocking_request& r) {
  parameters query;
  const auto text = query.add_form(r.query) ? query.find("shards") : std::nullopt;
  const auto count = static_cast<std::uint32_t>(
      parse_number(text.value_or(""), 1, durable::shard_count_max).value_or(0));
  if (!durable::is_valid_shard_count(count)) {
    return invalid_argument("shards: must be a power of two from 1 to 256");
  }
  const auto dry_run = query.find("dry_run").value_or("false");
  if (dry_run != "true" && dry_run != "false") {
    return invalid_argument("dry_run: must be true or false");
  }
  const auto checked = groups::check_resharding(via, r.captured, count);
  if (!checked) return answer_of(checked.error());
  if (dry_run == "false") {
    const auto why = groups::change_directory(via.own_node(), checked->command);
    if (why.code != error_code::ok) return answer_of(why);
  }
  return json_answer({{"data_bytes", checked->data_bytes},
                      {"disk_bytes", checked->cost.disk_bytes},
                      {"pause_ms", checked->cost.pause_ms}});
}

}  // namespace

std::function<void()> add_resharding_routes(router& routes, const std::shared_ptr<node>& running,
                                            const std::shared_ptr<actors::blocking_work>& work) {
  constexpr const char* path = "/admin/v1/apps/{app}/resharding";
  const auto via = groups::resharder::start(running);
  if (!via) return [] {};
  /// GET /admin/v1/apps/{app}/resharding
  /// Returns the current count as `shards`, and the last `attempt` with its `state`, `new_shards`
  /// and `message`. `awaited` has each `node` that has not finished, with its `read_bytes`.
  ///
  /// `state` is `none` before the first attempt. From `building` it goes to `starting` and `done`,
  /// or to `cancelling` and `cancelled`.
  routes.add("GET", path, blocking_route(work, [via](const auto& r) {
               return show_resharding(*via, r.captured);
             }));
  /// POST /admin/v1/apps/{app}/resharding
  /// Checks the nodes and begins to change the count to `shards`, or with `dry_run=true` only
  /// checks. It returns `data_bytes`, the most `disk_bytes` that a node needs, and the estimated
  /// `pause_ms`. Only one app builds at a time, because each needs the nodes' free space.
  routes.add("POST", path,
             blocking_route(work, [via](const auto& r) { return start_resharding(*via, r); }));
  /// DELETE /admin/v1/apps/{app}/resharding
  /// Cancels the attempt, and responds like `GET`.
  routes.add("DELETE", path, blocking_route(work, [via](const auto& r) {
               const auto why = groups::abort_resharding(*via, r.captured);
               return why.code == error_code::ok ? show_resharding(*via, r.captured)
                                                 : answer_of(why);
             }));
  return [via] { via->stop(); };
}

}  // namespace troupe::http
