#include "troupe/processes.hpp"

#include <unistd.h>

#include <cstdlib>
#include <deque>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <thread>

#include "codec/group_name.hpp"
#include "durable/testing/link_relay.hpp"
#include "durable/testing/node_process.hpp"
#include "troupe/client.hpp"

namespace troupe::testing {
namespace {

constexpr std::chrono::minutes node_timeout{1};

class temporary_directory {
 public:
  temporary_directory() : path_(std::filesystem::temp_directory_path() / "troupe-test.XXXXXX") {
    if (mkdtemp(path_.data()) == nullptr) {
      throw std::system_error(errno, std::generic_category(), "cannot create " + path_);
    }
  }
  ~temporary_directory() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  temporary_directory(const temporary_directory&) = delete;
  temporary_directory& operator=(const temporary_directory&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
};

struct server_node {
  server_node(std::string executable, const std::string& path)
      : program(std::move(executable)), data(path), process(path + ".log") {}

  [[nodiscard]] std::string last_output() const {
    constexpr std::size_t bytes_shown = 2000;
    const auto all = process.output();
    return "; its output ends with:\n" + all.substr(all.size() - std::min(all.size(), bytes_shown));
  }

  std::string program;
  std::string data;
  durable::loopback_socket peer_port = durable::loopback_socket::reserve();
  durable::loopback_socket http_port = durable::loopback_socket::reserve();
  durable::node_process process;
  bool is_stopping = false;
};

}  // namespace

/// Destroyed from the bottom up: the client first, the directory last.
struct processes::parts {
  server_node& node(int id) { return nodes[id - 1]; }
  /// Not an object unless the request succeeds.
  nlohmann::json get(int id, const std::string& path) {
    if (node(id).process.is_paused()) return nullptr;
    return nlohmann::json::parse(durable::loopback_get(node(id).http_port.port(), path), nullptr,
                                 false);
  }
  [[nodiscard]] std::string group_of(int shard) const {
    return codec::shard_group_name(group, shard, shard_count);
  }
  /// 0 if there is none.
  int leader_of(const std::string& name) {
    int found = 0;
    std::uint64_t highest = 0;
    for (int id = 1; id <= std::ssize(nodes); ++id) {
      const auto status = get(id, "/admin/v1/groups/" + name);
      if (!status.is_object() || status.value("role", "") != "leader") continue;
      if (const auto term = status.value("term", std::uint64_t{0}); term > highest) {
        found = id;
        highest = term;
      }
    }
    return found;
  }
  /// 1 for a group, and 0 if no node responds that knows the name.
  std::uint32_t shards_of(const std::string& name) {
    for (int id = 1; id <= std::ssize(nodes); ++id) {
      if (get(id, "/admin/v1/groups/" + name).is_object()) return 1;
      const auto placed = get(id, "/admin/v1/placement?consistency=local");
      if (!placed.is_object()) continue;
      for (const auto& listed : placed.at("apps")) {
        if (listed.at("name") == name) return listed.at("shards").get<std::uint32_t>();
      }
    }
    return 0;
  }

