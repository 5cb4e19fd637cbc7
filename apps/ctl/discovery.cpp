#include "apps/ctl/discovery.hpp"

#include <algorithm>
#include <future>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "apps/ctl/endpoints.hpp"
#include "codec/address.hpp"
#include "codec/bounded_json.hpp"
#include "codec/same_address.hpp"

namespace troupe::apps {
namespace {

/// For an advertised address to show that a server listens there.
constexpr std::chrono::milliseconds probe_timeout{2'000};
constexpr std::size_t parallel_probes_max = 32;

/// What an endpoint says about itself.
struct node_identity {
  std::string endpoint;
  std::string problem{};  ///< if not empty, the rest is unknown
  std::uint64_t id = 0;
  std::string cluster{};
  std::map<std::uint64_t, std::string> members{};  ///< their peer addresses

  /// Empty for a node that was removed.
  [[nodiscard]] std::string peer_address() const {
    return members.contains(id) ? members.at(id) : std::string();
  }
};

/// An HTTP address that `source` has for node `id`.
struct advertised_endpoint {
  std::uint64_t id = 0;
  const node_identity* source = nullptr;
};

raft::expected<nlohmann::json, std::string> fetch_json(const cluster_client& client,
                                                       const std::string& endpoint,
                                                       const char* target,
                                                       std::chrono::milliseconds timeout) {
  const http_request request{"GET", target, {}, {}};
  const auto answer = client.ask(endpoint, request, timeout);
  if (!answer) return raft::unexpected(answer.error().message);
  if (answer->status != 200) {
    return raft::unexpected(endpoint + ": " + failure_of(request, *answer).message);
  }
  auto body = read_json<nlohmann::json>(answer->body).value;
  if (!body.is_object()) return raft::unexpected(endpoint + ": not a Troupe node");
  return body;
}

node_identity identify(const cluster_client& client, const std::string& endpoint) {
  const auto shown = fetch_json(client, endpoint, "/admin/v1/node", client.read_timeout());
  if (!shown) return {endpoint, shown.error()};
  try {
    node_identity node{endpoint};
    shown->at("id").get_to(node.id);
    shown->at("cluster").get_to(node.cluster);
    for (const auto& member : shown->at("members")) {
      member.at("address").get_to(node.members[member.at("id").get<std::uint64_t>()]);
    }
    return node;
  } catch (const nlohmann::json::exception&) {
    return {endpoint, endpoint + ": not a Troupe node"};
  }
}

/// An advertised address may be outdated, and for a node that has announced none it is a guess. So
/// the token is sent only after the server there has responded as Troupe does.
node_identity identify_advertised(const cluster_client& client, const std::string& endpoint) {
  auto anonymous = client;
  anonymous.use_token({});
  const auto live =
      fetch_json(anonymous, endpoint, "/health/live", std::min(client.timeout(), probe_timeout));
  if (!live) return {endpoint, live.error()};
  if (!live->contains("status") || live->at("status") != "live") {
    return {endpoint, endpoint + ": not a Troupe node"};
  }
  return identify(client, endpoint);
}

/// In parallel, so that the timeouts of lost machines do not add up.
std::vector<node_identity> identify_all(const cluster_client& client,
                                        const std::vector<std::string>& endpoints,
                                        decltype(&identify) how) {
  std::vector<node_identity> all;
  while (all.size() < endpoints.size()) {
    std::vector<std::future<node_identity>> batch(
        std::min(endpoints.size() - all.size(), parallel_probes_max));
    for (std::size_t i = 0; i < batch.size(); ++i) {
      batch[i] = std::async(std::launch::async, how, std::cref(client), endpoints[all.size() + i]);
    }
    for (auto& each : batch) all.push_back(each.get());
  }
  return all;
}

/// The HTTP addresses of the members of `source`, by id.
raft::expected<std::map<std::uint64_t, std::string>, std::string> http_addresses(
    const cluster_client& client, const node_identity& source) {
  // Every release has this route, with or without the Nacos module. It lists the nodes by id.
  const auto shown = fetch_json(client, source.endpoint, "/nacos/v1/core/cluster/simple/nodes",
                                client.read_timeout());
  if (!shown) return raft::unexpected("its HTTP address is unknown: " + shown.error());
  const auto listed = shown->value("data", nlohmann::json());
  std::map<std::uint64_t, std::string> addresses;
  if (!listed.is_array() || listed.size() != source.members.size()) return addresses;
  auto next = listed.begin();
  for (const auto& [id, peer_address] : source.members) {
    const auto& address = *next++;
    if (address.is_string() && codec::split_address(address.get<std::string>())) {
      address.get_to(addresses[id]);
    }
  }
  return addresses;
}

/// A loopback address names a node only on that node's machine. We are there if we reached `source`
/// at the address that it advertises, and both nodes share a machine.
bool is_on_this_machine(std::uint64_t id, const node_identity& source,
                        const std::string& source_address) {
  std::string_view reached = source.endpoint;
  if (reached.starts_with(tls_scheme)) reached.remove_prefix(tls_scheme.size());
  const auto& its = source.members.at(id);
  return codec::is_local_address(reached) && codec::is_same_address(reached, source_address) &&
         (codec::is_local_address(its) || codec::is_same_host(its, source.peer_address()));
}

/// By endpoint. Notes in `nodes` why one has none.
std::map<std::string, advertised_endpoint> advertised_endpoints(
    const cluster_client& client, const std::vector<node_identity>& sources,
    std::map<std::uint64_t, discovered_node>& nodes) {
  std::map<std::string, advertised_endpoint> all;
  for (const auto& source : sources) {
    const auto addresses = http_addresses(client, source);
    if (!addresses) {
      for (const auto& member : source.members) nodes.at(member.first).problem = addresses.error();
      continue;
    }
    const auto own = addresses->contains(source.id) ? addresses->at(source.id) : std::string();
    const std::string scheme(source.endpoint.starts_with(tls_scheme) ? tls_scheme : "");
    for (const auto& [id, address] : *addresses) {
      if (codec::is_local_address(address) && !is_on_this_machine(id, source, own)) {
        nodes.at(id).problem = "it serves HTTP at " + address + ", only for its own machine";
      } else {
        all.try_emplace(scheme + address, advertised_endpoint{id, &source});
      }
    }
  }
  return all;
}

/// Most clusters have the default name, so the members must overlap too.
bool is_same_cluster(const node_identity& a, const node_identity& b) {
  return a.cluster == b.cluster && std::ranges::any_of(a.members, [&b](const auto& member) {
           const auto other = b.members.find(member.first);
           return other != b.members.end() && codec::is_same_address(member.second, other->second);
         });
}

void add_advertised(cluster_client& client, const std::vector<node_identity>& given,
                    std::map<std::uint64_t, discovered_node>& nodes) {
  auto endpoints = client.endpoints();
  const auto advertised = advertised_endpoints(client, given, nodes);
  std::vector<std::string> unknown;
  for (const auto& [endpoint, named] : advertised) {
    if (std::ranges::count(endpoints, endpoint) == 0) unknown.push_back(endpoint);
  }
  for (const auto& found : identify_all(client, unknown, identify_advertised)) {
    const auto& named = advertised.at(found.endpoint);
    auto& expected = nodes.at(named.id);
    if (!found.problem.empty()) {
      expected.problem = found.problem;
    } else if (!is_same_cluster(*named.source, found) || !nodes.contains(found.id)) {
      expected.problem = found.endpoint + ": a node of another cluster";
    } else if (auto& node = nodes.at(found.id); node.endpoint.empty()) {
      endpoints.push_back(node.endpoint = found.endpoint);
    } else if (node.peer_address == found.peer_address()) {  // otherwise one is a copy of the other
      std::ranges::replace(endpoints, std::exchange(node.endpoint, found.endpoint), found.endpoint);
    }
  }
  client.use_endpoints(std::move(endpoints));
}

}  // namespace

std::vector<discovered_node> discover_nodes(cluster_client& client) {
  auto given = identify_all(client, client.endpoints(), identify);
  std::erase_if(given, [](const auto& node) { return !node.problem.empty(); });
  std::map<std::uint64_t, discovered_node> nodes;
  for (const auto& node : given) {
    for (const auto& [id, address] : node.members) {
      nodes.try_emplace(id, discovered_node{id, address, {}, "no endpoint reaches it"});
    }
  }
  for (const auto& node : given) {
    if (nodes.contains(node.id)) nodes.at(node.id) = {node.id, node.peer_address(), node.endpoint};
  }
  if (std::ranges::any_of(nodes, [](const auto& node) { return node.second.endpoint.empty(); })) {
    add_advertised(client, given, nodes);
  }
  std::vector<discovered_node> all;
  for (auto& [id, node] : nodes) {
    if (!node.endpoint.empty()) node.problem.clear();
    all.push_back(std::move(node));
  }
  return all;
}

}  // namespace troupe::apps
