#include "http/admin/rescue_routes.hpp"

#include <algorithm>
#include <functional>
#include <span>

#include "backup/rescue_run.hpp"
#include "codec/backup_format.hpp"
#include "codec/checksum.hpp"
#include "codec/group_name.hpp"
#include "http/admin/blocking_route.hpp"
#include "http/admin/streaming_route.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {
namespace {

const char* quorum_name(quorum_state quorum) {
  switch (quorum) {
    case quorum_state::present:
      return "present";
    case quorum_state::fading:
      return "fading";
    case quorum_state::lost:
      return "lost";
    case quorum_state::outside:
      break;
  }
  return "outside";
}

nlohmann::ordered_json describe_rescue_view(const rescue_view& view) {
  return {{"node", view.self.value()},
          {"quorum", quorum_name(view.quorum)},
          {"last_index", view.last_index.value()},
          {"last_term", view.last_term.value()},
          {"reached", groups::json_of(view.reached)},
          {"lost", groups::json_of(view.lost)},
          {"copy", view.is_copy},
          {"plan", view.plan}};
}

response rescue_answer(const rescue_result& view) {
  return view ? json_answer(describe_rescue_view(*view)) : answer_of(view.error());
}

/// Empty if the body names no plan.
std::string rescue_plan_in(std::string_view body) {
  const auto read = parse_json(body);
  const bool fits = read.is_object() && read.contains("plan") && read["plan"].is_string();
  return fits ? read["plan"].get<std::string>() : std::string{};
}

// ---- the whole cluster -------------------------------------------------------------------------

/// Without placement, the directory is shown only if it is all that needs a rescue.
nlohmann::json describe_rescues(std::vector<groups::due_rescue> rescues, bool is_placed) {
  const auto is_other = [](const auto& each) { return each.group != codec::directory_group_name; };
  const auto others = std::ranges::stable_partition(rescues, std::not_fn(is_other));
  auto shown = nlohmann::json::array();
  for (const auto& [group, best] :
       is_placed || others.empty() ? std::span(rescues) : std::span(others)) {
    shown.push_back({{"group", codec::split_exact_name(group).name},
                     {"members", groups::json_of(best.reached)},
                     {"lost", groups::json_of(best.lost)},
                     {"node", best.self.value()},
                     {"last_index", best.last_index.value()}});
  }
  return shown;
}

std::string rescue_text(const nlohmann::json& fields) {
  return fields.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

nlohmann::json describe_outcomes(const groups::job_report& outcomes) {
  using enum groups::job_outcome;
  nlohmann::json shown{{"summary", outcomes.summary("rescued")},
                       {"failed", outcomes.groups(failed)},
                       {"failures", outcomes.lines(failed)},
                       {"warnings", outcomes.lines(warned)}};
  for (const auto each : {done, warned, removed, failed}) {
    shown["outcomes"][std::string(name_of(each))] = outcomes.count(each);
  }
  return shown;
}

/// Its `plan` changes with everything that the rescue would do.
raft::expected<nlohmann::json, error> describe_rescue_plan(groups::rescue_run& run,
                                                           bool has_options) {
  const auto plan = run.plan();
  const auto& facts = run.facts();
  if (has_options && !facts.surveyed.empty() && !facts.is_placed) {
    return raft::unexpected(
        error{error_code::refused,
              "--adopt and --recreate-empty apply only when placement is enabled",
              {}});
  }
  if (!plan) return raft::unexpected(plan.error());
  nlohmann::json shown{{"groups", describe_rescues(plan->due, facts.is_placed)},
                       {"lost", groups::json_of({plan->lost.begin(), plan->lost.end()})},
                       {"needed", plan->has_work},
                       {"placed", facts.is_placed},
                       {"adopted", plan->adopted},
                       {"unknown", plan->unknown},
                       {"recreated", plan->recreated},
                       {"abandoned", plan->abandoned}};
  shown["plan"] = std::to_string(codec::checksum64(rescue_text(shown)));
  shown["paused"] = facts.is_paused;
  shown.update(describe_outcomes(run.outcomes()));
  return shown;
}

response show_rescue_plan(node& on, groups::cluster_rescue& rescuer, const blocking_request& r) {
  parameters query;
  if (!query.add_form(r.query)) return invalid_argument("the query string is malformed");
  const bool adopts = query.find("adopt") == "true";
  const bool recreates = query.find("recreate") == "true";
  groups::rescue_run run(on, rescuer, {.adopts = adopts, .recreates = recreates});
  const auto shown = describe_rescue_plan(run, adopts || recreates);
  if (!shown) return answer_of(shown.error());
  return {200, rescue_text(*shown), std::string(json_type), {}};
}

nlohmann::json describe_rescue_result(const groups::rescue_run& run, groups::rescue_action last) {
  const auto& facts = run.facts();
  std::vector<groups::due_rescue> rescued;
  bool has_kinds = false;
  for (const auto& [group, view] : run.history().rescued) {
    rescued.push_back({group, view});
    has_kinds = has_kinds || facts.kinds.contains(std::string(codec::app_of_shard(group)));
  }
  auto shown = describe_outcomes(run.outcomes());
  shown.update({{"groups", describe_rescues(std::move(rescued), facts.is_placed)},
                {"has_kinds", has_kinds},
                {"abandoned", abandoned_groups(facts, run.history())},
                {"paused", facts.is_placed && last != groups::rescue_action::done}});
  return shown;
}

struct confirmed_rescue {
  std::string plan;
  groups::rescue_decisions decided;
  std::chrono::milliseconds timeout;
};

std::optional<confirmed_rescue> confirmed_in(std::string_view body) try {
  const auto read = parse_json(body);
  const std::chrono::milliseconds timeout(read.value("timeout_ms", std::int64_t{60'000}));
  if (timeout.count() < 0) return std::nullopt;
  return confirmed_rescue{
      read.at("plan").get<std::string>(),
      {.adopts = read.value("adopt", false), .recreates = read.value("recreate", false)},
      std::min<std::chrono::milliseconds>(timeout, groups::job_timeout_max)};
} catch (const nlohmann::json::exception&) {
  return std::nullopt;
}

/// Changes nothing before its first message `progress`.
error carry_out_plan(node& on, groups::cluster_rescue& rescuer, std::string_view body,
                     const message_sender& send) {
  const auto confirmed = confirmed_in(body);
  if (!confirmed) {
    return {error_code::invalid_argument,
            R"(body: must be {"plan":"…","adopt":false,"recreate":false,"timeout_ms":60000})",
            {}};
  }
  groups::rescue_run run(on, rescuer, confirmed->decided);
  const auto now =
      describe_rescue_plan(run, confirmed->decided.adopts || confirmed->decided.recreates);
  if (!now || now->at("plan") != confirmed->plan) {
    return {error_code::refused,
            "the cluster changed after the plan was made" +
                (now ? std::string() : " (" + now.error().message + ")"),
            {}};
  }
  const auto last = run.carry_out(confirmed->timeout, [&] {
    auto why = send(groups::job_message::progress,
                    rescue_text({{"rescued", run.history().rescued.size()}}));
    // Once the lost nodes are removed, a repetition would find no reason to resume placement.
    return run.history().has_removed && !run.history().has_resumed ? error{} : why;
  });
  if (!last) return last.error();
  return send(groups::job_message::end, rescue_text(describe_rescue_result(run, *last)));
}

}  // namespace

void add_rescue_routes(router& routes, const std::shared_ptr<node>& running,
                       const std::shared_ptr<groups::cluster_rescue>& rescuer,
                       const std::shared_ptr<actors::blocking_work>& work,
                       const std::shared_ptr<actors::blocking_work>& rescuing) {
  constexpr const char* path = "/admin/v1/groups/{group}/rescue";
  /// GET /admin/v1/groups/{group}/rescue
  /// Returns this node's view of one replica:
  ///
  /// ```json
  /// {"node":1,"quorum":"lost","last_index":5012,"last_term":4,"reached":[1],"lost":[2,3],
  ///  "copy":false,"plan":"1-4-5012-2-3"}
  /// ```
  ///
  /// `quorum` is `present`, `fading` (a leader is still known), `lost` or `outside` (not a member,
  /// or no data). `copy` means that the log is an unaccepted copy with no leader to catch up from.
  routes.add("GET", path, [running](const exchange_ptr& call, const std::string& group) {
    rescue(*running, group, {},
           [call](const rescue_result& view) { call->respond(rescue_answer(view)); });
  });
  /// POST /admin/v1/groups/{group}/rescue
  /// With `{"plan":"1-4-5012-2-3"}`, starts the [rescue](docs/internals/backup.md#rescue) of one
  /// group, which is complete when an index after `last_index` is applied. It fails with `refused`
  /// unless the quorum is `lost` and the plan is current.
  ///
  /// A node knows only about the peers that it reaches. So post to one node only, the one with the
  /// highest `last_term` and then `last_index`, and only when every survivor reports `lost` and no
  /// other reports `copy`. `troupectl rescue` makes these checks.
  ///
  /// While placement is disabled, this also rescues the directory. While placement is running, it
  /// fails with `refused` for every group but the directory.
  routes.add("POST", path, blocking_route(work, [rescuer](const blocking_request& r) {
               const auto plan = rescue_plan_in(r.body);
               if (plan.empty()) {
                 return invalid_argument("body: must be {\"plan\":\"…\"}, as GET shows it");
               }
               return rescue_answer(rescuer->rescue_group(r.captured, plan));
             }));
  /// GET /admin/v1/rescue/plan
  /// Returns what a rescue of the cluster from this node would do. It takes `adopt` and `recreate`,
  /// needs no quorum, and changes nothing. An obstacle that may pass, such as a survivor that still
  /// knows a leader, makes it fail with `no_leader`. A node sees only the peers that it reaches, so
  /// first make sure that the `lost` nodes are down.
  ///
  /// - `plan`: a hash of the next four items.
  /// - `needed`, `placed`: whether there is anything to do, and whether placement is enabled.
  /// - `lost`: the nodes that are given up.
  /// - `groups`: each `group` without a quorum, with the `members` that it keeps, those that are
  ///   `lost`, and the `node` and `last_index` of the best log.
  /// - `adopted`, `unknown`; `recreated`, `abandoned`: the groups that the directory does not know,
  ///   with and without `adopt`; those without a survivor, with and without `recreate`.
  /// - `paused`: whether placement is paused.
  /// - `failed`, `failures`: the groups of kinds that cannot be rescued now, and a text for the
  ///   first few.
  routes.add("GET", "/admin/v1/rescue/plan",
             blocking_route(work, [running, rescuer](const blocking_request& r) {
               return show_rescue_plan(*running, *rescuer, r);
             }));
  /// POST /admin/v1/rescue
  /// With `{"plan":"…","adopt":false,"recreate":false,"timeout_ms":60000}`, carries out that plan.
  /// It fails with `refused`, and changes nothing, if the node would now make another one. The
  /// rescue of the directory may show a survivor further groups. They are rescued too, but no other
  /// node is given up, and no other group adopted or recreated.
  ///
  /// The response has [the form of a backup's](#the-backup-stream), with the kinds `w`, `z` and
  /// `f`, and `r` with `{"rescued":12}` for its progress. Nothing changes before the first `r`. `z`
  /// has the rescued `groups`, `abandoned`, `paused`, `failed` and `failures` as in the plan, and
  /// the `outcomes` with their `summary` and `warnings`. The rescue ends early when the client
  /// disconnects, or after `timeout_ms` without progress.
  routes.add("POST", "/admin/v1/rescue",
             streaming_route(rescuing, [running, rescuer](const auto& body, const auto& send) {
               return carry_out_plan(*running, *rescuer, body, send);
             }));
}

}  // namespace troupe::http
