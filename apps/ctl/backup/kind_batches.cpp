#include "apps/ctl/backup/kind_batches.hpp"

#include <algorithm>
#include <map>
#include <thread>

#include "apps/ctl/backup/file.hpp"
#include "backup/rules/backup_contents.hpp"
#include "codec/base64.hpp"
#include "codec/bounded_json.hpp"
#include "codec/group_name.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

exported_batch batch_in(session& s, const nlohmann::json& body) {
  exported_batch batch{.is_directory_current = body.at("directory_current")};
  for (const auto& shown : body.at("groups")) {
    const auto& names = groups::job_outcome_names;
    const auto position = std::ranges::find(names, cell(shown.at("outcome"))) - names.begin();
    auto& group = batch.groups.emplace_back();
    group.outcome =
        std::min(groups::job_outcome::failed, static_cast<groups::job_outcome>(position));
    group.message = cell(shown.at("message"));
    group.id = raft::group_id{http::parse_number(shown.value("id", ""), 0, UINT64_MAX).value_or(0)};
    for (const std::string part : shown.at("parts")) {
      group.parts.push_back(codec::from_base64(part).value_or(""));
    }
  }
  if (body.at("view") != "") batch.view = std::make_unique<app_view>(s, codec::backup_app{}, body);
  return batch;
}

}  // namespace

std::pair<std::vector<std::string>, bool> by_directory_progress(const session& s) {
  const auto target = group_target(std::string(codec::directory_group_name));
  auto endpoints = s.client.endpoints();
  std::map<std::string, std::pair<bool, std::uint64_t>> progress;
  bool has_majority = false;
  for (const auto& endpoint : endpoints) {
    const auto shown = ask_for_json(s, endpoint, target);
    if (!shown.contains("applied")) continue;
    const auto view = ask_for_json(s, endpoint, target + "/rescue");
    const bool reaches_majority = !view.contains("quorum") || view.at("quorum") == "present";
    progress[endpoint] = {reaches_majority, shown.at("applied")};
    has_majority = has_majority || reaches_majority;
  }
  std::ranges::stable_sort(endpoints, std::greater{}, [&](const auto& e) { return progress[e]; });
  return {endpoints, has_majority || progress.empty()};
}

raft::expected<exported_batch, failure> kind_batches::pin(std::span<const std::string> names,
                                                          std::chrono::milliseconds patience) {
  names = names.first(std::min(names.size(), groups::groups_per_batch));
  const nlohmann::json body{{"groups", std::vector(names.begin(), names.end())},
                            {"wait_ms", patience.count()}};
  const http_request request{
      "POST", "/admin/v1/views", body.dump(), {{"Content-Type", "application/json"}}};
  const auto& client = session_.client;
  const auto end = cluster_client::clock::now() + client.timeout();
  for (std::size_t tries = 1;; ++tries) {
    // The node may wait for the directory, for the groups, and for the directory again.
    const auto answer = client.ask(endpoints_.front(), request, 3 * patience + client.timeout());
    if (answer && answer->status == 200) {
      auto batch = batch_in(session_, read_json<nlohmann::json>(answer->body).value);
      if (batch.groups.size() != names.size()) {
        return backup_fails(exit_refused, endpoints_.front() + ": unexpected response format");
      }
      // This node may have been cut off from the others.
      const bool tries_next =
          expects_majority_ && !batch.is_directory_current && tries < endpoints_.size();
      if (!tries_next) {
        expects_majority_ = batch.is_directory_current;
        return batch;
      }
      std::ranges::rotate(endpoints_, endpoints_.begin() + 1);
      continue;
    }
    auto why = answer ? failure_of(request, *answer) : answer.error();
    if (why.exit_code == exit_outcome_unknown) why.exit_code = exit_unreachable;
    const bool is_late = tries >= endpoints_.size() && cluster_client::clock::now() > end;
    if (why.exit_code != exit_unreachable || is_late) return raft::unexpected(std::move(why));
    std::ranges::rotate(endpoints_, endpoints_.begin() + 1);
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
  }
}

}  // namespace troupe::apps
