// Responses that grow with the stored data are built where they block no socket and no actor.
#include <catch2/catch.hpp>

#include "http/access/access_routes.hpp"
#include "http/access/access_services.hpp"
#include "http/access/account_table.hpp"
#include "http/routes.hpp"
#include "http/wire/long_answer.hpp"
#include "nacos/http/nacos_extension.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "tests/http/running_server.hpp"

namespace long_answers_test {

using namespace troupe;
namespace told = troupe::processors::naming;

namespace {

/// Counts the work that is posted to worker threads, and runs it immediately.
class counted_exchange final : public http::exchange, public http::answers_aside {
 public:
  explicit counted_exchange(http::request r) : request_(std::move(r)) {}
  [[nodiscard]] const http::request& request() const override { return request_; }
  void respond(http::response answer) override { answered = std::move(answer); }
  void post(std::function<void()> work) override { work(); }
  void post_aside(std::function<void()> work) override {
    ++aside;
    work();
  }
  http::response answered{0, {}, {}, {}};
  int aside = 0;

 private:
  http::request request_;
};

struct rig {
  std::shared_ptr<test::fake_cluster> cluster = std::make_shared<test::fake_cluster>();
  http::naming_services naming;
  http::router routes;

  rig() {
    naming.catalogue = cluster->catalogue;
    naming.switches = cluster->switches;
    naming.ephemeral =
        std::make_shared<naming::ephemeral_instances>(naming.catalogue, [] { return 0; });
    const http::server_options options;
    http::add_naming_instance_routes(routes, cluster, naming, cluster->accounts, options);
    http::add_naming_service_routes(routes, cluster, naming, options);
    http::add_naming_catalog_routes(routes, cluster, naming);
    http::add_naming_client_routes(routes, naming, {}, options);
    http::add_naming_operator_routes(routes, cluster, naming, options);
    http::nacos_parts parts;
    parts.naming = naming;
    parts.access.accounts = std::make_shared<http::account_table>();
    http::add_service_console_routes(routes, cluster, parts);
  }

  void enroll(const std::string& name, std::size_t count) const {
    const told::service s{"public", "DEFAULT_GROUP", name};
    naming.catalogue->service_put(s, {});
    for (std::size_t i = 0; i < count; ++i) {
      told::instance one;
      one.ip = "127.0.0.1";
      one.port = static_cast<std::uint16_t>(1 + i);
      naming.catalogue->instance_put(s, one);
    }
    naming.catalogue->committed();
  }
  /// How much work was posted to worker threads.
  int aside(std::string_view path, std::string_view query) const {
    const auto call =
        std::make_shared<counted_exchange>(http::request{"GET", path, query, {}, {}, {}});
    routes.route(call);
    INFO(path << '?' << query << ": " << call->answered.body);
    CHECK(call->answered.status == 200);
    return call->aside;
  }
};

}  // namespace

TEST_CASE("a request that scans all services runs on a worker thread") {
  const rig r;
  r.enroll("orders", 1);
  const std::string page = "pageNo=1&pageSize=10";
  const std::string client = "clientId=127.0.0.1:1%23false";
  const std::pair<std::string, std::string> surveys[] = {
      {"/nacos/v1/ns/catalog/services", page},
      {"/nacos/v1/ns/service/list", page},
      {"/nacos/v2/ns/service/list", page},
      {"/nacos/v1/ns/service/names", ""},
      {"/nacos/v2/ns/client/list", "aggregation=false"},
      {"/nacos/v2/ns/client", client},
      {"/nacos/v2/ns/client/publish/list", client},
      {"/nacos/v1/ns/operator/metrics", "onlyStatus=false"},
      {"/admin/v1/naming/services", ""},
  };
  for (const auto& [path, query] : surveys) CHECK(r.aside(path, query) == 1);
  CHECK(r.aside("/nacos/v1/ns/operator/metrics", "") == 0);
}

TEST_CASE("lists of accounts are built on a worker thread") {
  rig r;
  http::access_services access;
  access.accounts = r.cluster->accounts;
  http::add_account_routes(r.routes, r.cluster, access);
  for (const std::string list : {"users", "users/search", "roles", "roles/search", "permissions"}) {
    CHECK(r.aside("/nacos/v1/auth/" + list, "") == 1);
  }
}

TEST_CASE("an instance list is built inline unless it is long") {
  const rig r;
  r.enroll("short", http::told_at_once_max);
  r.enroll("long", http::told_at_once_max + 1);
  for (const auto* path : {"/nacos/v1/ns/instance/list", "/nacos/v2/ns/instance/list",
                           "/nacos/v3/client/ns/instance/list"}) {
    CHECK(r.aside(path, "serviceName=short") == 0);
    CHECK(r.aside(path, "serviceName=long") == 1);
  }
}

TEST_CASE("a long response reaches the client, and short ones do not wait for it") {
  const test::running_server s;
  const told::service in{"public", "DEFAULT_GROUP", "orders"};
  s.naming.catalogue->service_put(in, {});
  for (std::uint16_t port = 1; port <= 2'000; ++port) {
    told::instance one;
    one.ip = "127.0.0.1";
    one.port = port;
    s.naming.catalogue->instance_put(in, one);
  }
  s.naming.catalogue->committed();
  const auto list = s.get("/nacos/v1/ns/instance/list?serviceName=orders");
  CHECK(list.status == 200);
  CHECK(list.body.find("\"port\":2000") != std::string::npos);
  const auto all = s.get("/nacos/v1/ns/catalog/services?pageNo=1&pageSize=10&withInstances=false");
  CHECK(all.body.find("\"ipCount\":2000") != std::string::npos);
}

}  // namespace long_answers_test
