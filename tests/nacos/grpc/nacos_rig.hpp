// nacos_rig: a node with gRPC clients connected by in-memory links that record pushes. The node
// also has an HTTP server and a manual clock. Independent of individual tests.
#pragma once

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <nlohmann/json.hpp>
#include <thread>

#include "nacos/grpc/requests/nacos_clients.hpp"
#include "tests/http/running_server.hpp"

namespace troupe::test {

using nlohmann::json;

class fake_link final : public grpc::client_link {
 public:
  explicit fake_link(std::string id) : id_(std::move(id)) {}

  [[nodiscard]] const std::string& id() const override { return id_; }
  [[nodiscard]] const std::string& remote_ip() const override { return ip_; }
  [[nodiscard]] std::uint16_t remote_port() const override { return 50'000; }
  bool push(const grpc::message& m) override {
    const std::lock_guard lock(mutex_);
    pushed_.push_back(m);
    changed_.notify_all();
    return true;
  }
  void end() override { ended_ = true; }

  [[nodiscard]] bool has_ended() const { return ended_; }
  [[nodiscard]] std::size_t waiting() const {
    const std::lock_guard lock(mutex_);
    return pushed_.size();
  }
  grpc::message next() {
    std::unique_lock lock(mutex_);
    REQUIRE(changed_.wait_for(lock, patience, [this] { return !pushed_.empty(); }));
    auto m = std::move(pushed_.front());
    pushed_.pop_front();
    return m;
  }

 private:
  const std::string id_;
  const std::string ip_ = "127.0.0.1";
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<grpc::message> pushed_;
  std::atomic<bool> ended_{false};
};

/// A proxy for the HTTP server, which is constructed before the gRPC clients.
class late_clients final : public http::connected_clients {
 public:
  std::shared_ptr<http::connected_clients> are;

  [[nodiscard]] std::vector<http::connected_client> all() const override { return are->all(); }
  [[nodiscard]] std::optional<http::connected_client> find(std::string_view id) const override {
    return are->find(id);
  }
  [[nodiscard]] std::size_t count() const override { return are->count(); }
  [[nodiscard]] std::vector<publication> published_by(std::string_view id) const override {
    return are->published_by(id);
  }
  [[nodiscard]] std::vector<naming::subscriber> subscribers(
      const naming::service_key& key) const override {
    return are->subscribers(key);
  }
  [[nodiscard]] std::vector<naming::service_key> subscribed_by(std::string_view id) const override {
    return are->subscribed_by(id);
  }
  [[nodiscard]] naming::push_counts pushes() const override { return are->pushes(); }
  [[nodiscard]] std::vector<std::string> listeners(const std::string& key) const override {
    return are->listeners(key);
  }
  [[nodiscard]] std::vector<std::string> listened_by(std::string_view ip) const override {
    return are->listened_by(ip);
  }
  [[nodiscard]] std::vector<std::string> elsewhere() const override { return are->elsewhere(); }
  void send_away_all_but(std::size_t left, const std::string& to) override {
    are->send_away_all_but(left, to);
  }
  bool send_away(std::string_view id, const std::string& to) override {
    return are->send_away(id, to);
  }
};

inline http::naming_services with_clients(const std::shared_ptr<late_clients>& clients) {
  http::naming_services n;
  n.clients = clients;
  return n;
}

class nacos_rig {
 public:
  explicit nacos_rig(const http::auth_settings& auth = {})
      : web({}, with_clients(connected_), auth) {
    const auto now_ms = [clock = web.now_ms] { return clock->load(); };
    const http::password_hasher::settings quick{2, 256, 4};
    const http::nacos_parts parts{
        web.naming,
        {web.cluster->accounts,
         std::make_shared<http::authenticator>(auth, web.cluster->accounts, now_ms, quick)},
        web.cluster->configs,
        {web.cluster->servers, "127.0.0.7:8848", now_ms, {}},
        {}};
    who_ = parts.access.who;
    requests = parts.requests;
    grpc::nacos_options options;
    options.node = raft::node_id{7};
    options.now_ms = now_ms;
    options.steady_ms = now_ms;
    options.elsewhere = [others = others_] {
      const std::lock_guard lock(others->mutex);
      return others->addresses;
    };
    clients = std::make_unique<grpc::nacos_clients>(io_, web.cluster, parts, options);
    connected_->are = clients->connected();
    thread_ = std::thread([this] { io_.run(); });
  }
  ~nacos_rig() {
    // As a server does; otherwise the thread that checked a password might join itself.
    who_->stop();
    web.cluster->release();
    web.cluster->group("kv").query(std::string()).wait();
    work_.reset();
    thread_.join();
    clients.reset();
  }
  nacos_rig(const nacos_rig&) = delete;
  nacos_rig& operator=(const nacos_rig&) = delete;

