#include "http/admin/control_routes.hpp"

#include <array>
#include <optional>
#include <string>

#include "cluster/placement/directory/tenant_apps.hpp"
#include "codec/group_name.hpp"
#include "durable/host/hosted_app.hpp"
#include "durable/host/worker_host.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "node/level_raising.hpp"
#include "node/replica_comparison.hpp"

namespace troupe::http {
namespace {

struct control_route {
  const char* path;
  codec::control_kind kind;
  const char* field;  ///< of the body, with the control's number
  std::uint64_t least;
  std::uint64_t most;
  const char* form;  ///< of the body, for the error
};

constexpr std::array<control_route, 2> control_route_table{{
    /// POST /admin/v1/groups/{group}/pin
    /// With `{"version":2}`, no processor version above 2 becomes active, and 0 removes the pin.
    /// Returns `{"accepted":true}`.
    {"/admin/v1/groups/{group}/pin", codec::control_kind::pin, "version", 0, UINT32_MAX,
     R"({"version":N}, with 0 to remove the pin)"},
    /// POST /admin/v1/groups/{group}/keep
    /// With `{"node":1}`, resolves
    /// [replicas that differ](docs/how-to/troubleshoot.md#replicas-differ): the others are rebuilt
    /// from that node's. Returns `{"accepted":true}`.
    {"/admin/v1/groups/{group}/keep", codec::control_kind::keep, "node", 1, UINT64_MAX,
     R"({"node":N})"},
}};

std::optional<codec::control> control_in(std::string_view body, const control_route& route) {
  const auto read = parse_json(body);
  const auto has = [&read](const char* field) {
    return read.is_object() && read.contains(field) && read[field].is_number_unsigned();
  };
  const bool needs_term = route.kind == codec::control_kind::skip;
  if (!has(route.field) || (needs_term && !has("term")) || read.size() != (needs_term ? 2U : 1U)) {
    return std::nullopt;
  }
  const auto number = read[route.field].get<std::uint64_t>();
  if (number < route.least || number > route.most) return std::nullopt;
  return codec::control{route.kind, number,
                        raft::term{needs_term ? read["term"].get<std::uint64_t>() : 0}};
}

/// A skip or a set_aside. The latter is for a query if it has no index and no term.
std::optional<codec::control> entry_control_in(std::string_view body, codec::control_kind kind) {
  auto read = parse_json(body);
  if (!read.is_object()) return std::nullopt;
  const auto force = read.value("force", decltype(read)(false));
  read.erase("force");
  constexpr control_route route{"", codec::control_kind::skip, "index", 1, UINT64_MAX, ""};
  const bool is_for_query = read.empty() && kind == codec::control_kind::set_aside;
  auto wanted = is_for_query ? codec::control{} : control_in(read.dump(), route);
  if (!wanted || !force.is_boolean()) return std::nullopt;
  wanted->kind = kind;
  wanted->is_forced = force.get<bool>();
  return wanted;
}

void pass_on_control(const exchange_ptr& call, node& running, const std::string& group,
                     const std::optional<codec::control>& wanted, const char* form) {
  if (!wanted) return call->respond(invalid_argument(std::string("body: must be ") + form));
  control_group(running, group, *wanted, [call](const error& e) {
    call->respond(e.code == error_code::ok ? json_answer({{"accepted", true}}) : answer_of(e));
  });
}

/// The group of a worker app's shard does not know the app's version, so it would accept any pin.
/// With tenants, only the pin of the home group counts, and the app's name stands for that group.
void pin_group(const exchange_ptr& call, const std::shared_ptr<node>& running,
               std::string group, const codec::control& wanted) {
  const auto name = group.substr(0, group.find(':'));
  const auto app = durable::find_app(*running, name);
  if (app && app->workers() && app->has_tenants()) {
    const auto home = placement::home_group_of(name);
    if (group == name) group = home;
    if (codec::split_exact_name(group).name != home) {
      return call->respond(invalid_argument(
          "all tenants of a worker app have one version; pin or unpin the app " + name));
    }
  }
  const auto workers = app && wanted.number != 0 ? app->workers() : nullptr;
  if (!workers) return pass_on_control(call, *running, group, wanted, "");
  workers->versions([call, weak = std::weak_ptr(running), name, group, wanted](const auto& all) {
    if (!all) return call->respond(answer_of(all.error()));
    if (all->active > wanted.number) {
      return call->respond(answer_of(
          {error_code::refused,
           "version " + std::to_string(all->active) + " is already active; to go back, run: " +
               "troupectl app activate " + name + ' ' + std::to_string(wanted.number),
           {}}));
    }
    call->post([call, weak, group, wanted] {
      if (const auto alive = weak.lock()) pass_on_control(call, *alive, group, wanted, "");
    });
  });
}

void raise_level(const exchange_ptr& call, node& running) {
  // A caller that names a level must not get another one.
  const auto body = parse_json(call->request().body);
  const bool has_no_body = call->request().body.empty() || (body.is_object() && body.empty());
  if (!has_no_body || !call->request().query.empty()) {
    return call->respond(
        invalid_argument("this route takes no parameters: it enables the newest feature level"));
  }
  groups::raise_cluster_level(running, [call](const error& e) {
    const auto level = static_cast<std::uint32_t>(codec::newest_group_level);
    call->respond(e.code == error_code::ok ? json_answer({{"level", level}}) : answer_of(e));
  });
}

void compare_group(const exchange_ptr& call, node& running, const std::string& group) {
  groups::compare_replicas(running, group, [call](const auto& found) {
    if (!found) return call->respond(answer_of(found.error()));
    auto differing = nlohmann::ordered_json::array();
    for (const auto id : found->differing) differing.push_back(id.value());
    call->respond(json_answer(
        {{"index", found->index.value()}, {"equal", found->are_equal}, {"differing", differing}}));
  });
}

}  // namespace

void add_control_routes(router& routes, const std::shared_ptr<node>& running) {
  /// POST /admin/v1/level
  /// Takes no parameters, and returns the `level` once all nodes have
  /// [ended the rollback window](docs/how-to/upgrade.md#end-the-rollback-window). It fails with
  /// `refused` if one runs the previous release, and with `unreachable` if one is down.
  routes.add("POST", "/admin/v1/level", [running](const exchange_ptr& call, const std::string&) {
    raise_level(call, *running);
  });
  /// POST /admin/v1/groups/{group}/compare
  /// Compares all replicas at a new entry, also under writes. Returns its `index`, the nodes
  /// `differing` from this one, and `equal`, which is false too if a replica did not take part.
  routes.add("POST", "/admin/v1/groups/{group}/compare",
             [running](const exchange_ptr& call, const std::string& group) {
               compare_group(call, *running, group);
             });
  for (const auto& route : control_route_table) {
    routes.add("POST", route.path,
               [running, &route](const exchange_ptr& call, const std::string& group) {
                 const auto wanted = control_in(call->request().body, route);
                 if (wanted && route.kind == codec::control_kind::pin) {
                   return pin_group(call, running, group, *wanted);
                 }
                 pass_on_control(call, *running, group, wanted, route.form);
               });
  }
  /// POST /admin/v1/groups/{group}/reset-time
  /// Lets the next command of a [timed group](docs/reference/cpp.md#time) have cluster time, even
  /// if that is earlier. Returns `{"accepted":true}`.
  routes.add("POST", "/admin/v1/groups/{group}/reset-time",
             [running](const exchange_ptr& call, const std::string& group) {
               const codec::control wanted{codec::control_kind::reset_time};
               pass_on_control(call, *running, group, wanted, "");
             });
  /// POST /admin/v1/groups/{group}/skip
  /// With `{"index":7,"term":2}`,
  /// [skips that entry](docs/how-to/troubleshoot.md#faulty-processors), and returns
  /// `{"accepted":true}`. It fails with `refused` if no replica has stopped there, or a member's
  /// state is unknown. The body may also have `"force":true`.
  routes.add("POST", "/admin/v1/groups/{group}/skip",
             [running](const exchange_ptr& call, const std::string& group) {
               const auto wanted =
                   entry_control_in(call->request().body, codec::control_kind::skip);
               pass_on_control(call, *running, group, wanted,
                               R"({"index":N,"term":N}, optionally with "force":true)");
             });
  /// POST /admin/v1/groups/{group}/set-aside
  /// Like `skip`, but sets aside only the actor whose handler hangs or crashes. The body is `{}`
  /// for a query.
  routes.add("POST", "/admin/v1/groups/{group}/set-aside",
             [running](const exchange_ptr& call, const std::string& group) {
               const auto wanted =
                   entry_control_in(call->request().body, codec::control_kind::set_aside);
               pass_on_control(call, *running, group, wanted,
                               R"({"index":N,"term":N} or {}, optionally with "force":true)");
             });
}

}  // namespace troupe::http
