#include "server/options_table.hpp"

#include <cctype>

namespace troupe::apps {
namespace {

using outcome = raft::expected<void, std::string>;
using o = trouped_options;

constexpr const char* node = "Node and cluster";
constexpr const char* addresses = "Addresses";
constexpr const char* leaders = "Leaders";
constexpr const char* logs = "Raft log and snapshots";
constexpr const char* services = "Services and configurations";
constexpr const char* access = "Authentication";
constexpr const char* encryption = "TLS";
constexpr const char* process = "Process";

/// Moves a parsed value into its field, a reason to the caller.
template <class T, class Field>
outcome store(parsed<T> value, Field& field) {
  if (!value) return raft::unexpected<std::string>(value.error());
  field = static_cast<Field>(*std::move(value));
  return {};
}

template <auto Field>
outcome number(const setting& self, o& options, const std::string& text) {
  return store(parse_quantity(text, self.more.counted_in, self.more.least, self.more.most),
               options.*Field);
}

template <auto Field>
outcome toggle(const setting&, o& options, const std::string& text) {
  return store(parse_switch(text), options.*Field);
}

template <auto Field>
outcome address(const setting&, o& options, const std::string& text) {
  return store(parse_address(text), options.*Field);
}

parsed<std::string> parse_words(const std::string& text) {
  if (text.empty()) return raft::unexpected<std::string>("must not be empty");
  // The system would open what stands before it.
  if (text.find('\0') != std::string::npos) {
    return raft::unexpected<std::string>("must not hold a NUL byte");
  }
  return text;
}

template <auto Field>
outcome words(const setting&, o& options, const std::string& text) {
  return store(parse_words(text), options.*Field);
}

template <auto Field>
outcome tls_path(const setting&, o& options, const std::string& text) {
  return store(parse_words(text), options.tls.*Field);
}

const setting settings[] = {
    {node,
     "node-id",
     "N",
     nullptr,
     "id of this node; never used again for another one",
     number<&o::node_id>,
     {.least = 1, .most = node_id_max}},
    {node, "cluster", "NAME", "troupe", "name of the cluster; nodes of other clusters are refused",
     [](auto&, auto& options, auto& text) {
       return store(parse_cluster_name(text), options.cluster);
     }},
    {node, "members", "LIST", nullptr,
     "peer addresses of all nodes, this one included: 1=host:port,2=host:port,3=host:port",
     [](auto&, auto& options, auto& text) { return store(parse_members(text), options.members); }},
    {node, "join", "", "false",
     "never found a cluster: start without data and wait for \"troupectl member add\"",
     toggle<&o::join>},
    {node, "begin-incomplete", "", "false",
     "found a new cluster although a minority of --members does not respond",
     toggle<&o::begin_incomplete>},
    {node, "data-dir", "DIR", nullptr, "directory of this node alone; made when it is missing",
     words<&o::data_dir>},
    {node,
     "level-max",
     "N",
     "2",
     "highest feature level that groups may use; keep the old one while a rollback must work",
     number<&o::level_max>,
     {.least = 0, .most = static_cast<std::uint64_t>(codec::newest_group_level)}},

    {addresses,
     "listen",
     "HOST:PORT",
     "",
     "where peers and native clients connect",
     address<&o::listen>,
     {.otherwise = "own address in --members"}},
    {addresses, "http", "HOST:PORT", "127.0.0.1:8101", "where HTTP is served", address<&o::http>},
    {addresses,
     "http-advertise",
     "HOST:PORT",
     "",
     "where others reach HTTP on this node",
     address<&o::http_advertise>,
     {.otherwise = "--http, with the own host of --members where that is a wildcard"}},
    {addresses,
     "grpc",
     "HOST:PORT",
     "",
     "where clients of Nacos 2 and later connect; they look for it 1000 above the port of HTTP",
     address<&o::grpc>,
     {.otherwise = "--http, 1000 ports above; where that port is taken the node does without"}},
    {addresses,
     "http-connections-max",
     "N",
     "20000",
     "HTTP connections at a time",
     number<&o::http_connections_max>,
     {.least = 1, .most = 1'000'000}},
    {addresses,
     "client-connections-max",
     "N",
     "4096",
     "connections of native clients at a time; the other nodes have places beside them",
     number<&o::client_connections_max>,
     {.least = 1, .most = 1'000'000}},
    {addresses, "insecure-listen", "", "false",
     "allow --listen, --http and --grpc beyond loopback without TLS or without authentication",
     toggle<&o::insecure_listen>},

    {leaders,
     "election-timeout-ms",
     "N",
     "1000",
     "time without a heartbeat until followers elect another leader",
     number<&o::election_timeout_ms>,
     {.least = 100, .most = 60'000, .counted_in = unit::milliseconds}},
    {leaders,
     "heartbeat-ms",
     "N",
     "100",
     "time between heartbeats; less than half of the election timeout",
     number<&o::heartbeat_ms>,
     {.least = 1, .most = 30'000, .counted_in = unit::milliseconds}},
    {leaders,
     "election-priority",
     "N",
     "4",
     "who leads first: 4 first, 1 last; each step below 4 waits one election timeout more",
     number<&o::election_priority>,
     {.least = 1, .most = 4}},
    {leaders,
     "quiesce-after-ms",
     "N",
     "500",
     "a group that was idle for this long sends no heartbeats until it has work; 0: never",
     number<&o::quiesce_after_ms>,
     {.least = 0, .most = 86'400'000, .counted_in = unit::milliseconds}},
    {leaders,
     "disk-stall-max-ms",
     "N",
     "1000",
     "a node hands its groups over when one write to its log takes longer; 0: never",
     number<&o::disk_stall_max_ms>,
     {.least = 0, .most = 86'400'000, .counted_in = unit::milliseconds}},
    {leaders, "lease-reads", "", "false",
     "leaders answer reads without asking the others while their lease lasts; needs clocks that "
     "run "
     "at the same rate, and the same setting on every node",
     toggle<&o::lease_reads>},

    {logs,
     "log-entries-max",
     "N",
     "200000",
     "the log of a group is cut when it has more entries, down to a twentieth of this",
     number<&o::log_entries_max>,
     {.least = 1'000, .most = 1'000'000'000}},
    {logs,
     "log-mib-max",
     "N",
     "256",
     "the log of a group is also cut when it takes more MiB",
     number<&o::log_mib_max>,
     {.least = 1, .most = 65'536, .counted_in = unit::mib}},
    {logs,
     "snapshot-mib-per-second",
     "N",
     "64",
     "how fast a snapshot is sent to a follower",
     number<&o::snapshot_mib_per_second>,
     {.least = 1, .most = 65'536, .counted_in = unit::mib_per_second}},

    {services,
     "health-probes-max",
     "N",
     "512",
     "health checks of instances under way at a time",
     number<&o::health_probes_max>,
     {.least = 1, .most = 16'384}},
    {services,
     "health-probes-per-host-max",
     "N",
     "64",
     "health checks under way at a time to one host",
     number<&o::health_probes_per_host_max>,
     {.least = 1, .most = 16'384}},
    {services,
     "push-subscriptions-max",
     "N",
     "200000",
     "pairs of client and service that are told of changes over UDP",
     number<&o::push_subscriptions_max>,
     {.least = 1, .most = 10'000'000}},
    {services,
     "ephemeral-grace-ms",
     "N",
     "60000",
     "how long the ephemeral instances of a node stay that no other node hears any more; their "
     "clients register elsewhere meanwhile",
     number<&o::ephemeral_grace_ms>,
     {.least = 1'000, .most = 3'600'000}},
    {services,
     "config-history-days",
     "N",
     "30",
     "days that old versions of configurations are kept",
     number<&o::config_history_days>,
     {.least = 1, .most = 3'650, .counted_in = unit::days}},

    {access, "auth", "", "false", "HTTP needs a user or a token; without it everybody may do all",
     toggle<&o::auth>},
    {access, "auth-clients", "", "false",
     "native clients at --listen need an administrator, too; clients of earlier versions cannot "
     "say "
     "who they are",
     toggle<&o::auth_clients>},
    {access,
     "auth-token-key",
     "BASE64",
     "",
     "key that signs access tokens: Base64 of 32 bytes or more, the same on every node",
     words<&o::auth_token_key>,
     {.otherwise = "none; --auth needs it", .is_secret = true}},
    {access,
     "auth-token-seconds",
     "N",
     "18000",
     "seconds that an access token is valid",
     number<&o::auth_token_seconds>,
     {.least = 60, .most = 31'536'000, .counted_in = unit::seconds}},
    {access,
     "auth-identity-key",
     "HEADER",
     "",
     "HTTP header by which the nodes know each other",
     [](auto&, auto& options, auto& text) {
       return store(parse_header_name(text), options.auth_identity_key);
     },
     {.otherwise = "none; --auth needs it"}},
    {access,
     "auth-identity-value",
     "TEXT",
     "",
     "value of that header: a secret, the same on every node",
     words<&o::auth_identity_value>,
     {.otherwise = "none; --auth needs it", .is_secret = true}},

    {encryption,
     "tls-certificate",
     "FILE",
     "",
     "certificate of this node, PEM; turns TLS on at all ports; reloaded when it changes",
     tls_path<&actors::tls_settings::certificate>,
     {.otherwise = "no TLS"}},
    {encryption,
     "tls-key",
     "FILE",
     "",
     "private key of that certificate, PEM, without a passphrase",
     tls_path<&actors::tls_settings::key>,
     {.otherwise = "none; TLS needs it"}},
    {encryption,
     "tls-authority",
     "FILE",
     "",
     "authorities that sign the certificates of nodes, PEM",
     tls_path<&actors::tls_settings::authority>,
     {.otherwise = "none; TLS needs it"}},
    {encryption, "tls-mode", "MODE", "all",
     "accept: ports take TLS and plain connections; dial: other nodes are dialed with TLS, too; "
     "nodes: nodes need TLS; all: clients need it, too",
     [](auto&, auto& options, auto& text) {
       return store(parse_choice(text, {"accept", "dial", "nodes", "all"}), options.tls.mode);
     }},

    {process,
     "threads",
     "N",
     "0",
     "threads for all sockets and actors; 0: half of the cores that it may use",
     number<&o::threads>,
     {.least = 0, .most = 256}},
    {process,
     "client-memory-mib-max",
     "N",
     "0",
     "MiB that requests of clients, and answers that they have not read, take together; beyond it "
     "requests are overloaded; 0: a quarter of the memory of the machine or container",
     number<&o::client_memory_mib_max>,
     {.least = 0, .most = 1'048'576, .counted_in = unit::mib}},
    {process, "log-level", "LEVEL", "info",
     "least severe messages that are logged: trace, debug, info, warn or error",
     [](auto&, auto& options, auto& text) {
       constexpr std::size_t warn = 3;
       auto level = parse_choice(text, {"trace", "debug", "info", "warn", "error"});
       if (!level && parse_choice(text, {"warning"})) level = warn;
       return store(std::move(level), options.log_level);
     }},
    {process, "log-format", "text|json", "text", "form of messages, one a line",
     [](auto&, auto& options, auto& text) {
       return store(parse_choice(text, {"text", "json"}), options.log_format);
     }},
    {process,
     "log-file",
     "FILE",
     "",
     "file that messages are appended to",
     words<&o::log_file>,
     {.otherwise = "stderr"}},
};

std::string range_of(const setting_details& more) {
  return std::to_string(more.least) + " to " + std::to_string(more.most);
}

}  // namespace

std::span<const setting> all_settings() {
  return settings;
}

std::string help_of(const setting& s) {
  std::string notes = s.more.most > 0 ? range_of(s.more) : "";
  const auto add = [&notes](const std::string& note) {
    notes += (notes.empty() ? "" : "; ") + note;
  };
  if (s.fallback == nullptr) {
    add("required");
  } else if (*s.fallback == '\0') {
    add("default: " + std::string(s.more.otherwise));
  } else if (*s.value_name != '\0') {
    add("default " + std::string(s.fallback));
  }
  return notes.empty() ? s.help : std::string(s.help) + " (" + notes + ")";
}

std::string variable_of(const std::string& name) {
  std::string variable = "TROUPE_";
  for (const char c : name) {
    variable += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  }
  return variable;
}

}  // namespace troupe::apps
