// docs/specification/administration.md.
#include <array>
#include <cstdio>

#include "actors/gather.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/wording.hpp"
#include "codec/release.hpp"
#include "codec/unnamed_group.hpp"
#include "http/admin/group_batch.hpp"
#include "http/admin/group_description.hpp"
#include "http/admin/kind_sums.hpp"
#include "http/admin/membership_body.hpp"
#include "http/admin/missing_group.hpp"
#include "http/routes.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "http/wire/long_answer.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;
using directory_ptr = std::shared_ptr<groups::cluster_directory>;

response describe_node(const node_status& node) {
  json members = json::array();
  for (const auto& m : node.members) {
    members.push_back({{"id", m.id.value()}, {"address", m.peer_address}});
  }
  return json_answer({{"id", node.id.value()},
                      {"cluster", node.cluster},
                      {"incarnation", node.incarnation},
                      {"version", codec::release_version()},
                      {"commit", codec::release_commit()},
                      {"members", members}});
}

response describe_groups(const node_status& node, const kind_sums& kinds,
                         const directory_ptr& directory) {
  json groups = json::array();
  for (const auto& g : node.groups) groups.push_back(describe_group(node, g));
  json all{{"node", node.id.value()}, {"groups", groups}};
  for (const auto& g : node.unregistered) {
    all["unregistered"].push_back(describe_unregistered(node, g));
  }
  for (const auto& kept : node.unaccounted) {
    all["unknown"].push_back(
        {{"name", kept.name}, {"app", kept.app}, {"group_known", kept.is_group_known}});
  }
  for (const auto& [name, sum] : kinds) {
    all["kinds"].push_back({{"name", name},
                            {"replicas", sum.replicas},
                            {"led", sum.led},
                            {"leaderless", sum.leaderless},
                            {"with_problem", sum.with_problem}});
  }
  const auto mode = directory ? directory->mode() : placement::placement_mode::every_node;
  if (mode != placement::placement_mode::every_node) all["placement"] = name_of(mode);
  if (directory) {
    directory->read([&](const placement::directory& state) {
      if (state.has_members() && !state.apps.empty()) all["shards_follow_members"] = true;
    });
  }
  return json_answer(all);
}

/// None if the node has no replica of the group.
using group_finder = std::function<std::optional<json>(const node_status&)>;

/// Finds the group among those of the node, and shows it as `shape` does.
group_finder one_group(std::string name, json (*shape)(const node_status&, const group_status&)) {
  return [name = std::move(name), shape](const node_status& node) -> std::optional<json> {
    for (const auto& g : node.groups) {
      if (g.name == name) return shape(node, g);
    }
    return std::nullopt;
  };
}

/// Like one_group, but also finds an unregistered group, by its name or its placeholder.
group_finder any_group(const std::string& name) {
  return [name, id = codec::stored_id_of(name), registered = one_group(name, describe_group)](
             const node_status& node) -> std::optional<json> {
    for (const auto& g : node.unregistered) {
      if (g.id == id || g.stored.name == name) return describe_unregistered(node, g);
    }
    return registered(node);
  };
}

void show_group(const exchange_ptr& call, cluster_view& view, const directory_ptr& directory,
                const std::string& name, group_finder find) {
  const auto elsewhere = [name](const groups::group_route& route) {
    std::string nodes;
    for (const auto id : route.nodes) nodes.append(nodes.empty() ? "" : ", ").append(to_string(id));
    return answer_of(
        404, "no_replica",
        "this node has no replica of group " + name + "; ask one of the nodes " + nodes);
  };
  view.status_of(name, [=, find = std::move(find)](node_status node) {
    call->post([=, node = std::move(node)] {
      if (const auto shown = find(node)) return call->respond(json_answer(*shown));
      respond_for_missing_group(call, directory, name, elsewhere);
    });
  });
}

auto respond_with(const exchange_ptr& call, std::function<response(const node_status&)> shape) {
  return [call, shape = std::move(shape)](node_status status) {
    const auto groups = status.groups.size();
    post_telling(groups, call,
                 [call, shape, status = std::move(status)] { call->respond(shape(status)); });
  };
}

void list_local_groups(const exchange_ptr& call, cluster_view& view,
                       const directory_ptr& directory) {
  parameters query;
  const bool is_form = query.add_form(call->request().query);
  const auto kinds = is_form ? query.find("kinds").value_or("all") : "all";
  if (kinds != "all" && kinds != "summary") {
    return call->respond(invalid_argument("kinds: must be all or summary"));
  }
  const std::string kept(is_form ? query.find("with").value_or("") : "");
  view.status([call, directory, kept, is_summary = kinds == "summary"](node_status node) {
    auto sums = sum_up_kinds(node);
    if (is_summary) drop_ordinary_groups(node, kept);
    respond_with(call, [directory, sums = std::move(sums)](const node_status& shown) {
      return describe_groups(shown, sums, directory);
    })(std::move(node));
  });
}

