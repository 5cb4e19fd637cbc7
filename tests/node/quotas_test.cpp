// Quotas on real nodes, whose state is in RocksDB.
#include <deque>

#include "tests/node/cluster_fixture.hpp"
#include "troupe/client.hpp"
#include "troupe/session.hpp"

namespace quotas_test {
namespace {

using namespace troupe;
using namespace troupe::testing;

constexpr std::uint64_t mib = 1U << 20U;

/// "KEY=VALUE" stores the value, and "KEY" erases it. A query returns the bytes of all pairs.
class pairs final : public processor {
 public:
  [[nodiscard]] std::string group() const override { return {}; }
  reply apply(const command& c, state_batch& batch) override {
    const auto text = c.data.view();
    const auto key = text.substr(0, text.find('='));
    key == text ? batch.erase(key) : batch.put(key, text.substr(key.size() + 1));
    return reply::ok();
  }
  [[nodiscard]] bool frees_space(std::string_view text) const override {
    return !text.contains('=');
  }
  [[nodiscard]] reply query(std::string_view /*request*/, const state_view& view) const override {
    std::size_t bytes = 0;
    view.scan({}, {}, [&](std::string_view key, std::string_view value) {
      bytes += key.size() + value.size();
      return true;
    });
    return reply::ok(std::to_string(bytes));
  }
};

struct limited_cluster : cluster {
  explicit limited_cluster(std::size_t size, tuning tune = keep_leaders)
      : cluster(size, {}, std::move(tune)) {
    for (const auto& [id, address] : members()) add_kind(id);
    REQUIRE(at(1).create_group("part:a").get().code == error_code::ok);
  }
  void add_kind(raft::node_id id) {
    const auto make = [](const std::string& /*group*/) { return std::make_shared<pairs>(); };
    REQUIRE(at(id.value()).add_kind("part", make).code == error_code::ok);
    at(id.value()).finish_adding();
  }
  void limit(const std::string& name, const quota& change) {
    const auto why = at(1).set_quota(name, change).get();
    INFO(why.message);
    REQUIRE(why.code == error_code::ok);
  }
  std::future<result> send(const std::string& text) {
    return at(1).group("part:a").propose(text, {patience, {}});
  }
  error_reason reason_for(const std::string& text) {
    const auto r = send(text).get();
    REQUIRE((r || r.error().reason != error_reason::unspecified));
    return r ? error_reason::unspecified : r.error().reason;
  }
  std::uint64_t stored_bytes() {
    return std::stoull(text_of(at(1).group("part:a").query("", {patience}).get()));
  }
};

/// A command whose pair has `bytes`. It compresses well, which must not matter.
std::string pair_of(int number, std::size_t bytes) {
  const auto key = std::to_string(1000 + number);
  return key + '=' + std::string(bytes - key.size(), 'x');
}

TEST_CASE("a group stops at its size with many MiB in flight, and goes on once it has shrunk") {
  constexpr std::uint64_t pair_bytes = 256U << 10U;
  limited_cluster c(3);
  c.limit("part", {.size_max = 4 * mib});
  std::deque<std::future<result>> sent;
  for (int i = 0; i < 100; ++i) sent.push_back(c.send(pair_of(i, pair_bytes)));
  std::vector<int> accepted;
  for (int i = 0; auto& each : sent) {
    if (const auto r = each.get()) {
      accepted.push_back(i);
    } else {
      CHECK(r.error().code == error_code::disk_full);
      CHECK(r.error().reason == error_reason::size_quota);
      CHECK_THAT(r.error().message, Catch::Contains("4 MiB"));
    }
    ++i;
  }
  REQUIRE(accepted.size() == 4 * mib / pair_bytes);
  CHECK(c.stored_bytes() == 4 * mib);
  for (auto& [id, n] : c.nodes()) {
    CHECK(eventually([&] {
      const auto shown = c.group_of(*n, "part:a").quota;
      return shown.is_size_exact && shown.size == 4 * mib && shown.limits.size_max == 4 * mib;
    }));
  }

  REQUIRE(c.send(std::to_string(1000 + accepted.front())).get());
  sent.clear();
  for (int i = 0; i < 100; ++i) sent.push_back(c.send(pair_of(accepted.back(), pair_bytes)));
  for (auto& overwrite : sent) CHECK(overwrite.get());
}

TEST_CASE("a size limit covers earlier data, and holds after a restart of all nodes") {
  limited_cluster c(3, {});
  const auto in_session = session::open(c.at(1).group("part:a"), {.timeout = patience}).get();
  REQUIRE(in_session->propose(pair_of(0, 2 * mib), {patience, {}}).get());
  c.limit("part:a", {.size_max = mib});
  for (const auto& [id, address] : c.members()) c.stop(id);
  for (const auto& [id, address] : c.members()) {
    c.start(id);
    c.add_kind(id);
  }
  const auto opened = session::open(c.at(2).group("part:a"), {.timeout = patience}).get();
  REQUIRE(opened);
  CHECK(opened->propose("b=1", {patience, {}}).get().error().reason == error_reason::size_quota);
  CHECK(opened->propose("1000", {patience, {}}).get());
  CHECK(opened->propose("c=1", {patience, {}}).get());
  CHECK(c.stored_bytes() == 2);
}

TEST_CASE("above its rate a group rejects all but deletions, and applies nothing that it rejects") {
  limited_cluster c(1);
  const auto opened = session::open(c.at(1).group("part:a")).get();
  c.limit("part", {.write_rate_max = 1});
  REQUIRE(opened->propose(pair_of(0, mib), {patience, {}}).get());
  const auto rejected = opened->propose("b=1", {patience, {}}).get().error();
  CHECK(rejected.code == error_code::overloaded);
  CHECK(rejected.reason == error_reason::rate_quota);
  CHECK(c.stored_bytes() == mib);
  CHECK(c.send("1000").get());
  CHECK(c.reason_for("b=1") == error_reason::rate_quota);

  c.limit("part:a", {.write_rate_max = quota::unlimited});
  CHECK(opened->propose("c=1", {patience, {}}).get());
  CHECK(c.stored_bytes() == 2);
}

TEST_CASE("a client sets quotas, and the next group of a name has no override") {
  limited_cluster c(1);
  client_options options;
  options.endpoints = {c.members().begin()->second};
  const auto remote = client::connect(options).value();
  const auto code_of = [&](const std::string& name, const quota& change) {
    return remote->set_quota(name, change).get().code;
  };
  CHECK(code_of("part", {.size_max = 0}) == error_code::invalid_argument);
  CHECK(code_of("part:", {.size_max = 1}) == error_code::invalid_argument);
  CHECK(code_of("other", {.size_max = 1}) == error_code::refused);
  CHECK(code_of("part:b", {.size_max = 1}) == error_code::unknown_group);
  const auto first = remote->find_group("part:a").get()->exact_name();
  REQUIRE(code_of(first, {.size_max = 1}) == error_code::ok);
  REQUIRE(c.send("a=1").get());
  CHECK(c.reason_for("b=1") == error_reason::size_quota);

  REQUIRE(remote->remove_group("part:a").get().code == error_code::ok);
  REQUIRE(remote->create_group("part:a").get().code == error_code::ok);
  CHECK(code_of(first, {.size_max = 1}) == error_code::unknown_group);
  CHECK(c.send("a=1").get());
  CHECK(c.send("b=1").get());
}

TEST_CASE("a quota is rejected while the cluster can return to the previous release") {
  limited_cluster c(1, [](node_options& o) { o.level_max = codec::oldest_live_level; });
  const auto why = c.at(1).set_quota("part", {.size_max = mib}).get();
  CHECK(why.code == error_code::refused);
  CHECK_THAT(why.message, Catch::Contains("feature level"));
}

}  // namespace
}  // namespace quotas_test
