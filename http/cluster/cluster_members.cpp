#include "http/cluster/cluster_members.hpp"

#include "codec/address.hpp"
#include "http/dialect/nacos_version.hpp"
#include "http/wire/json_body.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

std::string peer_address_of(const node_status& node, raft::node_id id) {
  for (const auto& m : node.members) {
    if (m.id == id) return m.peer_address;
  }
  return {};
}

/// What is no address has no port.
codec::host_port parts_of(const std::string& address) {
  return codec::split_address(address).value_or(codec::host_port{address, {}});
}

/// An IPv6 address keeps its brackets: clients put the port after it.
void locate(cluster_member& m, const std::string& host, const std::string& port) {
  m.ip = codec::with_brackets(host);
  m.port = static_cast<std::uint16_t>(parse_number(port, 0, 65'535).value_or(0));
}

cluster_member member_of(const node_address& node, const own_view& own,
                         const server_directory& servers) {
  cluster_member m;
  m.node = node.id;
  m.peer_address = node.peer_address;
  m.version = nacos_version;
  const auto own_port = parts_of(own.http_address).port;
  if (node.id == own.status.id) {
    locate(m, parts_of(own.http_address).host, own_port);
    m.state = own.ready ? server_state::up : server_state::starting;
    m.refreshed_ms = own.now_ms;
    m.raft_metadata = raft_metadata_of(own.status);
    m.connections = own.connections;
    return m;
  }
  const auto known = servers.find(node.id);
  if (!known) {
    locate(m, parts_of(node.peer_address).host, own_port);
    return m;
  }
  const auto [host, port] = parts_of(known->address);
  locate(m, host, port);
  m.version = known->version;
  m.state = known->state;
  m.failures = known->failures;
  m.refreshed_ms = known->refreshed_ms;
  m.connections = known->connections;
  // Parsing straight into an ordered object takes quadratic time. The keys are sorted anyway.
  if (!known->raft_metadata.empty()) m.raft_metadata = json(parse_json(known->raft_metadata));
  return m;
}

}  // namespace

std::string cluster_member::address() const {
  return ip + ':' + std::to_string(port);
}

json cluster_member::describe() const {
  json extended = json::object();
  extended["lastRefreshTime"] = refreshed_ms;
  extended["raftPort"] = parts_of(peer_address).port;
  extended["raftAddress"] = peer_address;
  extended["nodeId"] = node.value();
  extended["readyToUpgrade"] = true;
  extended["version"] = version;
  if (connections) extended["connections"] = *connections;
  if (!raft_metadata.is_null()) extended["raftMetaData"] = raft_metadata;
  json out = json::object();
  out["ip"] = ip;
  out["port"] = port;
  out["state"] = name_of(state);
  out["extendInfo"] = std::move(extended);
  out["address"] = address();
  out["failAccessCnt"] = failures;
  out["abilities"] = {
      {"remoteAbility", {{"supportRemoteConnection", true}, {"grpcReportEnabled", false}}},
      {"configAbility", {{"supportRemoteMetrics", false}}},
      {"namingAbility", {{"supportJraft", true}}}};
  out["grpcReportEnabled"] = false;
  return out;
}

void ask_own_view(const std::shared_ptr<cluster_view>& view, const cluster_services& cluster,
                  std::function<void(own_view)> done) {
  view->status([view, cluster, done = std::move(done)](node_status status) {
    view->readiness([cluster, done, status = std::move(status)](const auto& reasons) {
      done({status, reasons.empty(), cluster.now_ms(), cluster.http_address,
            cluster.count_clients ? std::optional(cluster.count_clients()) : std::nullopt});
    });
  });
}

json raft_metadata_of(const node_status& node) {
  json::object_t groups;
  groups.reserve(node.groups.size());
  for (const auto& g : node.groups) {
    const bool known = g.available && !g.core.soft.leader.is_none() && !g.leader_address.empty();
    json members = json::array();
    for (const auto id : g.core.peers.members()) members.push_back(peer_address_of(node, id));
    json one = json::object();
    one["leader"] = known ? g.leader_address : "unknown";
    one["leaderKnown"] = known;
    one["raftGroupMember"] = std::move(members);
    one["term"] = g.core.soft.term.value();
    groups.emplace_back(g.name, std::move(one));  // operator[] would search all earlier groups
  }
  json out = json::object();
  out["metaDataMap"] = std::move(groups);
  return out;
}

std::vector<cluster_member> members_of(const own_view& own, const server_directory& servers) {
  std::vector<cluster_member> all;
  for (const auto& node : own.status.members) all.push_back(member_of(node, own, servers));
  return all;
}

cluster_member self_of(const own_view& own, const server_directory& servers) {
  return member_of({own.status.id, peer_address_of(own.status, own.status.id)}, own, servers);
}

}  // namespace troupe::http
