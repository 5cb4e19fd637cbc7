// troupe::ref and actors_of against the shards of tenants, with failures that the test chooses.
#include <catch2/catch.hpp>
#include <functional>

#include "codec/group_name.hpp"
#include "durable/api/shard_map.hpp"
#include "groups/requests/shard_names.hpp"
#include "tests/durable/shard/tenant_app.hpp"
#include "troupe/actors_of.hpp"
#include "troupe/ref.hpp"

namespace troupe::durable::tenant_test {
namespace {

/// Completes each request at once, and lets no pause take time.
class tenant_node final : public group_backend, public scheduler {
 public:
  tenants app;
  std::vector<std::string> requests;  ///< their groups
  /// Gets the result of the next command that reaches a tenant, and returns the client's.
  std::function<result(result)> intercept;

  void propose(const std::string& group, raft::bytes command, const propose_options& /*options*/,
               completion done) override {
    const auto name = route(group);
    if (name.empty()) return done(failure(error_code::unknown_group));
    auto outcome = as_result(app.apply_bytes(name, std::string(command.view())));
    done(intercept ? std::exchange(intercept, {})(std::move(outcome)) : std::move(outcome));
  }
  void query(const std::string& group, raft::bytes request, const query_options& /*options*/,
             completion done) override {
    const auto name = route(group);
    if (group == groups::shard_count_name("purse") && request.view().empty()) {
      return done(as_result(reply::ok(describe_tenant_layout(app.defined->schema))));
    }
    done(name.empty() ? failure(error_code::unknown_group)
                      : as_result(app.query(name, request.view())));
  }
  [[nodiscard]] std::chrono::milliseconds now() const override { return now_; }
  void after(std::chrono::milliseconds delay, std::function<void()> task) override {
    now_ += delay;
    task();
  }
  std::uint64_t random() override { return ++numbers_; }

  static result failure(error_code code, std::string message = {}) {
    return raft::unexpected(error{code, std::move(message), {}});
  }

 private:
  /// An exact name is always that of a removed group.
  std::string route(const std::string& group) {
    requests.push_back(group);
    const std::string name(tenant_in_group_name("purse", group));
    return app.all.contains(name) && !group.contains('@') ? name : "";
  }
  static result as_result(const reply& r) {
    return r.success ? result(response{raft::bytes(r.data), {}, {}}) : failure(r.code, r.error);
  }

  std::chrono::milliseconds now_{0};
  std::uint64_t numbers_ = 0;
};

struct tenant_client {
  tenant_client() { app.create("acme"); }

  outcome<int> pay(const std::string& key, const call_options& options = {}) const {
    return ref<wallet>(client, key).call(deposit{1}, options).get();
  }

  std::shared_ptr<tenant_node> node = std::make_shared<tenant_node>();
  tenants& app = node->app;
  std::shared_ptr<app_client> client = std::make_shared<app_client>(group("purse", node), node);
};

}  // namespace

TEST_CASE_METHOD(tenant_client, "a client learns the separators once, and routes by the key",
                 "[tenants]") {
  if (GENERATE(false, true)) CHECK(ref<wallet>(client, "acme/a").call(show{}).get().value() == 0);
  CHECK(pay("acme/a").value() == 1);
  for (const std::string name : {"0", "shards"}) {
    app.create(name);
    CHECK(pay(name + "/a").value() == 1);
    CHECK(ref<wallet>(client, name + "/a").call(show{}).get().value() == 1);
  }
  node->requests.clear();
  CHECK(pay("acme/a").value() == 2);
  CHECK(node->requests == std::vector<std::string>{"purse:acme"});
}

TEST_CASE_METHOD(tenant_client, "a call fails for a missing tenant, or a key that names none",
                 "[tenants]") {
  if (GENERATE(false, true)) CHECK(pay("acme/a"));
  CHECK(pay("nobody/a").error().code == error_code::unknown_group);
  CHECK(pay("no body/a").error().code == error_code::invalid_argument);
  CHECK(ref<wallet>(client, "/a").call(show{}).get().error().code == error_code::invalid_argument);
}

TEST_CASE_METHOD(tenant_client, "a list needs a prefix that names a tenant", "[tenants]") {
  app.create("acme2");
  for (const auto* key : {"acme", "acme/a", "acme/b", "acme2/a"}) app.call(key, deposit{1});
  const actors_of<wallet> wallets(client);
  using keys = std::vector<std::string>;
  CHECK(wallets.find({.prefix = "acme/"}).get().value().keys == keys{"acme/a", "acme/b"});
  CHECK(wallets.find({.prefix = "acme"}).get().value().keys == keys{"acme", "acme/a", "acme/b"});
  CHECK(wallets.find().get().error().code == error_code::invalid_argument);
  CHECK(wallets.find({.prefix = "nobody/"}).get().error().code == error_code::unknown_group);
}

TEST_CASE_METHOD(tenant_client, "a retry never reaches a later tenant of the name", "[tenants]") {
  const call_options options{.idempotency_key = GENERATE("", "k")};
  REQUIRE(pay("acme/other"));
  const bool is_lost = GENERATE(false, true);
  node->intercept = [&](const result& /*applied*/) {
    app.create("acme");
    return tenant_node::failure(is_lost ? error_code::outcome_unknown : error_code::no_leader,
                                codec::quoted_group("purse:acme@12"));
  };
  CHECK(pay("acme/a", options).error().code ==
        (is_lost ? error_code::outcome_unknown : error_code::unknown_group));
  node->intercept = [&](const result& /*stale*/) {
    return tenant_node::failure(error_code::no_leader);
  };
  CHECK(pay("acme/b", options).value() == 1);  // a new call does reach it

  node->intercept = [&](const result& /*applied*/) {
    app.create("acme");
    return tenant_node::failure(error_code::outcome_unknown);
  };
  CHECK(pay("acme/a", options).error().code == error_code::outcome_unknown);
  CHECK(app["acme/a"].balance == 0);
}

TEST_CASE_METHOD(tenant_client, "a lost attempt of a call to a tenant takes effect once",
                 "[tenants]") {
  const call_options options{.idempotency_key = GENERATE("", "k")};
  if (GENERATE(false, true)) REQUIRE(pay("acme/other"));
  node->intercept = [](const result& /*applied*/) {
    return tenant_node::failure(error_code::outcome_unknown);
  };
  CHECK(pay("acme/a", options).value() == 1);
}

TEST_CASE_METHOD(tenant_client, "a client remembers a bounded number of tenants", "[tenants]") {
  const auto shards = std::make_shared<shard_map>([] { return std::uint64_t{1}; });
  const group purse_group("purse", node);
  client = std::make_shared<app_client>(purse_group, node, shards);
  REQUIRE(pay("acme/a"));
  std::vector<std::weak_ptr<lane_pool>> pools;
  pools.reserve(shard_map::tenants_max + 100);
  for (std::size_t n = 0; n < shard_map::tenants_max + 100; ++n) {
    pools.emplace_back(shards->find(purse_group, {"wallet", std::to_string(n)}).lanes);
  }
  CHECK(std::ranges::count_if(pools, [](const auto& one) { return one.expired(); }) >= 100);
}

}  // namespace troupe::durable::tenant_test
