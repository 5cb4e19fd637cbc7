#include "server/options_table.hpp"

#include <cctype>

namespace troupe::apps {
namespace {

constexpr char newest_level_text[] = {'0' + static_cast<char>(codec::newest_group_level), '\0'};
static_assert(newest_level_text[0] <= '9');

using outcome = raft::expected<void, std::string>;
using o = trouped_options;

constexpr const char* node = "Node and cluster";
constexpr const char* addresses = "Addresses";
constexpr const char* leaders = "Leaders";
constexpr const char* logs = "Raft log and snapshots";
constexpr const char* access = "Authentication";
constexpr const char* encryption = "TLS";
constexpr const char* process = "Process";

template <auto Field>
outcome number(const setting& self, o& options, const std::string& text) {
  return store(parse_quantity(text, self.more.counted_in, self.more.least, self.more.most),
               options.*Field);
}

outcome held_level(const setting& self, o& options, const std::string& text) {
  const auto stored = number<&o::level_max>(self, options, text);
  if (stored) return {};
  return raft::unexpected(stored.error() +
                          "; this version runs at no other feature level, so change or remove it");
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
    return raft::unexpected<std::string>("must not contain a NUL byte");
  }
  return text;
}

template <auto Field>
outcome words(const setting&, o& options, const std::string& text) {
  return store(parse_words(text), options.*Field);
}

template <auto Field, auto Settings = &o::tls>
outcome tls_path(const setting&, o& options, const std::string& text) {
  return store(parse_words(text), (options.*Settings).*Field);
}

outcome tls_mode_or_off(const setting&, o& options, const std::string& text) {
  constexpr std::size_t off = 4;
  const auto mode = parse_choice(text, {"accept", "dial", "nodes", "all", "off"});
  options.is_tls_turned_off = mode && *mode == off;
  if (options.is_tls_turned_off) return {};
  return store(mode, options.tls.mode);
}

const setting settings[] = {
    {node,
     "node-id",
     "N",
     nullptr,
     "ID of this node; a removed ID may return with an empty data directory",
     number<&o::node_id>,
     {.least = 1, .most = node_id_max}},
    {node, "cluster", "NAME", "troupe", "cluster name; nodes with another name are rejected",
     [](auto&, auto& options, auto& text) {
       return store(parse_cluster_name(text), options.cluster);
     }},
    {node, "members", "LIST", nullptr,
     "peer addresses of all nodes, including this one: 1=host:port,2=host:port,3=host:port",
     [](auto&, auto& options, auto& text) { return store(parse_members(text), options.members); }},
    {node, "join", "", "false",
     "never found a cluster: start without data and wait for \"troupectl member add\"",
     toggle<&o::join>},
    {node,
     "begin-incomplete",
     "",
     "false",
     "found a new cluster although a minority of --members does not respond",
     toggle<&o::begin_incomplete>,
     {.waives_check = true}},
    {node, "data-dir", "DIR", nullptr, "data directory of this node; created if it is missing",
     words<&o::data_dir>},
    {node,
     "level-max",
     "N",
     newest_level_text,
     "keeps a rollback possible: the feature level stays at N until troupectl finish-upgrade",
     held_level,
     {.least = static_cast<std::uint64_t>(codec::oldest_live_level),
      .most = static_cast<std::uint64_t>(codec::newest_group_level)}},
    {node,
     "zone",
     "NAME",
     "",
     "rack or availability zone of this node; placement spreads each group's voters over zones",
     [](auto&, auto& options, auto& text) { return store(parse_cluster_name(text), options.zone); },
     {.otherwise = "none"}},
    {node,
     "weight",
     "N",
     "1",
     "relative capacity of this node; placement assigns replicas in proportion to it",
     number<&o::weight>,
     {.least = 1, .most = 1'000}},

    {addresses,
     "listen",
     "HOST:PORT",
     "",
     "listen address for peers and native clients",
     address<&o::listen>,
     {.otherwise = "this node's address in --members"}},
    {addresses, "http", "HOST:PORT", "127.0.0.1:8101", "listen address for HTTP",
     address<&o::http>},
    {addresses,
     "http-advertise",
     "HOST:PORT",
     "",
     "address at which clients and other nodes reach this node's HTTP port",
     address<&o::http_advertise>,
     {.otherwise = "--http; a wildcard host is replaced by this node's host in --members"}},
    {addresses,
     "http-hosts",
     "HOSTS",
     "",
     "further host names by which clients reach a node on loopback without --auth; * is any name",
     [](auto&, auto& options, auto& text) {
       return store(parse_host_names(text), options.http_hosts);
     },
     {.otherwise = "private names and this node's own"}},
    {addresses,
     "http-origins",
     "ORIGINS",
     "",
     "origins of web pages that may sign in and call actors, such as https://app.example.com",
     [](auto&, auto& options, auto& text) {
       return store(parse_origins(text), options.http_origins);
     },
     {.otherwise = "none"}},
    {addresses,
     "http-connections-max",
     "N",
     "20000",
     "maximum number of HTTP connections",
     number<&o::http_connections_max>,
     {.least = 1, .most = 1'000'000}},
    {addresses,
     "client-connections-max",
     "N",
     "4096",
     "maximum number of native client connections; peers do not count",
     number<&o::client_connections_max>,
     {.least = 1, .most = 1'000'000}},
    {addresses,
     "insecure-listen",
     "",
     "false",
     "allow listening beyond loopback without TLS or without authentication",
     toggle<&o::insecure_listen>,
     {.waives_check = true}},
    {addresses, "development", "", "false",
     "let a worker extend its schema without a new version; loopback only",
     toggle<&o::development>},

    {leaders,
     "election-timeout-ms",
     "N",
     "1000",
     "time without a heartbeat after which followers start an election",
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
     "election priority, 4 is the highest; each step below 4 waits one more election timeout",
     number<&o::election_priority>,
     {.least = 1, .most = 4}},
    {leaders,
     "quiesce-after-ms",
     "N",
     "500",
     "idle time after which a group stops sending heartbeats; 0: never",
     number<&o::quiesce_after_ms>,
     {.least = 0, .most = 86'400'000, .counted_in = unit::milliseconds}},
    {leaders,
     "disk-stall-max-ms",
     "N",
     "1000",
     "transfer leadership when one log write takes longer than this; 0: never",
     number<&o::disk_stall_max_ms>,
     {.least = 0, .most = 86'400'000, .counted_in = unit::milliseconds}},
    {leaders, "lease-reads", "", "false",
     "serve reads under a leader lease, without a heartbeat round; needs clocks that run at the "
     "same rate, and the same setting on every node",
     toggle<&o::lease_reads>},

    {logs,
     "log-entries-max",
     "N",
     "200000",
     "compact a group's log when it has more entries than this; 5% of this number are kept, and "
     "those that another member is missing",
     number<&o::log_entries_max>,
     {.least = 1'000, .most = 1'000'000'000}},
    {logs,
     "log-mib-max",
     "N",
     "256",
     "also compact a group's log when it is larger than this many MiB",
     number<&o::log_mib_max>,
     {.least = 1, .most = 65'536, .counted_in = unit::mib}},
    {logs,
     "node-log-mib-max",
     "N",
     "4096",
     "also compact the largest logs when those of all groups together exceed this many MiB",
     number<&o::node_log_mib_max>,
     {.least = 1, .most = 1'048'576, .counted_in = unit::mib}},
    {logs,
     "snapshot-mib-per-second",
     "N",
     "64",
     "rate limit for all snapshots that this node sends",
     number<&o::snapshot_mib_per_second>,
     {.least = 1, .most = 65'536, .counted_in = unit::mib_per_second}},

    {access, "auth", "", "false",
     "require an account on all ports; without it, every request is allowed", toggle<&o::auth>},
    {access,
     "auth-clients",
     "",
     "",
     "require an account for native clients at --listen: an administrator, or a user with @actor: "
     "or @group: permissions",
     toggle<&o::auth_clients>,
     {.otherwise = "the value of --auth"}},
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
     "lifetime of an access token in seconds",
     number<&o::auth_token_seconds>,
     {.least = 60, .most = 31'536'000, .counted_in = unit::seconds}},
    {access,
     "auth-identity-key",
     "HEADER",
     "",
     "HTTP header with which nodes authenticate to each other",
     [](auto&, auto& options, auto& text) {
       return store(parse_header_name(text), options.auth_identity_key);
     },
     {.otherwise = "none; --auth needs it"}},
    {access,
     "auth-identity-value",
     "TEXT",
     "",
     "value of that header, which nodes also prove to each other at --listen: a secret, the same "
     "on every node",
     words<&o::auth_identity_value>,
     {.otherwise = "none; --auth needs it", .is_secret = true}},
    {access,
     "auth-identity-previous",
     "TEXT",
     "",
     "second value that nodes accept from each other at --listen, while --auth-identity-value is "
     "being replaced",
     words<&o::auth_identity_previous>,
     {.otherwise = "none", .is_secret = true}},

    {encryption,
     "tls-certificate",
     "FILE",
     "",
     "certificate of this node, PEM; enables TLS on all ports; reloaded when it changes",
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
     "CA certificates for the nodes' certificates, PEM",
     tls_path<&actors::tls_settings::authority>,
     {.otherwise = "none; TLS needs it"}},
    {encryption,
     "tls-public-certificate",
     "FILE",
     "",
     "second certificate, for the HTTP and gRPC ports, PEM; needs no clientAuth; reloaded when it "
     "changes",
     tls_path<&actors::tls_settings::certificate, &o::public_tls>,
     {.otherwise = "--tls-certificate serves all ports"}},
    {encryption,
     "tls-public-key",
     "FILE",
     "",
     "private key of the second certificate, PEM, without a passphrase",
     tls_path<&actors::tls_settings::key, &o::public_tls>,
     {.otherwise = "none; --tls-public-certificate needs it"}},
    {encryption,
     "tls-public-authority",
     "FILE",
     "",
     "CA certificates for the second certificate, PEM; trusted only for other nodes' HTTP ports",
     tls_path<&actors::tls_settings::authority, &o::public_tls>,
     {.otherwise = "the system's CAs"}},
    {encryption, "tls-mode", "MODE", "all",
     "accept: ports accept TLS and plain connections; dial: also connect to other nodes with TLS; "
     "nodes: require TLS from nodes; all: require it from clients too; off: no TLS, even if "
     "the node has had it",
     tls_mode_or_off},

    {process,
     "threads",
     "N",
     "0",
     "threads for actors, and above 1 as many for HTTP and gRPC; 0: half of the available cores",
     number<&o::threads>,
     {.least = 0, .most = 256}},
    {process,
     "client-memory-mib-max",
     "N",
     "0",
     "memory limit in MiB for client requests and unread responses; beyond it requests fail as "
     "overloaded; 0: 25% of the machine's or container's memory",
     number<&o::client_memory_mib_max>,
     {.least = 0, .most = 1'048'576, .counted_in = unit::mib}},
    {process, "log-level", "LEVEL", "info", "minimum log level: trace, debug, info, warn or error",
     [](auto&, auto& options, auto& text) {
       constexpr std::size_t warn = 3;
       auto level = parse_choice(text, {"trace", "debug", "info", "warn", "error"});
       if (!level && parse_choice(text, {"warning"})) level = warn;
       return store(std::move(level), options.log_level);
     }},
    {process, "log-format", "text|json", "text", "log format; one message per line",
     [](auto&, auto& options, auto& text) {
       return store(parse_choice(text, {"text", "json"}), options.log_format);
     }},
    {process,
     "log-file",
     "FILE",
     "",
     "file to which log messages are appended",
     words<&o::log_file>,
     {.otherwise = "stderr"}},
};

std::string range_of(const setting_details& more) {
  return std::to_string(more.least) + " to " + std::to_string(more.most);
}

}  // namespace

std::vector<setting> server_settings() {
  return {std::begin(settings), std::end(settings)};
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
