#include "apps/ctl/discovery.hpp"

#include <algorithm>
#include <future>
#include <map>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

#include "apps/ctl/endpoints.hpp"
#include "codec/address.hpp"
#include "codec/bounded_json.hpp"
#include "codec/same_address.hpp"

namespace troupe::apps {
namespace {

constexpr const char* identity_target = "/admin/v1/node";
/// For an advertised address to show that a server listens there.
constexpr std::chrono::milliseconds probe_timeout{2'000};
constexpr std::size_t parallel_probes_max = 32;
/// A node that has just started contacts one other node every 2 s.
constexpr std::chrono::milliseconds first_contact_timeout{5'000};
constexpr std::chrono::milliseconds first_contact_poll_interval{250};

/// What an endpoint says about itself.
struct node_identity {
  std::string endpoint;
  std::string problem{};  ///< if not empty, the rest is unknown
  std::uint64_t id = 0;
  std::string cluster{};
  std::map<std::uint64_t, std::string> members{};  ///< their peer addresses
  bool is_open = false;                            ///< it responded without a token

  /// Empty for a node that was removed.
  [[nodiscard]] std::string peer_address() const {
    return members.contains(id) ? members.at(id) : std::string();
  }
};

/// A node's HTTP address, as another node lists it.
struct listed_address {
  std::string address;
  /// UP if the two exchange reports at this address. STARTING if they have not tried yet, or if the
  /// node has announced no address and this one is a guess.
  std::string state;
};
using listed_addresses = std::map<std::uint64_t, listed_address>;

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
  const auto shown = fetch_json(client, endpoint, identity_target, client.read_timeout());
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

/// The status of a request without a token; 0 if there is no response.
int anonymous_status(cluster_client client, const std::string& endpoint) {
  client.use_token({});
  const auto tried = client.ask(endpoint, {"GET", identity_target, {}, {}}, client.read_timeout());
  return tried ? static_cast<int>(tried->status) : 0;
}

/// Another server may have taken over the address. It gets the token only if it responds as Troupe
/// does and demands one. Only TLS can expose a server that imitates that.
node_identity identify_advertised(const cluster_client& client, const std::string& endpoint) {
  auto anonymous = client;
  anonymous.use_token({});
  const auto live =
      fetch_json(anonymous, endpoint, "/health/live", std::min(client.timeout(), probe_timeout));
  if (!live) return {endpoint, live.error()};
  if (!live->contains("status") || live->at("status") != "live") {
    return {endpoint, endpoint + ": not a Troupe node"};
  }
  const auto status = client.has_token() ? anonymous_status(client, endpoint) : 0;
  const bool sends_token = status == 401 || status == 403;
  auto found = identify(sends_token ? client : anonymous, endpoint);
  found.is_open = !sends_token;
  return found;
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
raft::expected<listed_addresses, std::string> http_addresses(const cluster_client& client,
                                                             const node_identity& source) {
  // Every node has this route, with or without the Nacos module.
  const auto shown =
      fetch_json(client, source.endpoint, "/nacos/v1/core/cluster/nodes", client.read_timeout());
  if (!shown) return raft::unexpected("its HTTP address is unknown: " + shown.error());
  listed_addresses all;
  try {
    for (const auto& node : shown->at("data")) {
      const auto id = node.at("extendInfo").at("nodeId").get<std::uint64_t>();
      const auto address = node.at("address").get<std::string>();
      if (!source.members.contains(id) || !codec::split_address(address)) continue;
      all[id] = {address, node.at("state").get<std::string>()};
    }
  } catch (const nlohmann::json::exception&) {
    return raft::unexpected("its HTTP address is unknown: " + source.endpoint + " lists none");
  }
  return all;
}

/// With a token, waits until `source` has tried each address, but not beyond `deadline`.
raft::expected<listed_addresses, std::string> tried_addresses(
    const cluster_client& client, const node_identity& source,
    cluster_client::clock::time_point deadline) {
  const auto is_untried = [&source](const auto& node) {
    return node.first != source.id && node.second.state == "STARTING";
  };
  for (;; std::this_thread::sleep_for(first_contact_poll_interval)) {
    auto all = http_addresses(client, source);
    const bool waits = all && client.has_token() && std::ranges::any_of(*all, is_untried);
    if (!waits || cluster_client::clock::now() >= deadline) return all;
  }
}

/// Empty if the token may go to this address of node `id`, which the user has not named.
std::string why_no_token_for(std::uint64_t id, const listed_address& listed,
                             const node_identity& source) {
  if (!source.endpoint.starts_with(tls_scheme) && codec::is_local_address(source.endpoint) &&
      !codec::is_local_address(listed.address)) {
    return "the token would leave this machine without TLS";
  }
  if (id == source.id || listed.state == "UP") return {};
  return "node " + std::to_string(source.id) + " is not in contact with it";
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
  const auto deadline =
      cluster_client::clock::now() + std::min(client.timeout(), first_contact_timeout);
  for (const auto& source : sources) {
    const auto addresses = tried_addresses(client, source, deadline);
    if (!addresses) {
      for (const auto& member : source.members) nodes.at(member.first).problem = addresses.error();
      continue;
    }
    const auto own = addresses->contains(source.id) ? addresses->at(source.id).address : "";
    const std::string scheme(source.endpoint.starts_with(tls_scheme) ? tls_scheme : "");
    for (const auto& [id, listed] : *addresses) {
      const auto& address = listed.address;
      const auto objection = client.has_token() ? why_no_token_for(id, listed, source) : "";
      if (codec::is_local_address(address) && !is_on_this_machine(id, source, own)) {
        nodes.at(id).problem = "it serves HTTP at " + address + ", only for its own machine";
      } else if (!objection.empty()) {
        nodes.at(id).problem = std::string(address).append(" was not tried: ").append(objection);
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
    const bool lacks_accounts = found.is_open && client.has_token() &&
                                anonymous_status(client, named.source->endpoint) != 200;
    if (!found.problem.empty()) {
      expected.problem = found.problem;
    } else if (lacks_accounts || !is_same_cluster(*named.source, found) ||
               !nodes.contains(found.id)) {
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
