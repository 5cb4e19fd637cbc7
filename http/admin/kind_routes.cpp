#include "http/admin/kind_routes.hpp"

#include <algorithm>
#include <optional>

#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/directory/quotas.hpp"
#include "cluster/planning/kind_rules.hpp"
#include "codec/catalog.hpp"
#include "http/admin/quota_json.hpp"
#include "http/query_string.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "http/wire/long_answer.hpp"
#include "node/node_internals.hpp"
#include "troupe/node.hpp"

namespace troupe::http {
namespace {

constexpr std::chrono::seconds group_route_timeout{30};

std::function<void(error)> confirm_with(const exchange_ptr& call, const char* field) {
  return [call, field](const error& why) {
    call->post([call, field, why] {
      call->respond(why.code == error_code::ok ? json_answer({{field, true}}) : answer_of(why));
    });
  };
}

/// The ID is text, because JavaScript would round such a number.
std::function<void(group_catalog::identified)> identify_with(const exchange_ptr& call,
                                                             bool is_creation) {
  return [call, is_creation](const group_catalog::identified& found) {
    call->post([call, is_creation, found] {
      if (!found) {
        auto failed = answer_of(found.error());
        if (found.error().code == error_code::duplicate_group) failed.status = 412;
        return call->respond(std::move(failed));
      }
      auto body = nlohmann::ordered_json::object();
      if (is_creation) body["created"] = found->created;
      body["id"] = to_string(found->id);
      body["exact_name"] = found->exact_name();
      call->respond(json_answer(body));
    });
  };
}

void put_group(const exchange_ptr& call, node& running, const std::string& group) {
  const auto query = read_query(call->request(), group_route_timeout);
  if (!query) return call->respond(query.error());
  const auto body = call->request().body;
  if (!body.empty() && parse_json(body) != nlohmann::json::object()) {
    return call->respond(invalid_argument("body: must be empty; a new group has no data"));
  }
  const auto condition = call->request().header("If-None-Match");
  const auto key = call->request().header("Idempotency-Key");
  if (condition && *condition != "*") {
    return call->respond(invalid_argument("If-None-Match: must be *"));
  }
  if (key && key->empty()) return call->respond(invalid_argument("Idempotency-Key: is empty"));
  if (!condition && !key) {
    return running.find_or_create_group(group, query->timeout, identify_with(call, true));
  }
  running.create_new_group(group, std::string(key.value_or("")), query->timeout,
                           identify_with(call, true));
}

void get_id(const exchange_ptr& call, node& running, const std::string& group) {
  const auto query = read_query(call->request(), query_options{}.timeout);
  if (!query) return call->respond(query.error());
  running.find_group(group, query->timeout, identify_with(call, false));
}

void delete_group(const exchange_ptr& call, node& running, const std::string& group) {
  const auto query = read_query(call->request(), group_route_timeout);
  if (!query) return call->respond(query.error());
  running.catalog().remove_group(group, query->timeout, confirm_with(call, "removed"));
}

/// Nullopt if it has a member that is unknown or of the wrong type.
std::optional<kind_placement> kind_placement_in(const nlohmann::json& body) {
  if (!body.is_object()) return std::nullopt;
  const auto is_text = [](const nlohmann::json& zone) { return zone.is_string(); };
  kind_placement wanted;
  for (const auto& [name, value] : body.items()) {
    if (name == "replicas" && value.is_number_unsigned() && value <= UINT32_MAX) {
      value.get_to(wanted.replicas);
    } else if (name == "zones" && value.is_array() &&
               std::all_of(value.begin(), value.end(), is_text)) {
      value.get_to(wanted.zones);
    } else if (name == "one_per_zone" && value.is_boolean()) {
      value.get_to(wanted.one_per_zone);
    } else {
      return std::nullopt;
    }
  }
  return wanted;
}

void put_kind_placement(const exchange_ptr& call, node& running, const std::string& kind) {
  const auto query = read_query(call->request(), group_route_timeout);
  if (!query) return call->respond(query.error());
  const auto wanted = kind_placement_in(parse_json(call->request().body));
  if (!wanted) {
    return call->respond(invalid_argument(
        R"(body: must be {"replicas":3,"zones":["fra"],"one_per_zone":false}, or part of it)"));
  }
  running.place_kind(kind, *wanted, query->timeout, confirm_with(call, "accepted"));
}

/// From this node's view of the directory.
response quota_answer(const placement::directory& state, const std::string& name) {
  if (codec::is_valid_kind(name)) {
    if (state.is_kind(name)) {
      return json_answer(describe_quota(placement::stored_quota(state, name)));
    }
    return answer_of({error_code::refused, "no node has added a kind '" + name + "'", {}});
  }
  const auto found = groups::exact_name_in(state, name);
  if (!found) return answer_of(found.error());
  const auto id = codec::split_exact_name(*found).id;
  return json_answer(
      describe_quota(placement::limits_of(state, id), placement::stored_quota(state, {}, id)));
}

/// GET shows the quota of a kind or a group, and POST changes it first.
void handle_quota(const exchange_ptr& call, node& running, const std::string& name) {
  const auto query = read_query(call->request(), group_route_timeout);
  if (!query) return call->respond(query.error());
  const bool is_for_kind = call->request().path.starts_with("/admin/v1/kinds/");
  const bool is_valid = is_for_kind
                            ? codec::is_valid_kind(name)
                            : !codec::kind_named_by(codec::split_exact_name(name).name).empty();
  if (!is_valid) {
    return call->respond(invalid_argument(
        is_for_kind ? "kind: is not the name of a kind; for one group, use troupectl group limit"
                    : "group: is not KIND:KEY; for a whole kind, use troupectl placement kind"));
  }
  auto change =
      call->request().method == "POST" ? read_quota(parse_json(call->request().body)) : quota{};
  if (!change) return call->respond(invalid_argument(std::move(change).error()));
  const auto directory = running.inside().cluster;
  const auto respond = [call, directory, name](const error& why) {
    call->post([call, directory, name, why] {
      if (why.code != error_code::ok) return call->respond(answer_of(why));
      response shown;
      directory->read([&](const auto& state) { shown = quota_answer(state, name); });
      call->respond(std::move(shown));
    });
  };
  if (*change == quota{}) return directory->catch_up(respond, query->timeout);
  running.set_quota(name, *change, query->timeout, [directory, respond](const error& why) {
    if (why.code != error_code::ok) return respond(why);
    // The change is made, even if the view cannot be brought up to date.
    directory->catch_up([respond](const error& /*ignored*/) { respond({}); });
  });
}

void list_kind(const exchange_ptr& call, node& running, const std::string& kind) {
  group_list_options options;
  const auto query = read_query(call->request(), options.timeout);
  if (!query) return call->respond(query.error());
  const auto limit =
      parse_number(query->values.find("limit").value_or("1000"), 1, codec::catalog_page_max);
  if (!limit) return call->respond(invalid_argument("limit: is not a number from 1 to 10000"));
  options = {std::string(query->values.find("after").value_or("")),
             static_cast<std::uint32_t>(*limit), query->timeout};
  running.list_groups(kind, options, [call](group_catalog::listed found) {
    const auto count = found ? found->groups.size() : 0;
    post_telling(count, call, [call, page = std::move(found)] {
      if (!page) return call->respond(answer_of(page.error()));
      nlohmann::ordered_json body{{"groups", page->groups}, {"next", nullptr}};
      if (!page->next.empty()) body["next"] = page->next;
      call->respond(json_answer(body));
    });
  });
}

}  // namespace

void add_kind_routes(router& routes, const std::shared_ptr<node>& running) {
  const auto add = [&](const char* method, const char* path, decltype(&put_group) handle) {
    routes.add(method, path, [running, handle](const exchange_ptr& call, const std::string& name) {
      handle(call, *running, name);
    });
  };
  /// PUT /admin/v1/groups/{group}
  /// Creates a [kind's group](docs/concepts/groups.md#kinds) unless it exists. It responds once the
  /// group accepts commands, with `created`, its `id` as text and its `exact_name`. Takes
  /// `timeout_ms`, by default 30 s. With `If-None-Match: *` or an `Idempotency-Key`, a taken name
  /// gives 412 and `duplicate_group`, unless that key has created the group.
  add("PUT", "/admin/v1/groups/{group}", put_group);
  /// GET /admin/v1/groups/{group}/id
  /// Returns the `id` and `exact_name` of a kind's group.
  add("GET", "/admin/v1/groups/{group}/id", get_id);
  /// DELETE /admin/v1/groups/{group}
  /// Removes a kind's group with the permissions that name it, and takes `timeout_ms`. Otherwise it
  /// erases an unregistered group on every node, and fails with `refused` if a node registers it or
  /// is down. Repeat it after `outcome_unknown`.
  add("DELETE", "/admin/v1/groups/{group}", delete_group);
  /// GET /admin/v1/kinds/{kind}/groups
  /// Returns a page of the names as `groups`. Takes `limit`, and `after` from the previous page's
  /// `next`.
  add("GET", "/admin/v1/kinds/{kind}/groups", list_kind);
  /// PUT /admin/v1/kinds/{kind}/placement
  /// With `{"replicas":3,"zones":["fra"],"one_per_zone":false}`, replaces the kind's
  /// [replicas and zones](docs/concepts/groups.md#replicas-and-zones). A missing field restricts
  /// nothing. Takes `timeout_ms`.
  add("PUT", "/admin/v1/kinds/{kind}/placement", put_kind_placement);
  /// GET /admin/v1/kinds/{kind}/quota
  /// POST /admin/v1/kinds/{kind}/quota
  /// GET /admin/v1/groups/{group}/quota
  /// POST /admin/v1/groups/{group}/quota
  /// These show or change the [quota](docs/reference/http.md#quotas) of a kind, or of one of its
  /// groups. `POST` changes the limits that its body has, such as `{"size_max":1048576}`. All
  /// return `size_max` and `write_rate_max`, and take `timeout_ms`.
  for (const auto* method : {"GET", "POST"}) {
    add(method, "/admin/v1/kinds/{kind}/quota", handle_quota);
    add(method, "/admin/v1/groups/{group}/quota", handle_quota);
  }
}

}  // namespace troupe::http
