#include "server/options.hpp"

#include <unistd.h>

#include <algorithm>
#include <catch2/catch.hpp>
#include <cstdlib>
#include <fstream>

using namespace troupe;
using namespace troupe::apps;
using Catch::Matchers::Contains;

#include "nacos/module/settings.hpp"

namespace {

const std::vector<std::string> enough = {
    "--node-id", "2",         "--data-dir",
    "/tmp/node", "--members", "1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103"};

nacos_settings nacos;  ///< of the latest parse

raft::expected<trouped_options, early_exit> parse_all(std::vector<std::string> arguments) {
  std::vector<const char*> argv = {"trouped"};
  for (const auto& argument : arguments) argv.push_back(argument.c_str());
  program p{"trouped", "0.2.0"};
  nacos = {};
  for (auto& s : nacos.table()) p.settings.push_back(std::move(s));
  return parse(static_cast<int>(argv.size()), argv.data(), p);
}

raft::expected<trouped_options, early_exit> parse_with(const std::vector<std::string>& more) {
  auto arguments = enough;
  arguments.insert(arguments.end(), more.begin(), more.end());
  return parse_all(arguments);
}

std::string complaint_about(const std::vector<std::string>& more) {
  const auto options = parse_with(more);
  REQUIRE_FALSE(options);
  CHECK(options.error().exit_code == exit_bad_setting);
  const auto& text = options.error().text;
  CHECK(text.find('\n') == text.size() - 1);  // one line
  return text;
}

/// A variable for the life of a test.
class variable {
 public:
  variable(const char* name, const char* value) : name_(name) { setenv(name, value, 1); }
  ~variable() { unsetenv(name_); }
  variable(const variable&) = delete;
  variable& operator=(const variable&) = delete;

 private:
  const char* name_;
};

/// A configuration file for the life of a test.
class config_file {
 public:
  explicit config_file(const std::string& content) {
    close(mkstemp(path_.data()));
    std::ofstream(path_) << content;
  }
  ~config_file() { unlink(path_.c_str()); }
  config_file(const config_file&) = delete;
  config_file& operator=(const config_file&) = delete;
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_ = "/tmp/trouped_options_XXXXXX";
};

}  // namespace

