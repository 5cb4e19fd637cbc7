// troupectl doctor: reads the state of every endpoint, and prints the findings of diagnosis.hpp.
#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <sstream>
#include <thread>

#include "actors/links/name_lookup.hpp"
#include "actors/system_clock.hpp"
#include "apps/ctl/commands.hpp"
#include "apps/ctl/doctor/diagnosis.hpp"
#include "apps/ctl/placement/placed_groups.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/terminal.hpp"
#include "codec/address.hpp"
#include "codec/bounded_json.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

/// For states that a healthy node passes through briefly.
constexpr int looks_max = 10;
constexpr int placement_looks_max = 3;  ///< each can take seconds
constexpr std::chrono::milliseconds look_interval{130};

/// Records a failed request, so that it is not taken for a healthy result. 404 is no failure: older
/// nodes do not have all routes.
std::string body_at(const session& s, const std::string& endpoint, const std::string& target,
                    examination& seen) {
  const http_request request{"GET", target, {}, {}};
  const auto answer = s.client.ask(endpoint, request);
  const auto status = answer ? answer->status : 0;
  if (status == 200 || (status == 503 && target == "/health/ready")) return answer->body;
  if (status != 404) {
    const auto why = answer ? failure_of(request, *answer) : answer.error();
    seen.unexamined.push_back(endpoint + target + ": " + why.message);
  }
  return {};
}