  std::string group;
  std::uint32_t shard_count = 1;
  bool is_kind = false;
  bool has_zones = false;
  std::vector<std::string> flags;
  temporary_directory directory;
  std::deque<server_node> nodes;
  std::optional<durable::link_relay> relay;
  std::unique_ptr<client> connection;
  std::shared_ptr<durable::app_client> app;
};

processes::processes(const std::string& program, std::string group,
                     const processes_options& options)
    : test_cluster(options.nodes, options.zones, options.replicas, options.seed),
      parts_(std::make_unique<parts>()) {
  check_program(program);
  parts_->group = std::move(group);
  parts_->has_zones = options.zones > 1;
  std::vector<std::uint16_t> ports;
  for (int id = 1; id <= nodes(); ++id) {
    const auto path = parts_->directory.path() + "/node-" + std::to_string(id);
    ports.push_back(parts_->nodes.emplace_back(program, path).peer_port.port());
  }
  const auto& relay = parts_->relay.emplace(ports);

  client_options connecting;
  std::string members;
  for (int id = 1; id <= nodes(); ++id) {
    connecting.endpoints.push_back(relay.address(id));
    members += (id > 1 ? "," : "") + std::to_string(id) + '=' + relay.address(id);
  }
  parts_->flags = options.flags;
  parts_->flags.insert(parts_->flags.end(), {"--members", members});
  heal();
  for (int id = 1; id <= nodes(); ++id) wait_until_node_is(id, "ready");
  find_shards(program);
  if (options.replicas != 0) enable_placement(options);

  auto connected = client::connect(std::move(connecting));
  if (!connected) fail(connected.error().message);
  parts_->connection = *std::move(connected);
}

processes::~processes() = default;

void processes::check_program(const std::string& program) const {
  if (access(program.c_str(), X_OK) != 0) fail(program + " is not an executable file");
}

void processes::find_shards(const std::string& program) {
  const auto count = parts_->shards_of(parts_->group);
  const auto path = "/admin/v1/kinds/" + parts_->group + "/groups?limit=1";
  parts_->is_kind = count == 0 && parts_->get(1, path).is_object();
  if (parts_->is_kind) return;
  if (count == 0) fail(program + " has no app or processor named " + parts_->group);
  parts_->shard_count = count;
}

void processes::enable_placement(const processes_options& options) {
  const auto wait_until = [&](const std::function<bool()>& is_done, const std::string& what) {
    if (!run_until(is_done, 5 * node_timeout)) fail(what + parts_->node(1).last_output());
  };
  if (options.repair_after < std::chrono::seconds{1} ||
      options.repair_after > std::chrono::days{30}) {
    fail("repair_after must be from 1 s to 30 days");
  }
  const auto repair_ms = options.repair_after.count();
  const auto body =
      nlohmann::json{{"replicas", options.replicas}, {"repair_after_ms", repair_ms}}.dump();
  const auto port = parts_->node(1).http_port.port();
  wait_until(
      [&] { return !durable::loopback_post(port, "/admin/v1/placement/enable", body).empty(); },
      "node 1 does not enable placement");
  wait_until(
      [&] {
        const auto plan = parts_->get(1, "/admin/v1/placement/plan");
        return plan.is_object() && plan.value("settled", false);
      },
      "the replicas are still moving, as node 1 sees it");
}

int processes::shards() const {
  return static_cast<int>(parts_->shard_count);
}

troupe::group processes::shard_group(int shard) {
  if (parts_->is_kind) {
    fail(parts_->group + " is a kind; pass one of its groups to group(name) or leader(name)");
  }
  return parts_->connection->group(parts_->group_of(shard));
}

std::shared_ptr<durable::app_client> processes::app_client() {
  if (!parts_->app) parts_->app = durable::connect(*parts_->connection, parts_->group);
  return parts_->app;
}

bool processes::run_until(const std::function<bool()>& is_done, duration timeout) {
  using clock = std::chrono::steady_clock;
  const auto start = clock::now();
  for (;;) {
    for (int id = 1; id <= nodes(); ++id) {
      auto& node = parts_->node(id);
      const auto code = node.process.take_exit_code();
      if (code && (*code != 0 || !node.is_stopping)) {
        fail("node " + std::to_string(id) + " exited with code " + std::to_string(*code) +
             node.last_output());
      }
    }
    if (is_done()) return true;
    const auto waited = std::chrono::duration_cast<duration>(clock::now() - start);
    if (waited >= timeout) return false;
    // `is_done` may send requests, so a long wait calls it less often.
    std::this_thread::sleep_for(std::clamp(waited / 8, duration{1}, duration{20}));
  }
}

void processes::wait_until_node_is(int node, const std::string& health) {
  const auto& waited_for = parts_->node(node);
  const auto has_health = [&] {
    return !durable::loopback_get(waited_for.http_port.port(), "/health/" + health).empty();
  };
  if (!run_until(has_health, node_timeout)) {
    fail("node " + std::to_string(node) + " is not " + health + " after a minute" +
         waited_for.last_output());
  }
}

troupe::group processes::group(const std::string& name) {
  return parts_->connection->group(name);
}

int processes::leader(const std::string& name, int shard) {
  std::uint32_t count = 0;
  if (!run_until([&] { return (count = parts_->shards_of(name)) != 0; }, grace)) {
    fail("no running node has an app or group named " + name);
  }
  if (shard < 0 || shard >= static_cast<int>(count)) {
    fail(name + " has no shard " + std::to_string(shard) + "; use 0 to " +
         std::to_string(count - 1));
  }
  const auto wanted = codec::shard_group_name(name, shard, count);
  int found = 0;
  if (!run_until([&] { return (found = parts_->leader_of(wanted)) != 0; }, grace)) {
    fail(wanted + " elected no leader in a minute; a majority must be running and connected");
  }
  return found;
}

std::vector<int> processes::replicas_of(const std::string& name) {
  std::vector<int> voters;
  std::uint64_t newest = 0;
  for (int id = 1; id <= nodes(); ++id) {
    const auto status = parts_->get(id, "/admin/v1/groups/" + name);
    if (!status.is_object() || status.at("applied") <= newest) continue;
    newest = status.at("applied").get<std::uint64_t>();
    voters.clear();
    for (const auto& member : status.at("members")) {
      if (member.at("voter") == true) voters.push_back(member.at("id").get<int>());
    }
  }
  return voters;
}

group_catalog& processes::catalog() {
  return *parts_->connection;
}

void processes::pause(int node) {
  check_node(node);
  if (!is_running(node)) fail("node " + std::to_string(node) + " is down");
  parts_->node(node).process.pause();
}

void processes::resume(int node) {
  check_node(node);
  parts_->node(node).process.resume();
}

void processes::upgrade(int node, const std::string& program) {
  check_node(node);
  check_program(program);
  auto& upgraded = parts_->node(node);
  resume(node);
  // A process that has just started does not handle SIGTERM yet.
  if (is_running(node)) wait_until_node_is(node, "live");
  upgraded.is_stopping = true;
  upgraded.process.terminate();
  if (!run_until([&] { return !upgraded.process.is_running(); }, node_timeout)) {
    fail("node " + std::to_string(node) + " did not stop in a minute" + upgraded.last_output());
  }
  upgraded.program = program;
  start_node(node);
  wait_until_node_is(node, "ready");
}

void processes::rolling_upgrade(const std::string& program) {
  for (int node = 1; node <= nodes(); ++node) resume(node);
  for (int node = 1; node <= nodes(); ++node) {
    if (is_running(node)) wait_until_node_is(node, "ready");
  }
  for (int node = 1; node <= nodes(); ++node) upgrade(node, program);
}

std::string processes::http_address(int node) const {
  check_node(node);
  return parts_->node(node).http_port.address();
}

std::string processes::output(int node) const {
  check_node(node);
  return parts_->node(node).process.output();
}

int processes::current_leader(int shard) {
  return parts_->is_kind ? 0 : parts_->leader_of(parts_->group_of(shard));
}

bool processes::is_running(int node) {
  return parts_->node(node).process.is_running();
}

void processes::start_node(int node) {
  auto& started = parts_->node(node);
  std::vector<std::string> command{started.program};
  command.insert(command.end(), {"--node-id", std::to_string(node), "--data-dir", started.data});
  command.insert(command.end(), {"--listen", started.peer_port.address()});
  command.insert(command.end(), {"--http", started.http_port.address()});
  if (parts_->has_zones) {
    command.insert(command.end(), {"--zone", "zone-" + std::to_string(zone_of(node))});
  }
  command.insert(command.end(), parts_->flags.begin(), parts_->flags.end());
  started.is_stopping = false;
  started.process.start(std::move(command));
}

void processes::kill_node(int node) {
  parts_->node(node).process.kill();
}

void processes::set_link(int node, int peer, bool is_cut) {
  parts_->relay->set_link(node, peer, is_cut);
}

}  // namespace troupe::testing