TEST_CASE("what is not set has its documented default") {
  const auto options = parse_all(enough);
  REQUIRE(options);
  CHECK(options->node_id == raft::node_id{2});
  CHECK(options->cluster == "troupe");
  CHECK(options->members.size() == 3);
  CHECK(options->listen == "127.0.0.1:7102");
  CHECK(options->http == "127.0.0.1:8101");
  CHECK(options->http_connections_max == 20'000);
  CHECK(options->client_connections_max == 4'096);
  CHECK(options->client_memory_mib_max == 0);
  CHECK(options->data_dir == "/tmp/node");
  CHECK(options->log_format == log_format::text);
  CHECK(options->log_level == log_level::info);
  CHECK(options->log_file.empty());
  CHECK(options->election_timeout_ms == 1'000);
  CHECK(options->heartbeat_ms == 100);
  CHECK(options->threads == 0);
  CHECK(nacos.health_probes_max == 512);
  CHECK(nacos.health_probes_per_host_max == 64);
  CHECK(nacos.push_subscriptions_max == 200'000);
  CHECK(nacos.ephemeral_grace_ms == 60'000);
  CHECK_FALSE(options->insecure_listen);
  CHECK_FALSE(options->join);
  CHECK(options->election_priority == 4);
  CHECK(options->quiesce_after_ms == 500);
  CHECK(options->disk_stall_max_ms == 1'000);
  CHECK_FALSE(options->lease_reads);
}

TEST_CASE("a node may join, lead late, fall silent, read by lease and lead with a stalled disk") {
  const auto by_flags = parse_with({"--join", "--election-priority", "1", "--quiesce-after-ms",
                                    "5000", "--lease-reads", "--disk-stall-max-ms", "0"});
  const config_file file(
      "join = true\nelection-priority = 1\nquiesce-after-ms = 5000\nlease-reads = true\n"
      "disk-stall-max-ms = 0\n");
  const auto by_file = parse_with({"--config", file.path()});
  const variable join("TROUPE_JOIN", "true");
  const variable priority("TROUPE_ELECTION_PRIORITY", "1");
  const variable quiesce("TROUPE_QUIESCE_AFTER_MS", "5000");
  const variable stall("TROUPE_DISK_STALL_MAX_MS", "0");
  const variable leases("TROUPE_LEASE_READS", "yes");
  const auto by_environment = parse_with({});
  for (const auto* options : {&by_flags, &by_file, &by_environment}) {
    REQUIRE(*options);
    CHECK((*options)->join);
    CHECK((*options)->election_priority == 1);
    CHECK((*options)->quiesce_after_ms == 5'000);
    CHECK((*options)->disk_stall_max_ms == 0);
    CHECK((*options)->lease_reads);
  }
}

TEST_CASE("members are sorted by id") {
  const auto options =
      parse_with({"--members", "3=a:7103, 2=b:7102 ,1=[::1]:7101", "--listen", "127.0.0.1:7102"});
  REQUIRE(options);
  CHECK(options->members == std::vector<member_address>{{raft::node_id{1}, "[::1]:7101"},
                                                        {raft::node_id{2}, "b:7102"},
                                                        {raft::node_id{3}, "a:7103"}});
}

TEST_CASE("a flag goes before the environment, that before the file, that before the default") {
  const config_file file("log-level = \"warn\"\nheartbeat-ms = 50\nthreads = 3\n");
  const variable level("TROUPE_LOG_LEVEL", "error");
  const variable heartbeat("TROUPE_HEARTBEAT_MS", "60");
  const auto options = parse_with({"--config", file.path(), "--log-level", "debug"});
  REQUIRE(options);
  CHECK(options->log_level == log_level::debug);
  CHECK(options->heartbeat_ms == 60);
  CHECK(options->threads == 3);
}

TEST_CASE("a node can be set up by the file alone, in either form of a list") {
  for (const auto* members : {"members = 1=127.0.0.1:7101,2=127.0.0.1:7102",
                              "members = [\"1=127.0.0.1:7101\", \"2=127.0.0.1:7102\"]",
                              "members = \"1=127.0.0.1:7101,2=127.0.0.1:7102\""}) {
    const config_file file("# a node\nnode-id = 1\ndata-dir = \"/tmp/a node\"\n" +
                           std::string(members) + "\ninsecure-listen = true\n");
    const variable config("TROUPE_CONFIG", file.path().c_str());
    const auto options = parse_all({});
    REQUIRE(options);
    CHECK(options->data_dir == "/tmp/a node");
    CHECK(options->members.size() == 2);
    CHECK(options->insecure_listen);
  }
}

TEST_CASE("the last of a repeated flag counts") {
  const auto options = parse_with({"--threads", "4", "--threads", "5"});
  REQUIRE(options);
  CHECK(options->threads == 5);
}

TEST_CASE("an unknown key in the file is refused by name") {
  const config_file file("log-level = info\nelection-timeout = 5\n");
  CHECK_THAT(complaint_about({"--config", file.path()}),
             Contains("election-timeout in " + file.path()) && Contains("unknown setting"));
}

TEST_CASE("a section in the file is refused by name") {
  const config_file file("[raft]\nheartbeat-ms = 5\n");
  CHECK_THAT(complaint_about({"--config", file.path()}), Contains("raft.heartbeat-ms"));
}

TEST_CASE("a key that appears twice in the file is refused") {
  const config_file file("threads = 2\nlog-level = info\nthreads = 3\n");
  CHECK_THAT(complaint_about({"--config", file.path()}), Contains("threads in"));
}

TEST_CASE("a path with a NUL byte is refused, not cut there") {
  using namespace std::string_literals;
  const config_file file("log-file = \"/tmp/a\0b\"\n"s);
  CHECK_THAT(complaint_about({"--config", file.path()}), Contains("line 1, column 19"));
}

TEST_CASE("a directory, and what is no file with settings, is refused") {
  CHECK_THAT(complaint_about({"--config", "/tmp"}),
             Contains("--config is \"/tmp\": is a directory"));
  const config_file large(std::string((1U << 20U) + 1, '#'));
  CHECK_THAT(complaint_about({"--config", large.path()}), Contains("1 MiB"));
}

TEST_CASE("a file that is not UTF-8 is rejected with its name and the fix") {
  using namespace std::string_literals;
  for (const auto& bytes : {"\xFF\xFE#\0\n\0"s, "#\0\n\0"s, "threads = 3 # caf\xE9\n"s}) {
    const config_file file(bytes);
    CHECK_THAT(complaint_about({"--config", file.path()}),
               Contains(file.path() + ": line 1, column ") && Contains("save it as UTF-8"));
  }
}

TEST_CASE("a file may have a byte order mark and any line endings") {
  using namespace std::string_literals;
  const auto text = "log-level = \"warn\"\r\nthreads = 3\r\n"s;
  for (const auto& bytes : {text, "\xEF\xBB\xBF" + text, "log-level = warn\rthreads = 3"s}) {
    const config_file file(bytes);
    const auto options = parse_with({"--config", file.path()});
    REQUIRE(options);
    CHECK(options->log_level == log_level::warn);
    CHECK(options->threads == 3);
  }
}

TEST_CASE("names and words may be written in any case, values with units") {
  const config_file file(
      "NODE-ID = 2\nElection_Timeout_Ms: 5s\nAUTH = FALSE\nlog-level = INFO # usual\n"
      "log-mib-max = 1GiB\nsnapshot-mib-per-second = '32 MiB/s'\nconfig-history-days = 2d\n"
      "client-memory-mib-max = 64MiB\nhttp-connections-max = 30_000\nquiesce-after-ms = 0.5s\n"
      "TROUPE_DATA_DIR = /tmp/a node\nmembers = 1=127.0.0.1:7101 2 = 127.0.0.1:7102,\n"
      "insecure-listen\n");
  const variable quoted("TROUPE_HEARTBEAT_MS", "\"200ms\"\r");
  const auto refused = parse_all({"--config", file.path()});
  REQUIRE_FALSE(refused);
  CHECK_THAT(refused.error().text, Contains("members in " + file.path() + ":12"));
  const auto options =
      parse_all({"--config", file.path(), "--MEMBERS=1=127.0.0.1:7101 2 = 127.0.0.1:7102"});
  REQUIRE(options);
  CHECK(options->node_id == raft::node_id{2});
  CHECK(options->election_timeout_ms == 5'000);
  CHECK(options->log_mib_max == 1'024);
  CHECK(options->snapshot_mib_per_second == 32);
  CHECK(nacos.config_history_days == 2);
  CHECK(options->client_memory_mib_max == 64);
  CHECK(options->http_connections_max == 30'000);
  CHECK(options->quiesce_after_ms == 500);
  CHECK(options->heartbeat_ms == 200);
  CHECK(options->data_dir == "/tmp/a node");
  CHECK(options->members.size() == 2);
  CHECK(options->insecure_listen);
}

TEST_CASE("a secret stays as it is written, number signs in quotes included") {
  const config_file file(
      "auth = true\nauth-token-key = \"a2V5\"\nauth-identity-key = Troupe\n"
      "auth-identity-value = \"a#b, c \" # not of it\n");
  const auto options = parse_with({"--config", file.path()});
  REQUIRE(options);
  CHECK(options->auth_identity_value == "a#b, c ");
}

TEST_CASE("a complaint about the file names file, line, setting, value and fix") {
  const auto complaint = [](const std::string& content) {
    const config_file file(content);
    auto said = complaint_about({"--config", file.path()});
    const auto at = said.find(file.path());
    REQUIRE(at != std::string::npos);
    return said.replace(at, file.path().size(), "FILE");
  };
  CHECK(complaint("# a\n\nthreads = many\n") ==
        "trouped: threads in FILE:3 is \"many\": must be a whole number from 0 to 256\n");
  CHECK(complaint("\nelection-timeout = 5s\n") ==
        "trouped: election-timeout in FILE:2: unknown setting; did you mean "
        "election-timeout-ms?\n");
  CHECK(complaint("log-file = \"a\nthreads = 2\n") ==
        "trouped: FILE:1: the closing quote is missing in this line\n");
  CHECK(complaint("members = [\"1=a:1\",\n") == "trouped: FILE:1: the list is not closed; add ]\n");
}

TEST_CASE("a variable that is misspelt is told, and where a setting is missing that is why") {
  const variable misspelt("TROUPE_NODEID", "2");
  const variable of_kubernetes("TROUPE_PORT_8101_TCP_ADDR", "127.0.0.1");
  const auto options = parse_with({});
  REQUIRE(options);
  const std::string hint =
      "TROUPE_NODEID is not a setting and has no effect; did you mean TROUPE_NODE_ID?";
  CHECK(std::count(options->warnings.begin(), options->warnings.end(), hint) == 1);
  for (const auto& said : options->warnings) CHECK_THAT(said, !Contains("_TCP_"));
  const auto missing = parse_all({"--data-dir", "/tmp/node"});
  REQUIRE_FALSE(missing);
  CHECK_THAT(missing.error().text, Contains("--node-id is not set") && Contains(hint));
}

TEST_CASE("a flag with an empty value neither swallows the next flag nor waives a check") {
  for (const auto* flag : {"--log-file=", "--log-file", "--zone=", "--level-max="}) {
    CHECK_THAT(complaint_about({flag, "--join"}), Contains(" is \"\": must"));
  }
  CHECK_THAT(complaint_about({"--http=0.0.0.0:8101", "--insecure-listen="}), Contains("loopback"));
  const auto options = parse_with({"--begin-incomplete=", "--join="});
  REQUIRE(options);
  CHECK_FALSE(options->begin_incomplete);
  CHECK(options->join);
  const std::string warning = "--begin-incomplete= has an empty value, which counts as false";
  CHECK_THAT(options->warnings, Catch::Matchers::VectorContains(warning));
}

TEST_CASE("a level-max below the previous release's level is rejected, with the valid levels") {
  CHECK_THAT(complaint_about({"--level-max=6"}), Contains("7 to 8") && Contains("remove it"));
}

TEST_CASE("an empty variable is logged, and leaves the file's value in place") {
  const config_file file("level-max = 7\n");
  const variable level("TROUPE_LEVEL_MAX", "");
  const auto options = parse_with({"--config", file.path()});
  REQUIRE(options);
  CHECK(options->level_max == codec::group_level{7});
  const std::string warning = "TROUPE_LEVEL_MAX is empty and has no effect";
  CHECK_THAT(options->warnings, Catch::Matchers::VectorContains(warning));
}

TEST_CASE("a variable loses its byte order mark and line ending") {
  const variable log("TROUPE_LOG_FILE", "\xEF\xBB\xBF/tmp/log\r");
  const auto options = parse_with({});
  REQUIRE(options);
  CHECK(options->log_file == "/tmp/log");
}

TEST_CASE("further host names are a list without ports") {
  const config_file file("http-hosts = [\"a.example\", \"b\"]\n");
  CHECK(parse_with({"--config", file.path()})->http_hosts ==
        std::vector<std::string>{"a.example", "b"});
  CHECK(parse_with({"--http-hosts", "*"}));
  for (const auto* bad : {"", "a,,b", "a:8101", "http://a", "*.example"}) {
    CHECK_THAT(complaint_about({"--http-hosts", bad}), Contains("must be a host name"));
  }
}

TEST_CASE("origins are spelled as browsers send them, and have no path or wildcard") {
  const config_file file(
      R"(http-origins = ["HTTPS://App.example:443/", "http://[::1]:5173", "tauri://localhost"])");
  CHECK(parse_with({"--config", file.path()})->http_origins ==
        std::vector<std::string>{"https://app.example", "http://[::1]:5173", "tauri://localhost"});
  for (const auto* bad : {"", "*", "null", "a.example", "https://", "https://*.example",
                          "https://a/b", "https://a:0", "https://a:", "https://ann@a"}) {
    CHECK_THAT(complaint_about({"--http-origins", bad}), Contains("must be a scheme"));
  }
}

TEST_CASE("a missing file is refused with its path") {
  CHECK_THAT(complaint_about({"--config", "/nowhere/troupe.toml"}),
             Contains("--config is \"/nowhere/troupe.toml\""));
}

TEST_CASE("a complaint names setting, value and limit, wherever the value stands") {
  CHECK_THAT(complaint_about({"--election-timeout-ms", "99"}),
             Contains("--election-timeout-ms is \"99\"") && Contains("100 to 60000"));
  CHECK_THAT(complaint_about({"--election-timeout-ms", "61s"}),
             Contains("--election-timeout-ms is \"61s\"") && Contains("100 to 60000") &&
                 Contains("in milliseconds or with a unit, as in 5s"));
  CHECK_THAT(complaint_about({"--election-priority", "0"}), Contains("1 to 4"));
  CHECK_THAT(complaint_about({"--election-priority", "5"}),
             Contains("--election-priority is \"5\"") && Contains("1 to 4"));
  CHECK_THAT(complaint_about({"--quiesce-after-ms", "86400001"}), Contains("0 to 86400000"));
  CHECK_THAT(complaint_about({"--quiesce-after-ms", "never"}), Contains("0 to 86400000"));
  CHECK_THAT(complaint_about({"--disk-stall-max-ms", "1 MiB"}),
             Contains("--disk-stall-max-ms is \"1 MiB\"") && Contains("0 to 86400000"));
  CHECK_THAT(complaint_about({"--threads", "257"}), Contains("0 to 256"));
  CHECK_THAT(complaint_about({"--node-id", "9223372036854775808"}),
             Contains("1 to 9223372036854775807"));
  CHECK_THAT(complaint_about({"--log-level", "verbose"}),
             Contains("trace, debug, info, warn, error"));
  CHECK_THAT(complaint_about({"--cluster", "a b"}), Contains("--cluster is \"a b\""));
  CHECK_THAT(complaint_about({"--http", "8101"}), Contains("host:port"));
  CHECK_THAT(complaint_about({"--http", "127.0.0.1:65536"}), Contains("1 to 65535"));
  const variable threads("TROUPE_THREADS", "many");
  CHECK_THAT(complaint_about({}), Contains("TROUPE_THREADS is \"many\""));
}

TEST_CASE("a bad member list names the element and the reason") {
  CHECK_THAT(complaint_about({"--members", "1=a:1,2"}),
             Contains("element \"2\"") && Contains("id=host:port"));
  CHECK_THAT(complaint_about({"--members", "1=a:1,0=b:1"}), Contains("element \"0=b:1\""));
  CHECK_THAT(complaint_about({"--members", "1=a:1,2=b"}), Contains("element \"2=b\""));
  CHECK_THAT(complaint_about({"--members", "1=a:1,,2=b:1"}), Contains("element \"\""));
  CHECK_THAT(complaint_about({"--members", "1=a:1,1=b:1"}), Contains("id 1 appears twice"));
  CHECK_THAT(complaint_about({"--members", "1=a:1,2=a:1"}), Contains("address a:1 appears twice"));
  CHECK_THAT(complaint_about({"--members", "1=a:1,3=b:1"}), Contains("must include this node, 2"));
}

TEST_CASE("each required setting is asked for by name") {
  for (const auto* name : {"--node-id", "--data-dir", "--members"}) {
    auto arguments = enough;
    const auto at = std::find(arguments.begin(), arguments.end(), name);
    arguments.erase(at, at + 2);
    const auto options = parse_all(arguments);
    REQUIRE_FALSE(options);
    CHECK_THAT(options.error().text, Contains(std::string(name) + " is not set"));
  }
}

TEST_CASE("a heartbeat must fit twice into an election timeout") {
  CHECK_THAT(complaint_about({"--heartbeat-ms", "500"}), Contains("less than half"));
  CHECK(parse_with({"--heartbeat-ms", "499"}));
}

TEST_CASE("TLS needs all three files") {
  CHECK_THAT(complaint_about({"--tls-mode=dial"}), Contains("--tls-certificate is not set"));
  CHECK_THAT(complaint_about({"--tls-certificate=c"}), Contains("--tls-key is not set"));
  CHECK_THAT(complaint_about({"--tls-certificate=c", "--tls-key=k"}),
             Contains("--tls-authority is not set"));
}

TEST_CASE("with TLS and authentication for everybody a node listens beyond loopback") {
  std::vector<std::string> flags{"--http=0.0.0.0:8101", "--tls-certificate=c", "--tls-key=k",
                                 "--tls-authority=a"};
  CHECK_THAT(complaint_about(flags), Contains("without --auth a node"));
  flags.insert(flags.end(), {"--auth", "--auth-token-key=k", "--auth-identity-key=K",
                             "--auth-identity-value=v"});
  CHECK(parse_with(flags));
  flags.emplace_back("--listen=0.0.0.0:7102");
  CHECK(parse_with(flags));
  flags.emplace_back("--auth-clients=false");
  CHECK_THAT(complaint_about(flags), Contains("without --auth-clients"));
  flags.emplace_back("--auth-clients");
  CHECK(parse_with(flags));
  flags.emplace_back("--tls-mode=nodes");
  CHECK_THAT(complaint_about(flags), Contains("without --tls-mode all"));
}

TEST_CASE("a development node listens on loopback only") {
  CHECK(parse_with({"--development"})->development);
  CHECK_THAT(complaint_about({"--development", "--http", "0.0.0.0:8101", "--insecure-listen"}),
             Contains("with --development"));
}

TEST_CASE("without TLS a node listens beyond loopback only when told so") {
  CHECK_THAT(complaint_about({"--http", "0.0.0.0:8101"}),
             Contains("--http is \"0.0.0.0:8101\"") && Contains("--insecure-listen"));
  CHECK_THAT(complaint_about({"--listen", "[::]:7102"}), Contains("--listen is"));
  CHECK_THAT(complaint_about({"--listen", "127.evil.example:7102"}), Contains("loopback"));
  CHECK(parse_with({"--http", "0.0.0.0:8101", "--insecure-listen"}));
  CHECK(parse_with({"--http", "localhost:8101", "--listen", "[::1]:7102"}));
  CHECK(parse_with({"--http", "127.8.0.1:8101"}));
  CHECK(parse_with({"--http", "[::]:8101", "--insecure-listen"})->http_advertise ==
        "127.0.0.1:8101");
  // Without brackets nobody can tell a port from a part of the address.
  for (const auto* unclear : {"::1:8101", "::1", "[::1]", "[localhost]:8101"}) {
    CHECK_THAT(complaint_about({"--http", unclear}), Contains("[::1]:7101"));
  }
}

TEST_CASE("others are told where HTTP is, and never a wildcard") {
  CHECK(parse_with({})->http_advertise == "127.0.0.1:8101");
  CHECK(parse_with({"--http", "127.0.0.2:8848"})->http_advertise == "127.0.0.2:8848");
  for (const auto* wildcard : {"0.0.0.0:8848", "[::]:8848"}) {
    const auto options = parse_with({"--http", wildcard, "--insecure-listen"});
    REQUIRE(options);
    CHECK(options->http_advertise == "127.0.0.1:8848");
  }
  CHECK(parse_with({"--http-advertise", "n2.example:80"})->http_advertise == "n2.example:80");
  CHECK_THAT(complaint_about({"--http-advertise", "n2"}), Contains("must be host:port"));
}

TEST_CASE("clients over gRPC find their port 1000 above that of HTTP unless it is set") {
  const auto usual = parse_with({"--http", "127.0.0.1:8848"});
  CHECK(nacos.grpc_address(usual->http) == "127.0.0.1:9848");
  CHECK(nacos.grpc.empty());
  CHECK(nacos.grpc_address("[::1]:8848") == "[::1]:9848");
  CHECK(nacos.grpc_address("127.0.0.1:65000").empty());
  const auto set = parse_with({"--grpc", "127.0.0.1:5"});
  CHECK(nacos.grpc_address(set->http) == "127.0.0.1:5");
  CHECK_THAT(complaint_about({"--grpc", "0.0.0.0:9848"}), Contains("--insecure-listen"));
}

TEST_CASE("authentication is off unless asked for, and then needs its secrets") {
  const auto off = parse_with({});
  REQUIRE(off);
  CHECK_FALSE(off->auth);
  CHECK(off->auth_token_seconds == 18'000);
  CHECK_THAT(complaint_about({"--auth"}),
             Contains("--auth-token-key is not set") && Contains("TROUPE_AUTH_TOKEN_KEY"));
  const variable key("TROUPE_AUTH_TOKEN_KEY", "a2V5");
  CHECK_THAT(complaint_about({"--auth"}), Contains("--auth-identity-key is not set"));
  const variable header("TROUPE_AUTH_IDENTITY_KEY", "Troupe-Server");
  CHECK_THAT(complaint_about({"--auth"}), Contains("--auth-identity-value is not set"));
  const variable value("TROUPE_AUTH_IDENTITY_VALUE", "swordfish");
  const auto on = parse_with({"--auth", "--auth-token-seconds", "60"});
  REQUIRE(on);
  CHECK(on->auth);
  CHECK(on->auth_token_key == "a2V5");
  CHECK(on->auth_token_seconds == 60);
  CHECK(on->auth_identity_key == "Troupe-Server");
  CHECK(on->auth_identity_value == "swordfish");
  CHECK(on->auth_clients);
  CHECK_FALSE(parse_with({"--auth", "--auth-clients=false"})->auth_clients);
  CHECK_THAT(complaint_about({"--auth-clients"}), Contains("requires --auth"));
}

TEST_CASE("a variable that asks for authentication in vain is an error unless --auth is set") {
  const std::pair<const char*, const char*> requests[] = {
      {"TROUPE_AUTH", ""},          {"TROUPE_AUTH_ENABLED", "true"},
      {"TROUPE_ENABLE_AUTH", "1"},  {"TROUPE_ATUH", "true"},
      {"troupe_auth", "true"},      {"TROUPE_AUTH_TOKEN_KEY", ""},
      {"TROUPE_AUTH_SECRET", "s3"}, {"TROUPE_AUTH_IDENTITY_VALUE", "s3"}};
  for (const auto& [name, value] : requests) {
    const variable request(name, value);
    CHECK_THAT(complaint_about({}),
               Contains("--auth is not set") && Contains(name) && !Contains("s3"));
    const auto off = parse_with({"--auth=false"});
    REQUIRE(off);
    CHECK(off->is_auth_turned_off);
    CHECK_FALSE(off->auth_clients);
  }
  const variable declined("TROUPE_AUTH_ENABLED", "false");
  const variable of_kubernetes("TROUPE_AUTH_SERVICE_HOST", "192.0.2.1");
  const auto open = parse_with({});
  REQUIRE(open);
  CHECK_FALSE(open->is_auth_turned_off);
}

TEST_CASE("a variable that asks for TLS in vain is an error unless TLS is on or turned off") {
  const std::pair<const char*, const char*> requests[] = {{"TROUPE_TLS_CERTIFICATE", ""},
                                                          {"TROUPE_TLS_AUTHORITY", ""},
                                                          {"TROUPE_TLS_CERT", "c"},
                                                          {"TROUPE_SSL", "true"}};
  for (const auto& [name, value] : requests) {
    const variable request(name, value);
    CHECK_THAT(complaint_about({}), Contains("--tls-certificate is not set") && Contains(name));
    CHECK(parse_with({"--tls-certificate=c", "--tls-key=k", "--tls-authority=a"}));
    CHECK(parse_with({"--tls-mode=off"}));
  }
  const auto off = parse_with({"--tls-mode=off", "--tls-certificate=c"});
  REQUIRE(off);
  CHECK(off->is_tls_turned_off);
  CHECK(off->tls.certificate.empty());
  CHECK_THAT(complaint_about({"--tls-mode=off", "--http=0.0.0.0:8101"}), Contains("without TLS"));
}

TEST_CASE("the name of the servers' header is one, and no complaint repeats a secret") {
  CHECK_THAT(complaint_about({"--auth-identity-key", "a b"}), Contains("the name of a header"));
  CHECK_THAT(complaint_about({"--auth-identity-key", "a:b"}), Contains("the name of a header"));
  const auto told = complaint_about({"--auth-token-key", ""});
  CHECK_THAT(told, Contains("--auth-token-key: must not be empty"));
}

TEST_CASE("peers and HTTP cannot share an address") {
  CHECK_THAT(complaint_about({"--http", "127.0.0.1:7102"}), Contains("its own port"));
}

TEST_CASE("an unknown flag and a flag without its value are refused") {
  CHECK_THAT(complaint_about({"--elections", "5"}), Contains("--elections"));
  CHECK_THAT(complaint_about({"--log-levle=info"}), Contains("did you mean --log-level?"));
  CHECK_THAT(complaint_about({"stray"}), Contains("stray"));
  CHECK_THAT(complaint_about({"--http"}), Contains("--http"));
}

TEST_CASE("help and version end with code 0 and go before every complaint") {
  const auto help = parse_all({"--help"});
  REQUIRE_FALSE(help);
  CHECK(help.error().exit_code == 0);
  for (const auto* setting :
       {"--node-id", "--members", "--insecure-listen", "--config", "TROUPE_"}) {
    CHECK_THAT(help.error().text, Contains(setting));
  }
  const auto version = parse_all({"--version", "--threads", "x"});
  REQUIRE_FALSE(version);
  CHECK(version.error().exit_code == 0);
  CHECK_THAT(version.error().text, Contains("trouped 0."));
}
