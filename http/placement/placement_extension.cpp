#include "http/placement/placement_extension.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "cluster/placement/directory/apply.hpp"
#include "cluster/placement/wording.hpp"
#include "http/admin/membership_body.hpp"
#include "http/placement/placement_description.hpp"
#include "http/placement/placement_metrics.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "http/wire/long_answer.hpp"

namespace troupe::http {
namespace {

using source_ptr = std::shared_ptr<const placement_source>;
using command_or_error = raft::expected<placement::command, error>;

constexpr const char* bad_node_id = "id: must be a node id, from 1 to 9223372036854775807";

raft::unexpected<error> bad_request(std::string message) {
  return raft::unexpected(error{error_code::invalid_argument, std::move(message), {}});
}

/// Whether the local replica has applied anything. If not, responds with a retriable error.
bool require_directory(const placement_source& from, const exchange_ptr& call) {
  bool exists = false;
  from.directory->read([&exists](const auto& state) { exists = !state.nodes.empty(); });
  if (!exists) {
    call->respond(answer_of(
        {error_code::no_leader,
         "this node has no directory yet: it is starting, or is not a member of a cluster",
         {}}));
  }
  return exists;
}

raft::expected<raft::node_id, error> node_named(const placement::directory& state,
                                                const std::string& text) {
  const auto number = parse_number(text, 1, INT64_MAX);
  if (!number) return bad_request(bad_node_id);
  const raft::node_id id{*number};
  if (state.nodes.contains(id)) return id;
  return raft::unexpected(error{error_code::unknown_peer, "the cluster has no node " + text, {}});
}

raft::expected<const placement::group_record*, error> group_named(const placement::directory& state,
                                                                  const std::string& name) {
  if (const auto* id = placement::lookup(state.group_ids, name)) return &state.groups.at(*id);
  return raft::unexpected(error{error_code::unknown_group, "there is no group " + name, {}});
}

// ---- reading -----------------------------------------------------------------------------------

using survey_reader = std::function<response(const cluster_survey&)>;

void finish_survey(const source_ptr& from, const exchange_ptr& call, survey_reader read,
                   placement::cluster_reports reports, bool is_current) {
  post_aside(call, [from, call, is_current, read = std::move(read),
                    reports = std::move(reports)]() mutable {
    call->respond(read({from->directory->snapshot(), std::move(reports), from->addresses(),
                        from->directory->now_ms(), is_current}));
  });
}

/// A directory without a leader is not waited for: that is when operators need its last state.
void survey_cluster(const source_ptr& from, const exchange_ptr& call, survey_reader read) {
  if (!require_directory(*from, call)) return;
  from->collect_reports([from, call, read = std::move(read)](placement::cluster_reports reports) {
    if (!reports.groups.contains(placement::directory_group)) {
      return finish_survey(from, call, read, std::move(reports), false);
    }
    from->directory->catch_up(
        [from, call, read, reports = std::move(reports)](const error& e) mutable {
          finish_survey(from, call, read, std::move(reports), e.code == error_code::ok);
        });
  });
}

void show_placement(const source_ptr& from, const exchange_ptr& call) {
  parameters query;
  if (!query.add_form(call->request().query)) {
    return call->respond(invalid_argument("query: has a malformed percent-encoding"));
  }
  const auto consistency = query.find("consistency").value_or("linearizable");
  const auto read = [](const cluster_survey& seen) {
    return json_answer(describe_placement(seen));
  };
  if (consistency == "linearizable") return survey_cluster(from, call, read);
  if (consistency != "local") {
    return call->respond(invalid_argument("consistency: must be linearizable or local"));
  }
  if (require_directory(*from, call)) finish_survey(from, call, read, {}, false);
}

handler drain_check(const source_ptr& from) {
  return [from](const exchange_ptr& call, const std::string& id) {
    survey_cluster(from, call, [id](const cluster_survey& seen) {
      const auto node = node_named(*seen.directory, id);
      if (!node) return answer_of(node.error());
      const auto found = describe_drain(seen, *node);
      if (found) return json_answer(*found);
      return answer_of({error_code::refused, describe(found.error(), *seen.directory), {}});
    });
  };
}

// ---- changing ----------------------------------------------------------------------------------

struct change_request {
  const placement::directory& state;
  const std::string& subject;  ///< the node, group or app in the path
  std::string_view body;
};
using command_maker = command_or_error (*)(const change_request&);

bool has_only_fields(const nlohmann::json& body, std::initializer_list<const char*> allowed) {
  const std::size_t known =
      std::ranges::count_if(allowed, [&body](const char* name) { return body.contains(name); });
  return body.is_object() && known == body.size();
}

command_or_error enable_command(const change_request& asked) {
  const auto body = parse_json(asked.body.empty() ? "{}" : asked.body);
  if (!has_only_fields(body, {"replicas", "repair_after_ms"})) {
    return bad_request(R"(body: must be {"replicas":3,"repair_after_ms":300000}, or part of it)");
  }
  const auto replicas = body.value("replicas", nlohmann::json(asked.state.replicas));
  if (!replicas.is_number_unsigned() || (replicas != 3 && replicas != 5)) {
    return bad_request("replicas: must be 3 or 5");
  }
  const auto after = body.value("repair_after_ms", nlohmann::json(asked.state.repair_after_ms));
  if (!after.is_number_unsigned() || after < placement::enable_placement::repair_after_ms_min ||
      after > placement::enable_placement::repair_after_ms_max) {
    return bad_request("repair_after_ms: must be from 1000 (1 s) to 2592000000 (30 days)");
  }
  return placement::command(
      placement::enable_placement{replicas.get<std::uint32_t>(), after.get<std::uint64_t>()});
}

template <bool IsPaused>
command_or_error pause_command(const change_request& /*asked*/) {
  return placement::command(placement::set_paused{IsPaused});
}

template <bool IsDraining>
command_or_error drain_command(const change_request& asked) {
  const auto node = node_named(asked.state, asked.subject);
  if (!node) return raft::unexpected(node.error());
  return placement::command(placement::set_draining{*node, IsDraining});
}

raft::expected<placement::node_list, error> voters_wanted(const placement::group_record& group,
                                                          std::string_view text) {
  const auto body = parse_json(text);
  const auto is_id = [](const nlohmann::json& id) { return id.is_number_unsigned() && id != 0; };
  const auto id_of = [](const nlohmann::json& id) {
    return raft::node_id{id.get<std::uint64_t>()};
  };
  if (has_only_fields(body, {"from", "to"}) && body.size() == 2 && is_id(body.at("from")) &&
      is_id(body.at("to"))) {
    const auto from = id_of(body.at("from"));
    const auto to = id_of(body.at("to"));
    const auto in_group = " a voter of group '" + group.name + "'";
    if (!group.desired.is_voter(from)) {
      return bad_request("from: node " + to_string(from) + " is not" + in_group);
    }
    if (group.desired.is_voter(to)) {
      return bad_request("to: node " + to_string(to) + " is already" + in_group);
    }
    return placement::with(placement::without(group.desired.voters, from), to);
  }
  const auto listed =
      has_only_fields(body, {"voters"}) ? body.value("voters", nlohmann::json()) : nlohmann::json();
  if (!listed.is_array() || !std::all_of(listed.begin(), listed.end(), is_id)) {
    return bad_request(R"(body: must be {"from":1,"to":4} or {"voters":[2,3,4]})");
  }
  if (listed.size() > placement::nodes_max) return bad_request("voters: has too many nodes");
  placement::node_list voters;
  for (const auto& id : listed) voters = placement::with(std::move(voters), id_of(id));
  if (voters.size() != listed.size()) return bad_request("voters: names a node twice");
  return voters;
}

command_or_error move_command(const change_request& asked) {
  const auto group = group_named(asked.state, asked.subject);
  if (!group) return raft::unexpected(group.error());
  const auto& record = **group;
  const auto voters = voters_wanted(record, asked.body);
  if (!voters) return raft::unexpected(voters.error());
  return placement::command(placement::move_group{record.id, record.generation, *voters,
                                                  placement::move_reason::requested});
}

command_or_error cancel_move_command(const change_request& asked) {
  const auto group = group_named(asked.state, asked.subject);
  if (!group) return raft::unexpected(group.error());
  const auto& record = **group;
  if (!record.move) {
    return raft::unexpected(
        error{error_code::refused, "group '" + record.name + "' is not moving", {}});
  }
  return placement::command(placement::cancel_move{record.id, record.generation});
}

command_or_error remove_app_command(const change_request& asked) {
  if (asked.state.apps.contains(asked.subject)) {
    return placement::command(placement::remove_app{asked.subject});
  }
  return raft::unexpected(error{error_code::unknown_group, "there is no app " + asked.subject, {}});
}

void propose_change(const source_ptr& from, const exchange_ptr& call,
                    const placement::command& command) {
  from->directory->propose(command, std::nullopt, [from, call](const groups::directory_result& r) {
    if (r.why.code != error_code::ok) return call->respond(answer_of(r.why));
    // The change is committed whatever this returns; it lets the client read it on this node.
    from->directory->catch_up([call](const error&) {
      call->respond(json_answer({{"accepted", true}}));
    });
  });
}

/// The preparation cannot be undone, so it is made only for a removal that `state` would accept.
void remove_kind(const source_ptr& from, const exchange_ptr& call, placement::directory state,
                 const placement::remove_app& removal) {
  if (const auto tried = placement::apply(state, {}, removal); !tried) {
    const auto why = placement::describe(tried.error(), state);
    return call->respond(answer_of({error_code::refused, why, {}}));
  }
  from->before_kind_removal(removal.name, [from, call, removal](const error& why) {
    why.code == error_code::ok ? propose_change(from, call, removal)
                               : call->respond(answer_of(why));
  });
}

/// Commands are made from an up-to-date directory, because they repeat parts of it.
handler directory_change(const source_ptr& from, command_maker make) {
  return [from, make](const exchange_ptr& call, const std::string& subject) {
    if (!require_directory(*from, call)) return;
    from->directory->catch_up([from, make, call, subject](const error& e) {
      if (e.code != error_code::ok) return call->respond(answer_of(e));
      post_aside(call, [from, make, call, subject] {
        const auto state = from->directory->snapshot();
        const auto command = make({*state, subject, call->request().body});
        if (!command) return call->respond(answer_of(command.error()));
        const auto* removal = std::get_if<placement::remove_app>(&*command);
        if (removal != nullptr && state->is_kind(subject) && from->before_kind_removal) {
          return remove_kind(from, call, *state, *removal);
        }
        propose_change(from, call, *command);
      });
    });
  };
}

std::function<void(error)> respond_when_committed(const exchange_ptr& call) {
  return [call](const error& e) {
    call->respond(e.code == error_code::ok ? json_answer({{"committed", true}}) : answer_of(e));
  };
}

/// The body is empty or {"address":"HOST:PORT"}; `change` decides whether it needs an address.
handler membership_change(const source_ptr& from, const placement_source::node_change& change) {
  return [from, change](const exchange_ptr& call, const std::string& id) {
    const auto number = parse_number(id, 1, INT64_MAX);
    if (!number) return call->respond(invalid_argument(bad_node_id));
    const auto text = call->request().body;
    const auto body = parse_json(text.empty() ? "{}" : text);
    const auto address = has_only_fields(body, {"address"})
                             ? body.value("address", nlohmann::json(""))
                             : nlohmann::json();
    if (!address.is_string()) {
      return call->respond(invalid_argument(R"(body: must be {"address":"HOST:PORT"})"));
    }
    if (!require_directory(*from, call)) return;
    change(raft::node_id{*number}, address.get<std::string>(), respond_when_committed(call));
  };
}

handler node_removal(const source_ptr& from, const placement_source::node_change& change) {
  return [from, next = membership_change(from, change)](const exchange_ptr& call,
                                                        const std::string& id) {
    parameters query;
    if (!query.add_form(call->request().query)) {
      return call->respond(invalid_argument("query: has a malformed percent-encoding"));
    }
    std::set<std::string> ignored;
    for (const auto& [name, value] : query.all()) {
      if (name == "ignore") ignored.insert(value);
    }
    const raft::node_id node{parse_number(id, 1, INT64_MAX).value_or(0)};
    auto why = from->check_removal ? from->check_removal(node, ignored) : error{};
    if (why.code == error_code::ok) return next(call, id);
    why.message += "; or name it in ?ignore=";
    call->respond(answer_of(why));
  };
}

/// One step, like the changes of nodes.
void change_cluster_members(const source_ptr& from, const exchange_ptr& call) {
  parameters query;
  if (!query.add_form(call->request().query)) {
    return call->respond(invalid_argument("query: has a malformed percent-encoding"));
  }
  const auto group = query.find("group");
  if (group && group->empty()) return call->respond(invalid_argument("group: must not be empty"));
  auto wanted = read_membership(call->request().body);
  if (!wanted) return call->respond(invalid_argument(wanted.error()));
  from->change_members(std::string(group.value_or("")), *std::move(wanted),
                       query.find("resume") == "true", respond_when_committed(call));
}

void show_cluster_members(const source_ptr& from, const exchange_ptr& call) {
  if (!require_directory(*from, call)) return;
  from->directory->catch_up([from, call](const error& why) {
    if (why.code != error_code::ok) return call->respond(answer_of(why));
    post_aside(call, [from, call] {
      nlohmann::ordered_json shown;
      from->directory->read([&](const auto& state) { shown = describe_cluster_members(state); });
      call->respond(json_answer(shown));
    });
  });
}

void add_placement_routes(router& routes, const source_ptr& from) {
  /// GET /admin/v1/members
  /// Shows the cluster's members, and how many groups have yet to follow. It needs a quorum in the
  /// directory, and lists no members with placement.
  ///
  /// ```json
  /// {"members":[{"id":1,"voter":true},{"id":2,"voter":true},{"id":4,"voter":false}],
  ///  "groups_left":2,"example":"tenant:acme"}
  /// ```
  routes.add("GET", "/admin/v1/members", [from](const exchange_ptr& call, const std::string&) {
    show_cluster_members(from, call);
  });
  /// POST /admin/v1/members
  /// Makes the body's `changes` in all groups, or with `?group=NAME` in one. It takes one step, and
  /// returns `change_pending` with what it waits for until every group has followed. Repeat it with
  /// `resume=true`, which skips the comparison of a known node's address. Removing a node that is
  /// no member succeeds. With `explicit`, only the groups without an `app` stay joint.
  routes.add("POST", "/admin/v1/members", [from](const exchange_ptr& call, const std::string&) {
    change_cluster_members(from, call);
  });
  /// GET /admin/v1/placement
  /// Returns the placement:
  ///
  /// ```json
  /// {"mode":"running","replicas":3,"repair_after_ms":300000,"current":true,"converged":false,
  ///  "nodes":[{"id":1,"address":"192.0.2.1:7101","zone":"a","weight":1,"state":"up",
  ///            "draining":true,"shards":12,"leaders":4,"bytes":7340032,
  ///            "disk_free_bytes":85899345920}],
  ///  "apps":[{"name":"shop","shards":16,"nodes":[1,2,3,4],"version":1,"highest_version":1,
  ///           "blocked_by":[]}],
  ///  "groups":[{"name":"shop:3","app":"shop","voters":[2,3,4],"learners":[],"leaving":[1],
  ///             "retiring":[],"converged":false,
  ///             "move":{"reason":"node_draining","message":"a node is draining","from":[1],
  ///                     "to":[4],"age_ms":840},
  ///             "faults":[],"leader":2,"caught_up":[1,2,3],"bytes":611669}]}
  /// ```
  ///
  /// - `mode`: `disabled`, `running` or `paused`.
  /// - `current`: false if the directory has no quorum, or with `consistency=local`. The response
  ///   may then be stale.
  /// - `converged`: every group has its desired members, and no node that is up has a replica left
  ///   to delete.
  /// - A node's `state`: `joining` if it was added but has not connected yet; `up`;
  ///   [`down` or `lost`](docs/concepts/groups.md#placement); `unknown` if it is recorded as up,
  ///   but no node that reported reaches it.
  /// - An app's `nodes` and `blocked_by`: the nodes that register it; those of them that do not
  ///   support `highest_version`, the highest that any does.
  /// - `voters`, `learners`: the desired members. `leaving` ones are still members, and `retiring`
  ///   ones await deletion.
  /// - `faults`: `missing_replica` if a voter is down, or there are too few; `zone_majority` if one
  ///   of three or more zones holds a majority; `misplaced` if a replica is where its kind allows
  ///   none.
  /// - `leader`, `caught_up`, `bytes`, `leaders`, `disk_free_bytes`: from the nodes' reports, which
  ///   take up to 2 s. They are `null` if there is none, and with `consistency=local`.
  ///
  /// `groups` includes `cluster:directory`. `app` is `null` for a group that is on every node. A
  /// node's `shards`, `leaders` and `bytes` count the groups of kinds as well as shards, but no
  /// other groups. If there are `kinds`, they are listed like `apps`, but without `shards`. One
  /// with its own replicas or zones has them as `placement`, and one with limits as `quota`.
  routes.add("GET", "/admin/v1/placement",
             [from](const exchange_ptr& call, const std::string&) { show_placement(from, call); });
  /// GET /admin/v1/placement/plan
  /// Returns what the planner would do now, and changes nothing. A plan has `moves` with `group`,
  /// `from` and `to`; `cancellations` with `group`; `transfers` of leadership with `group`, `from`
  /// and `to`; and `waits` with `group` and `node`, which may be `null`. Each has a `reason` to
  /// [move](#reasons-for-moves) or to [wait](docs/reference/errors.md#placement), and a `message`.
  ///
  /// `settled` means that the planner has all reports and no replica to move now. `health` lists
  /// each `node` whose `state` it must record first.
  routes.add("GET", "/admin/v1/placement/plan", [from](const exchange_ptr& call, const auto&) {
    survey_cluster(from, call, [](const auto& seen) { return json_answer(describe_plan(seen)); });
  });
  /// GET /admin/v1/nodes/{id}/drain
  /// Returns `draining`, `done`, `groups_left`, `leaders_left`, and the `obstacles` to a drain,
  /// each with a `reason` and a `message`.
  routes.add("GET", "/admin/v1/nodes/{id}/drain", drain_check(from));
  /// PUT /admin/v1/nodes/{id}
  /// With `{"address":"192.0.2.4:7101"}`, adds a node, which need not be running yet.
  routes.add("PUT", "/admin/v1/nodes/{id}", membership_change(from, from->add_node));
  /// DELETE /admin/v1/nodes/{id}
  /// Removes the node. With placement that drains it, so check the drain's `obstacles` first. It
  /// fails with `refused` while a group is
  /// [unregistered](docs/how-to/upgrade.md#remove-a-processor) on all nodes, unless `ignore=NAME`
  /// names it.
  routes.add("DELETE", "/admin/v1/nodes/{id}", node_removal(from, from->remove_node));
  /// POST /admin/v1/nodes/{id}/replace
  /// Removes a node that lost its data, and adds it again, optionally at another `address`.
  /// Unregistered groups stop it as they stop a removal.
  routes.add("POST", "/admin/v1/nodes/{id}/replace", node_removal(from, from->replace_node));

  const auto add = [&](const char* method, const char* path, command_maker make) {
    routes.add(method, path, directory_change(from, make));
  };
  /// POST /admin/v1/placement/enable
  /// With `{"replicas":3,"repair_after_ms":300000}`, enables placement permanently, or changes
  /// these settings. A missing field keeps its value.
  add("POST", "/admin/v1/placement/enable", enable_command);
  /// POST /admin/v1/placement/pause
  /// POST /admin/v1/placement/resume
  /// These stop and resume the planner. Moves in progress finish.
  add("POST", "/admin/v1/placement/pause", pause_command<true>);
  add("POST", "/admin/v1/placement/resume", pause_command<false>);
  /// POST /admin/v1/nodes/{id}/drain
  /// DELETE /admin/v1/nodes/{id}/drain
  /// These start and cancel moving all replicas and leaders off the node.
  add("POST", "/admin/v1/nodes/{id}/drain", drain_command<true>);
  add("DELETE", "/admin/v1/nodes/{id}/drain", drain_command<false>);
  /// POST /admin/v1/groups/{group}/move
  /// Moves one voter with `{"from":1,"to":4}`, or names all of them with `{"voters":[2,3,4]}`.
  add("POST", "/admin/v1/groups/{group}/move", move_command);
  /// DELETE /admin/v1/groups/{group}/move
  /// Cancels the group's move.
  add("DELETE", "/admin/v1/groups/{group}/move", cancel_move_command);
  /// DELETE /admin/v1/apps/{app}
  /// Deletes an app with all its data, and returns `{"accepted":true}`. It fails with `refused`
  /// while a running node's program has the app, but not while workers run.
  add("DELETE", "/admin/v1/apps/{app}", remove_app_command);
}

}  // namespace

extension placement_extension(placement_source from) {
  const auto shared = std::make_shared<const placement_source>(std::move(from));
  extension added;
  added.add_routes = [shared](router& routes, const guard&) {
    add_placement_routes(routes, shared);
  };
  added.add_metrics = [shared](const node_status&, std::vector<prometheus::MetricFamily>& all) {
    add_placement_metrics(*shared->directory, all);
  };
  return added;
}

}  // namespace troupe::http