void scrape(const std::function<std::string()>& ask, examined_node& into) {
  const auto now_s = [] { return static_cast<double>(system_now_ms()) / 1'000; };
  into.asked_s = now_s();
  std::istringstream lines(ask());
  into.answered_s = now_s();
  for (std::string line; std::getline(lines, line);) {
    const auto space = line.rfind(' ');
    if (space == std::string::npos || line.front() == '#') continue;
    into.metrics[line.substr(0, space)] = std::strtod(&line[space], nullptr);
  }
}

/// Each quorum check resets the members' `active` flags until the next heartbeat, so a member
/// counts as unresponsive only if every look shows it so. A leader elected during the last looks
/// has had no time to hear from its members.
json groups_at_several_looks(const std::function<json()>& look) {
  std::set<std::pair<std::string, std::string>> responsive;
  std::map<std::pair<std::string, std::string>, int> silent_looks;
  for (int looks = 1;; ++looks) {
    auto groups = look();
    bool has_unresponsive = false;
    for (auto& g : groups) {
      for (auto& m : g.at("members")) {
        const std::pair member(cell(g.at("name")), cell(m.at("id")));
        if (m.at("active") == true) responsive.insert(member);
        if (m.at("active") == false && ++silent_looks[member] < looks_max / 2 &&
            looks == looks_max) {
          responsive.insert(member);
        }
        if (responsive.contains(member)) m["active"] = true;
        has_unresponsive = has_unresponsive || m.at("active") == false;
      }
    }
    if (!has_unresponsive || looks == looks_max) return groups;
    std::this_thread::sleep_for(look_interval);
  }
}

/// Every leadership transfer leaves its group without a leader for a moment, and nodes start such
/// transfers by themselves. So a group counts as leaderless only if every look shows it so.
std::vector<std::string> reasons_at_several_looks(const std::function<json()>& look) {
  const auto is_leaderless = [](const std::string& why) { return why.ends_with(": no leader"); };
  const auto read = [&look] { return look().value("reasons", std::vector<std::string>{}); };
  auto reasons = read();
  for (int looks = 1; looks < looks_max && std::ranges::any_of(reasons, is_leaderless); ++looks) {
    std::this_thread::sleep_for(look_interval);
    const std::set<std::string> before(reasons.begin(), reasons.end());
    reasons = read();
    std::erase_if(reasons, [&](const auto& r) { return is_leaderless(r) && !before.contains(r); });
  }
  return reasons;
}

json json_at(const session& s, const std::string& endpoint, const char* target, examination& seen) {
  auto body = read_json<json>(body_at(s, endpoint, target, seen)).value;
  return body.is_object() ? body : json::object();
}

/// A node remembers a rejection for some seconds after its cause is gone. Rejected nodes connect
/// again at least once a second, so only the rejections that recur while we wait are current.
void read_rejections(const std::function<json()>& look, examined_node& into) {
  using std::chrono::milliseconds;
  constexpr milliseconds recurs_within{2'000};
  constexpr milliseconds pause{100};
  const auto begin = cluster_client::clock::now();
  for (;; std::this_thread::sleep_for(pause)) {
    const auto waited = cluster_client::clock::now() - begin;
    const auto shown = look();
    if (!shown.contains("rejections")) {
      shown.value("conflicts", json::array()).get_to(into.conflicts);
      return;
    }
    into.rejections.clear();
    bool is_one_open = false;
    for (const auto& r : shown.at("rejections")) {
      const milliseconds age{r.at("age_ms").get<std::int64_t>()};
      if (age < waited) {
        into.rejections.push_back(
            {r.at("peer"), r.at("address"), r.at("by_peer"), r.at("reason"), r.at("message")});
      } else {
        is_one_open = is_one_open || age < recurs_within;
      }
    }
    if (!is_one_open || waited > recurs_within) return;
  }
}

void read_settings(const session& s, const std::string& endpoint, examined_node& into,
                   examination& seen) {
  const auto shared = json_at(s, endpoint, "/admin/v1/settings", seen);
  if (shared.contains("values")) {
    shared.at("values").get_to(into.settings);
    shared.at("fingerprints").get_to(into.fingerprints);
    return;
  }
  // An older node reports two of them for Nacos clients.
  const auto state = json_at(s, endpoint, "/nacos/v1/console/server/state", seen);
  for (const auto& [field, name] : {std::pair{"auth_enabled", "auth"},
                                    std::pair{"config_retention_days", "config-history-days"}}) {
    if (state.contains(field)) into.settings[name] = cell(state.at(field));
  }
}

void read_apps(const session& s, const std::string& endpoint, examined_node& into,
               examination& seen) {
  into.apps = json_at(s, endpoint, "/admin/v1/apps", seen).value("apps", json::array());
  for (auto& app : into.apps) {
    if (!app.at("problem").is_null()) continue;
    const auto first_of = [&](const std::string& list) {
      // An app's name needs no percent-encoding.
      const auto target =
          "/admin/v1/apps/" + cell(app.at("name")) + '/' + list + "?limit=1&consistency=local";
      return json_at(s, endpoint, target.c_str(), seen).value("items", json::array());
    };
    const auto oldest = app.at("effects") == 0 ? json::array() : first_of("effects");
    if (!oldest.empty()) app["oldest_effect_ms"] = oldest.front().at("time_ms");
    const auto paused = app.value("paused", json::object());
    if (std::any_of(paused.begin(), paused.end(),
                    [](const json& pause) { return pause.at("count") != 0; })) {
      for (const auto& item : first_of("paused")) {
        app["paused"][cell(item.at("pause").at("reason"))]["actor"] = item.at("actor");
      }
    }
  }
}

outcome examine(const session& s, const std::string& endpoint, examination& seen) {
  const http_request request{"GET", "/admin/v1/node", {}, {}};
  const auto answer = s.client.ask(endpoint, request);
  if (!answer || answer->status != 200) {
    const auto why = answer ? failure_of(request, *answer) : answer.error();
    if (answer && (answer->status == 401 || answer->status == 403)) {
      seen.denied[endpoint] = why.message;
    } else {
      seen.unanswered.push_back(why.message);
    }
    return raft::unexpected<failure>(why);
  }
  const auto at = [&](const char* target) { return json_at(s, endpoint, target, seen); };
  const auto node = read_json<json>(answer->body).value;
  auto& n = seen.nodes.emplace_back();
  node.at("id").get_to(n.id);
  node.at("version").get_to(n.version);
  if (node.contains("cluster")) n.settings["cluster"] = cell(node.at("cluster"));
  for (const auto& member : node.value("members", json::array())) {
    if (member.at("id") == n.id) n.address = cell(member.at("address"));
  }
  read_rejections([&] { return at("/admin/v1/conflicts"); }, n);
  n.groups = groups_at_several_looks([&] {
    const auto shown = at("/admin/v1/groups");
    n.unregistered = shown.value("unregistered", json::array());
    n.unknown = shown.value("unknown", json::array());
    return shown.value("groups", json::array());
  });
  n.not_ready = reasons_at_several_looks([&] { return at("/health/ready"); });
  read_settings(s, endpoint, n, seen);
  read_apps(s, endpoint, n, seen);
  scrape([&] { return body_at(s, endpoint, "/metrics", seen); }, n);
  return {};
}

/// Only members that did not respond: the cluster's host names need not resolve outside it.
void look_up_members(examination& seen) {
  std::map<json, std::string> addresses;
  for (const auto& n : seen.nodes) {
    for (const auto& g : n.groups) {
      for (const auto& m : g.at("members")) addresses[m.at("id")] = cell(m.at("address"));
    }
  }
  for (const auto& n : seen.nodes) addresses.erase(json(n.id));
  for (const auto& [id, address] : addresses) {
    const auto at = codec::split_address(address);
    if (!at) continue;
    const auto host = actors::look_up(at->host);
    if (host.found.empty()) seen.unresolved[at->host] = host.why;
  }
}

/// As in reasons_at_several_looks(), a group has no leader only if every look shows none.
void examine_placement(const session& s, examination& seen) {
  std::map<std::string, json> leaders;
  for (int looks = 1;; ++looks, std::this_thread::sleep_for(look_interval)) {
    seen.placement = read_placement(s);
    if (seen.placement.is_null()) return;
    const bool is_enabled = seen.placement.at("mode") != "disabled";
    bool is_in_doubt = seen.placement.at("current") == false;
    for (auto& group : seen.placement.at("groups")) {
      auto& known = leaders[cell(group.at("name"))];
      if (!group.at("leader").is_null()) known = group.at("leader");
      group["leader"] = known;
      is_in_doubt = is_in_doubt || (is_enabled && known.is_null());
    }
    if (!is_in_doubt || looks == placement_looks_max) break;
  }
  if (seen.placement.at("mode") == "disabled") return;
  for (const auto& endpoint : s.client.endpoints()) {
    seen.plan = ask_for_json(s, endpoint, "/admin/v1/placement/plan");
    if (seen.plan.contains("waits")) return;
  }
}

outcome run_doctor(session& s) {
  examination seen;
  outcome last;
  for (const auto& endpoint : s.client.endpoints()) last = examine(s, endpoint, seen);
  if (seen.nodes.empty()) return last;
  examine_placement(s, seen);
  look_up_members(seen);
  auto found = json::array();
  std::string text;
  for (const auto& f : diagnose(seen)) {
    found.push_back({{"topic", f.topic}, {"fault", f.fault}, {"remedy", f.remedy}});
    text.append(painted(f.topic, tone::bad)).append(": ").append(printable(f.fault));
    text.append("\n    ").append(printable(f.remedy)).append("\n");
  }
  text += "nodes examined: " + std::to_string(seen.nodes.size()) +
          ", faults found: " + std::to_string(found.size());
  static_cast<void>(report(s, {{"examined", seen.nodes.size()}, {"findings", found}}, text));
  if (found.empty()) return {};
  return raft::unexpected<failure>({exit_refused, "the cluster needs attention"});
}

}  // namespace

void add_doctor_command(CLI::App& app, command& selected) {
  app.add_subcommand("doctor", "check for common problems and suggest fixes")
      ->callback([&selected] { selected = run_doctor; });
}

}  // namespace troupe::apps
