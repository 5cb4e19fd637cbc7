// cluster_fixture: real nodes in one process, on loopback ports and temporary directories, and a
// counting processor. Waits for conditions, never for time.
#pragma once

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <boost/asio/ip/tcp.hpp>
#include <catch2/catch.hpp>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>

#include "node/node_internals.hpp"
#include "tests/actors/result_text.hpp"
#include "troupe/node.hpp"

namespace troupe::testing {

/// Adds the number in each command; "fail" throws, "no" is refused, a query gives the sum.
class counter : public processor {
 public:
  explicit counter(std::string name = "counter") : name_(std::move(name)) {}
  [[nodiscard]] std::string group() const override { return name_; }

  reply apply(const command& c, persistence::state_batch& batch) override {
    const std::string text(c.data.view());
    batch.put("last", text);
    if (text == "fail") throw std::runtime_error("told to fail");
    if (text == "no") return reply::refused("told to refuse");
    const auto sum = std::stoll(batch.get("sum").value_or("0")) + std::stoll(text);
    batch.put("sum", std::to_string(sum));
    return reply::ok(std::to_string(sum));
  }
  [[nodiscard]] reply query(std::string_view, const persistence::state_view& view) const override {
    return reply::ok(view.get("sum").value_or("0"));
  }

 private:
  std::string name_;
};

/// A number below `blocks` that no other running test has. An abstract socket is the lock: the
/// kernel releases it when the process ends.
inline int lock_port_block(int blocks) {
  const int lock = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  for (int tried = 0; tried < blocks; ++tried) {
    const int block = (static_cast<int>(getpid()) + tried) % blocks;
    sockaddr_un name{AF_UNIX, {}};
    ("troupe-test-ports-" + std::to_string(block))
        .copy(name.sun_path + 1, sizeof name.sun_path - 1);
    if (bind(lock, reinterpret_cast<const sockaddr*>(&name), sizeof name) == 0) return block;
  }
  throw std::runtime_error("no free block of ports");
}

/// Below the range that outgoing connections take theirs from, and in a block of this process's
/// own: tests run side by side, and a node that is started again must find its port free.
inline std::uint16_t free_port() {
  constexpr int first = 10240;
  constexpr int blocks = 1200;
  constexpr int block_ports = 8;
  static int turn = 0;
  static const int block = first + lock_port_block(blocks) * block_ports;
  boost::asio::io_context io;
  for (int tried = 0; tried < block_ports; ++tried) {
    const auto port = static_cast<std::uint16_t>(block + turn++ % block_ports);
    boost::asio::ip::tcp::acceptor a(io);
    boost::system::error_code taken;
    a.open(boost::asio::ip::tcp::v4());
    a.set_option(boost::asio::ip::tcp::acceptor::reuse_address(true));
    a.bind({boost::asio::ip::make_address("127.0.0.1"), port}, taken);
    if (!taken) return port;
  }
  throw std::runtime_error("no free port in this process's block");
}

/// Against hanging for ever only: no test is about how soon something happens.
constexpr std::chrono::minutes patience{1};

/// True as soon as `holds()` is; false when the patience is over.
template <class Condition>
bool eventually(Condition&& holds) {
  const auto end = std::chrono::steady_clock::now() + patience;
  while (!holds()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return true;
}

/// For tests that load several nodes and expect every write to succeed. On a busy machine, their
/// load can delay heartbeats beyond the usual timeout, and an election leaves outcomes unknown.
inline void keep_leaders(node_options& o) {
  o.election_timeout = std::chrono::seconds(10);
}

class cluster {
 public:
  using tuning = std::function<void(node_options&)>;
  explicit cluster(std::size_t size, std::vector<std::string> groups = {"counter"},
                   tuning tune = {})
      : groups_(std::move(groups)), tune_(std::move(tune)) {
    char path[] = "/tmp/troupe-cluster-XXXXXX";
    root_ = mkdtemp(path);
    for (std::size_t i = 1; i <= size; ++i) {
      members_[raft::node_id{i}] = "127.0.0.1:" + std::to_string(free_port());
    }
    founders_ = size;
    for (const auto& [id, address] : members_) start(id);
  }
  /// A node that waits to be added.
  raft::node_id start_another() {
    const raft::node_id id{members_.rbegin()->first.value() + 1};
    members_[id] = "127.0.0.1:" + std::to_string(free_port());
    start(id);
    return id;
  }
  /// As if its disk had been replaced.
  void wipe(raft::node_id id) { std::filesystem::remove_all(root_ + "/" + to_string(id)); }
  /// As if it had been damaged and put aside.
  void lose_state(raft::node_id id) {
    std::filesystem::remove_all(root_ + "/" + to_string(id) + "/state");
  }
  ~cluster() {
    nodes_.clear();
    std::filesystem::remove_all(root_);
  }

  void start(raft::node_id id) {
    node_options o;
    o.id = id;
    o.members = members_;
    o.data_directory = root_ + "/" + to_string(id);
    o.election_timeout = std::chrono::milliseconds(300);
    o.heartbeat = std::chrono::milliseconds(30);
    o.threads = 2;
    o.join = id.value() > founders_;
    if (tune_) tune_(o);
    auto opened = node::open(o);
    if (!opened) FAIL(opened.error().setting << ": " << opened.error().message);
    nodes_[id] = std::move(*opened);
    for (const auto& g : groups_) {
      const auto added = nodes_[id]->add(std::make_shared<counter>(g));
      REQUIRE(added.code == error_code::ok);
    }
  }
  void stop(raft::node_id id) { nodes_.erase(id); }

  [[nodiscard]] node& at(std::uint64_t id) { return *nodes_.at(raft::node_id{id}); }
  [[nodiscard]] const std::map<raft::node_id, std::string>& members() const { return members_; }
  [[nodiscard]] std::map<raft::node_id, std::unique_ptr<node>>& nodes() { return nodes_; }

  static node_status status_of(node& n) {
    auto answered = std::make_shared<std::promise<node_status>>();
    auto future = answered->get_future();
    n.status([answered](node_status s) { answered->set_value(std::move(s)); });
    return future.get();
  }
  /// Why the node is not ready.
  static std::vector<std::string> reasons_of(node& n) {
    auto answered = std::make_shared<std::promise<std::vector<std::string>>>();
    auto future = answered->get_future();
    n.readiness([answered](std::vector<std::string> why) { answered->set_value(std::move(why)); });
    return future.get();
  }
  /// Whether both replicas have applied the same entries and made the same of them.
  static bool same_content(node& a, node& b, const std::string& name = "counter") {
    const auto one = content_of(a, name);
    const auto other = content_of(b, name);
    return one && other && one->index == other->index && one->hash == other->hash;
  }
  static content_result content_of(node& n, const std::string& name = "counter") {
    auto answered = std::make_shared<std::promise<content_result>>();
    auto future = answered->get_future();
    n.content(name, [answered](content_result c) { answered->set_value(std::move(c)); });
    return future.get();
  }
  static group_status group_of(node& n, const std::string& name = "counter") {
    for (auto& g : status_of(n).groups) {
      if (g.name == name) return g;
    }
    return {};
  }

  /// The node that leads `name` according to itself; none while there is no such node.
  raft::node_id leader(const std::string& name = "counter") {
    for (auto& [id, n] : nodes_) {
      if (group_of(*n, name).core.soft.role == raft::role::leader) return id;
    }
    return {};
  }
  raft::node_id await_leader(const std::string& name = "counter") {
    raft::node_id found;
    REQUIRE(eventually([&] { return !(found = leader(name)).is_none(); }));
    return found;
  }
  raft::node_id a_follower(const std::string& name = "counter") {
    const auto l = await_leader(name);
    for (auto& [id, n] : nodes_) {
      if (id != l) return id;
    }
    return {};
  }

 private:
  std::string root_;
  std::vector<std::string> groups_;
  tuning tune_;
  std::uint64_t founders_ = 0;
  std::map<raft::node_id, std::string> members_;
  std::map<raft::node_id, std::unique_ptr<node>> nodes_;
};

}  // namespace troupe::testing