/// Answers with `done`, or with the error.
std::function<void(const error&)> answer_with(const exchange_ptr& call, json done) {
  return [call, done = std::move(done)](const error& e) {
    call->post([call, done, e] {
      call->respond(e.code == error_code::ok ? json_answer(done) : answer_of(e));
    });
  };
}

/// {"to":"2"}; a number is understood too.
std::optional<std::string> read_target(std::string_view body) {
  const auto parsed = parse_json(body);
  if (!parsed.is_object() || !parsed.contains("to")) return std::nullopt;
  const auto& to = parsed["to"];
  if (to.is_string() && !to.get<std::string>().empty()) return to.get<std::string>();
  if (to.is_number_unsigned()) return std::to_string(to.get<std::uint64_t>());
  return std::nullopt;
}

void transfer(const exchange_ptr& call, cluster_view& view, const std::string& group) {
  const auto to = read_target(call->request().body);
  if (!to) {
    return call->respond(invalid_argument(
        "body: must be {\"to\":\"…\"} with a node id or a peer address (host:port)"));
  }
  view.transfer(group, *to, answer_with(call, {{"accepted", true}}));
}

void change_members(const exchange_ptr& call, cluster_view& view, const std::string& group) {
  auto wanted = read_membership(call->request().body);
  if (!wanted) return call->respond(invalid_argument(wanted.error()));
  view.change_members(group, std::move(*wanted), answer_with(call, {{"committed", true}}));
}

/// Hexadecimal: a number of 64 bits is more than JSON's readers agree on.
std::string hexadecimal(std::uint64_t value) {
  std::array<char, 17> text{};
  std::snprintf(text.data(), text.size(), "%016llx", static_cast<unsigned long long>(value));
  return text.data();
}

nlohmann::ordered_json describe_content(const group_content& found) {
  return {{"index", found.index.value()},
          {"term", found.term.value()},
          {"hash", hexadecimal(found.hash)}};
}

void show_content(const exchange_ptr& call, cluster_view& view, const std::string& group) {
  view.content(group, [call](const content_result& found) {
    auto shown = found ? json_answer(describe_content(*found)) : answer_of(found.error());
    call->post([call, shown = std::move(shown)] { call->respond(shown); });
  });
}

/// Leaves out the groups that this node has no replica of.
void show_contents(const exchange_ptr& call, cluster_view& view) {
  const auto names = group_names_in(call->request().body);
  if (!names) return call->respond(invalid_argument(names.error()));
  const actors::gather<nlohmann::json> all(
      [call](const nlohmann::json& groups) {
        call->post([call, shown = json_answer({{"groups", groups}})] { call->respond(shown); });
      },
      nlohmann::json::object());
  for (const auto& name : *names) {
    view.content(name, [all, name](const content_result& found) {
      if (!found && found.error().code == error_code::unknown_group) return;
      all.update([&](nlohmann::json& groups) {
        groups[name] = found ? nlohmann::json(describe_content(*found))
                             : nlohmann::json{{"message", found.error().message}};
      });
    });
  }
}

}  // namespace

void add_admin_routes(router& routes, const view_ptr& view, const directory_ptr& directory) {
  routes.add("GET", "/admin/v1/node", [view](const exchange_ptr& call, const std::string&) {
    view->status_of({}, respond_with(call, describe_node));
  });
  routes.add("GET", "/admin/v1/groups", [view, directory](const exchange_ptr& call, const auto&) {
    list_local_groups(call, *view, directory);
  });
  routes.add("GET", "/admin/v1/groups/{group}",
             [view, directory](const exchange_ptr& call, const std::string& group) {
               show_group(call, *view, directory, group, any_group(group));
             });
  routes.add("GET", "/admin/v1/groups/{group}/content",
             [view](const exchange_ptr& call, const std::string& group) {
               show_content(call, *view, group);
             });
  routes.add("POST", "/admin/v1/contents",
             [view](const exchange_ptr& call, const std::string&) { show_contents(call, *view); });
  routes.add("GET", "/admin/v1/groups/{group}/members",
             [view, directory](const exchange_ptr& call, const std::string& group) {
               show_group(call, *view, directory, group, one_group(group, describe_members));
             });
  routes.add("POST", "/admin/v1/groups/{group}/members",
             [view](const exchange_ptr& call, const std::string& group) {
               change_members(call, *view, group);
             });
  routes.add(
      "POST", "/admin/v1/groups/{group}/transfer",
      [view](const exchange_ptr& call, const std::string& group) { transfer(call, *view, group); });
}

}  // namespace troupe::http