  /// Advances the clock, one tick at a time.
  void pass(std::uint64_t ms) {
    constexpr std::uint64_t step = 100;
    for (std::uint64_t passed = 0; passed < ms; passed += step) {
      *web.now_ms += step;
      clients->tick();
    }
  }

  /// Advances the clock until the condition holds.
  void pass_until(const std::function<bool()>& holds) {
    const auto end = std::chrono::steady_clock::now() + patience;
    while (!holds()) {
      REQUIRE(std::chrono::steady_clock::now() < end);
      pass(100);
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }

  /// Other nodes to which clients can be redirected.
  struct other_nodes {
    std::mutex mutex;
    std::vector<std::string> addresses;
  };
  void have_others(std::vector<std::string> addresses) const {
    const std::lock_guard lock(others_->mutex);
    others_->addresses = std::move(addresses);
  }

 private:
  const std::shared_ptr<late_clients> connected_ = std::make_shared<late_clients>();
  const std::shared_ptr<other_nodes> others_ = std::make_shared<other_nodes>();

 public:
  running_server web;
  std::unique_ptr<grpc::nacos_clients> clients;
  std::shared_ptr<const http::request_counts> requests;

 private:
  std::shared_ptr<http::authenticator> who_;
  boost::asio::io_context io_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      io_.get_executor()};
  std::thread thread_;
};

/// One connection, set up unless `setup` is null.
class nacos_client {
 public:
  nacos_client(nacos_rig& rig, const std::string& name, const json& setup = json::object(),
               std::string declared_ip = "127.0.0.9")
      : link(std::make_shared<fake_link>(name)), rig_(rig), declared_ip_(std::move(declared_ip)) {
    if (!setup.is_null()) say("ConnectionSetupRequest", setup);
  }
  ~nacos_client() { leave(); }
  nacos_client(const nacos_client&) = delete;
  nacos_client& operator=(const nacos_client&) = delete;

  /// Sends a message on the stream.
  void say(const std::string& type, const json& body) {
    rig_.clients->streamed(link, {type, body.dump(), {}, declared_ip_});
  }
  grpc::message send(const std::string& type, const std::string& body) {
    std::promise<grpc::message> answered;
    auto answer = answered.get_future();
    rig_.clients->requested(link, {type, body, headers, {}},
                            [&answered](grpc::message m) { answered.set_value(std::move(m)); });
    REQUIRE(answer.wait_for(patience) == std::future_status::ready);
    return answer.get();
  }
  /// Returns the body of the response, which must have the type `answer`.
  json ask(const std::string& type, const json& body, const std::string& answer) {
    const auto m = send(type, body.dump());
    CHECK(m.type == answer);
    return json::parse(m.body);
  }
  /// Acknowledges and returns the next push, which must have this type. Skips liveness probes.
  json next(const std::string& type) {
    while (true) {
      const auto m = link->next();
      auto body = json::parse(m.body);
      acknowledge(body);
      if (m.type == type) return body;
      REQUIRE(m.type == "ClientDetectionRequest");
    }
  }
  /// Advances the clock until a push arrives.
  json late(const std::string& type) {
    rig_.pass_until([this] { return link->waiting() != 0; });
    return next(type);
  }
  void acknowledge(const json& push) {
    say("AnyResponse", {{"resultCode", 200}, {"success", false}, {"requestId", push["requestId"]}});
  }
  /// Sends a health check to avoid liveness probes, and returns whether a push is waiting.
  bool was_told() {
    send("HealthCheckRequest", {});
    return link->waiting() != 0;
  }
  /// Closes the connection.
  void leave() {
    if (!std::exchange(left_, true)) rig_.clients->stream_ended(link);
  }

  const std::shared_ptr<fake_link> link;
  std::vector<std::pair<std::string, std::string>> headers;

 private:
  nacos_rig& rig_;
  const std::string declared_ip_;
  bool left_ = false;
};

/// Whether any field at any depth is null.
inline bool has_null(const json& j) {
  if (!j.is_structured()) return j.is_null();
  return std::any_of(j.begin(), j.end(), [](const json& each) { return has_null(each); });
}

}  // namespace troupe::test
