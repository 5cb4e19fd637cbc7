// Redirecting clients to another node, at shutdown or at an operator's request.
#include <set>

#include "nacos/grpc/requests/client_redirects.hpp"
#include "nacos/grpc/requests/held_listens.hpp"
#include "tests/nacos/grpc/nacos_rig.hpp"

namespace nacos_leaving_test {

using namespace troupe;
using test::json;
using test::nacos_client;
using test::nacos_rig;

namespace {

const std::string other_node = "127.0.0.1:8102";
const std::string loader = "/nacos/v2/core/loader";

json enroll(nacos_client& c, int port = 80) {
  return c.ask("InstanceRequest",
               {{"serviceName", "a"},
                {"type", "registerInstance"},
                {"instance", {{"ip", "127.0.0.1"}, {"port", port}}}},
               "InstanceResponse");
}

std::size_t hosts(nacos_client& c) {
  const auto r = c.ask("ServiceQueryRequest", {{"serviceName", "a"}}, "QueryServiceResponse");
  return r["serviceInfo"]["hosts"].size();
}

bool is_healthy(nacos_client& c) {
  return c.send("HealthCheckRequest", "{}").type == "HealthCheckResponse";
}

constexpr auto java = "Nacos-Java-Client:v2.5.1";
constexpr auto listen_request = "ConfigBatchListenRequest";

/// Returns the response type. An empty listen request completes synchronously unless it is held.
std::future<std::string> begin_listen(nacos_rig& rig, const nacos_client& c) {
  const auto answered = std::make_shared<std::promise<std::string>>();
  auto type = answered->get_future();
  rig.clients->requested(c.link, {listen_request, "{}", {}, {}},
                         [answered](const grpc::message& m) { answered->set_value(m.type); });
  return type;
}

bool is_answered(const std::future<std::string>& type) {
  return type.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

}  // namespace

TEST_CASE("clients are redirected one by one, and those that stay are disconnected") {
  std::vector<grpc::session_ptr> all;
  all.reserve(4);
  for (int i = 0; i < 4; ++i) {
    all.push_back(
        std::make_shared<grpc::session>(nullptr, std::to_string(i), grpc::session::client()));
  }
  grpc::client_redirects redirects;
  redirects.add(all, "127.0.0.1:1", 10'000);
  std::vector<std::pair<std::size_t, std::size_t>> steps;
  for (std::uint64_t now = 10'000; now <= 14'000; now += 500) {
    const auto due = redirects.due(now);
    steps.emplace_back(due.redirected.size(), due.ended.size());
    for (const auto& each : due.redirected) CHECK(each.to == "127.0.0.1:1");
  }
  const std::vector<std::pair<std::size_t, std::size_t>> expected{
      {1, 0}, {1, 0}, {1, 0}, {1, 0}, {0, 1}, {0, 1}, {0, 1}, {0, 1}, {0, 0}};
  CHECK(steps == expected);
}

TEST_CASE(
    "a node that stops asks its clients to go, serves them until then, and keeps nothing back") {
  nacos_rig rig;
  rig.have_others({other_node});
  nacos_client c(rig, "one");
  nacos_client stays(rig, "two");
  enroll(c);
  rig.clients->leave();
  // This makes clients leave that do not understand the redirect.
  CHECK_FALSE(is_healthy(c));
  CHECK(hosts(c) == 1);
  nacos_client late(rig, "late", nullptr);
  CHECK(late.ask("ServerCheckRequest", json::object(), "ErrorResponse")["errorCode"] == 300);
  late.say("ConnectionSetupRequest", json::object());
  CHECK(late.link->has_ended());
  rig.pass(2'000);
  const auto told = c.next("ConnectResetRequest");
  CHECK_FALSE(test::has_null(told));
  CHECK(told["headers"] == json::object());
  CHECK_FALSE(told.contains("serverIp"));
  c.leave();
  // The other nodes keep listing it until its client has registered there.
  CHECK(hosts(stays) == 1);
  CHECK_FALSE(rig.clients->have_left());
  rig.pass(2'000);
  CHECK(stays.link->has_ended());
  stays.leave();
  CHECK(rig.clients->have_left());
}

TEST_CASE("a Java client gets no response to a listen request while it may close the connection") {
  nacos_rig rig;
  rig.have_others({other_node});
  nacos_client c(rig, "one", {{"clientVersion", java}});
  auto first = begin_listen(rig, c);
  rig.pass(400);
  CHECK_FALSE(is_answered(first));
  rig.pass_until([&] { return is_answered(first); });
  CHECK(first.get() == "ConfigChangeBatchListenResponse");
  CHECK(is_answered(begin_listen(rig, c)));

  rig.clients->leave();
  auto last = begin_listen(rig, c);
  c.late("ConnectResetRequest");
  CHECK(is_healthy(c));  // otherwise it would reconnect twice
  rig.pass_until([&] { return c.link->has_ended(); });
  c.leave();
  rig.pass_until([&] { return is_answered(last); });
  CHECK(last.get() == "ErrorResponse");
}

TEST_CASE("listen requests are not held beyond a limit of bytes") {
  grpc::held_listens held;
  const auto holds = [&held] {
    grpc::session::client said;
    said.version = java;
    grpc::message m{listen_request, std::string(grpc::held_listens::bytes_max / 2, ' '), {}, {}};
    grpc::answer done;
    return held.hold(std::make_shared<grpc::session>(nullptr, "one", said), m, done, 0);
  };
  CHECK(holds());
  CHECK_FALSE(holds());
  CHECK(held.due(grpc::held_listens::hold_ms).size() == 1);
  CHECK(holds());
}

TEST_CASE("with no other node reachable, a client is disconnected without a redirect") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  rig.clients->leave();
  CHECK(c.link->has_ended());
  CHECK(c.link->waiting() == 0);
  rig.pass(5'000);
  CHECK(c.link->waiting() == 0);
}

TEST_CASE("an operator redirects a client to a node, and its instance stays while it moves") {
  nacos_rig rig;
  rig.have_others({other_node});
  nacos_client watcher(rig, "watcher");
  nacos_client c(rig, "one");
  enroll(c);
  const auto to = "&redirectAddress=" + other_node;
  CHECK(rig.web.get(loader + "/reloadClient?connectionId=none" + to).status == 404);
  CHECK(rig.web.get(loader + "/reloadClient?connectionId=one" + to).body == "success");
  rig.pass(100);
  const auto told = c.next("ConnectResetRequest");
  CHECK(told["serverIp"] == "127.0.0.1");
  CHECK(told["serverPort"] == "8102");
  CHECK_FALSE(is_healthy(c));
  CHECK(is_healthy(watcher));
  rig.pass(2'000);
  CHECK(c.link->has_ended());
  c.leave();
  CHECK(hosts(watcher) == 1);
  SECTION("the client never reconnects") {
    for (int i = 0; i < 39; ++i) {
      rig.pass(1'000);
      CHECK(hosts(watcher) == 1);
    }
    rig.pass(2'000);
  }
  SECTION("the client reconnects and stops") {
    nacos_client again(rig, "again");
    enroll(again);
    CHECK(hosts(watcher) == 1);
    again.leave();
  }
  CHECK(hosts(watcher) == 0);
}

TEST_CASE("an operator sets how many clients stay, and the newest are redirected") {
  nacos_rig rig;
  rig.have_others({other_node});
  std::vector<std::unique_ptr<nacos_client>> all;
  for (int i = 0; i < 5; ++i) {
    all.push_back(std::make_unique<nacos_client>(rig, "c" + std::to_string(i)));
    *rig.web.now_ms += 10;
  }
  CHECK(rig.web.get(loader + "/reloadCurrent?count=3").body == "success");
  CHECK(rig.web.get(loader + "/reloadCurrent?count=3").body == "success");
  rig.pass(2'000);
  for (std::size_t i = 0; i < 5; ++i) CHECK(all[i]->link->waiting() == (i < 3 ? 0 : 1));
}

TEST_CASE("clients are redirected only to ready nodes, and not by cross-site requests") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const auto alone = rig.web.get(loader + "/reloadCurrent?count=0");
  CHECK(alone.status == 409);
  CHECK(alone.body == "no other node is reachable and ready: clients stay here");
  rig.have_others({other_node});
  const auto wrong = rig.web.get(loader + "/reloadCurrent?count=0&redirectAddress=127.0.0.1:1");
  CHECK(wrong.status == 400);
  CHECK(wrong.body ==
        "redirectAddress: 127.0.0.1:1 is not another reachable and ready node; valid addresses: " +
            other_node);
  CHECK(rig.web.get(loader + "/reloadCurrent").status == 400);
  CHECK(rig.web.get(loader + "/reloadCurrent?count=0", {{"Sec-Fetch-Site", "cross-site"}}).status ==
        403);
  rig.pass(3'000);
  CHECK(c.link->waiting() == 0);
}

}  // namespace nacos_leaving_test
