// Backup, restore and rescue in a program that embeds its nodes.
#include "tests/node/backup_path.hpp"
#include "tests/node/tenant_cluster.hpp"

namespace recovery_test {
namespace {

using namespace troupe;
using namespace troupe::testing;
using namespace std::chrono_literals;
using raft::node_id;

void fill(tenant_cluster& c) {
  c.create("tenant:a");
  c.create("tenant:b");
  c.create("tenant:empty");
  c.add("tenant:a", "1");
  c.add("tenant:b", "2");
  c.add("counter", "3");
}

std::string sums(tenant_cluster& c) {
  std::string all;
  for (const char* group : {"tenant:a", "tenant:b", "tenant:empty", "counter"}) {
    all += c.sum_on(c.any(), group);
  }
  return all;
}

TEST_CASE("a backup restores every group into a new cluster, with or without placement") {
  const bool is_placed = GENERATE(false, true);
  const backup_path file;
  {
    tenant_cluster from(4);
    if (!is_placed) from.place();
    fill(from);
    REQUIRE(back_up(from.at(4), file.path).message.empty());
  }
  tenant_cluster to(4);
  if (is_placed) to.place();
  REQUIRE(restore(to.at(2), file.path).message == "");
  CHECK(sums(to) == "1203");
  to.create("tenant:later");
}

TEST_CASE("one group of a kind is restored alone, and over data only on request") {
  tenant_cluster c(3);
  fill(c);
  const backup_path file;
  REQUIRE(back_up(c.at(1), file.path).message.empty());
  c.add("tenant:a", "4");
  c.add("counter", "4");
  c.remove("tenant:b");

  CHECK_THAT(restore(c.at(1), file.path).message, Catch::Contains("has data already"));
  CHECK(restore(c.at(1), file.path, {.only = {"tenant:c"}}).code == error_code::invalid_argument);
  REQUIRE(restore(c.at(1), file.path, {.only = {"tenant:b"}}).message == "");
  CHECK(sums(c) == "5207");
  c.remove("tenant:b");
  c.create("tenant:b");  // so the same call is no repetition
  REQUIRE(restore(c.at(1), file.path, {.only = {"tenant:b"}}).message == "");
  CHECK(sums(c) == "5207");
  REQUIRE(restore(c.at(1), file.path, {.only = {"tenant"}, .replace = true}).message == "");
  CHECK(sums(c) == "1207");
}

TEST_CASE("a group is restored under another name, without the sessions of the original") {
  tenant_cluster c(3);
  fill(c);
  const backup_path file;
  REQUIRE(back_up(c.at(1), file.path).message.empty());
  c.add("tenant:a", "4");
  CHECK(restore(c.at(1), file.path, {.as = "tenant:old"}).code == error_code::invalid_argument);
  CHECK_THAT(restore(c.at(1), file.path, {.only = {"tenant:a"}, .as = "counter"}).message,
             Catch::Contains("must be tenant:KEY"));
  REQUIRE(restore(c.at(1), file.path, {.only = {"tenant:a"}, .as = "tenant:old"}).message == "");
  CHECK(c.sum_on(c.at(2), "tenant:old") == "1");
  CHECK(c.sum_on(c.at(2), "tenant:a") == "5");
  const auto sessions_of = [&](const std::string& group) {
    const auto& parts = c.at(1).inside();
    return parts.states->pin(parts.groups->find(group)->id()).value().records->get("ost");
  };
  CHECK(sessions_of("tenant:a"));
  CHECK_FALSE(sessions_of("tenant:old"));
}

TEST_CASE("the last node of three saves what it has, and says that writes may be missing") {
  const backup_path file;
  {
    tenant_cluster from(3);
    fill(from);
    REQUIRE(sums(from) == "1203");
    from.stop(node_id{2});
    from.stop(node_id{3});
    const auto saved = back_up(from.at(1), file.path, 2s);
    CHECK(saved.code == error_code::refused);
    CHECK_THAT(saved.message, Catch::Contains("4 of them with a warning"));
    CHECK_FALSE(std::filesystem::exists(file.path));
  }
  tenant_cluster to(1);
  REQUIRE(restore(to.at(1), file.incomplete_path).message == "");
  CHECK(sums(to) == "1203");
}

TEST_CASE("a file that is missing or cut short changes nothing") {
  tenant_cluster c(1);
  fill(c);
  const backup_path file;
  CHECK(restore(c.at(1), file.path).code == error_code::invalid_argument);
  CHECK(back_up(c.at(1), file.path + "/no/folder").code == error_code::storage_failed);
  REQUIRE(back_up(c.at(1), file.path).message.empty());
  c.remove("tenant:b");
  std::filesystem::resize_file(file.path, std::filesystem::file_size(file.path) - 1);
  CHECK_THAT(restore(c.at(1), file.path, {.replace = true}).message, Catch::Contains("truncated"));
  CHECK(c.at(1).list_groups("tenant").get().value().groups.size() == 2);
  c.at(1).stop();
  CHECK(back_up(c.at(1), file.path).code == error_code::shutting_down);
}

TEST_CASE("a backup names a node that has not enabled recovery") {
  cluster c(2);
  c.await_leader();  // a backup examines the nodes that it reaches
  const backup_path file;
  CHECK(back_up(c.at(1), file.path).message == "node 2 has not called enable_recovery()");
}

TEST_CASE("the last node of three is rescued with all its groups, and creates new ones") {
  const bool is_placed = GENERATE(false, true);
  tenant_cluster c(3);
  if (is_placed) c.place();
  fill(c);
  REQUIRE(sums(c) == "1203");
  for (const char* group : {"tenant:a", "tenant:b", "counter"}) {
    REQUIRE(eventually([&] {
      return cluster::same_content(c.at(1), c.at(2), group) &&
             cluster::same_content(c.at(1), c.at(3), group);
    }));
  }
  c.stop(node_id{3});
  CHECK_THAT(rescue_cluster(c.at(1), {node_id{2}, node_id{3}}, {.timeout = 0ms}).message,
             Catch::Contains("node 2 is running"));
  c.stop(node_id{2});
  CHECK(rescue_cluster(c.at(1), {node_id{1}}).code == error_code::invalid_argument);

  REQUIRE(rescue_cluster(c.at(1), {node_id{2}, node_id{3}}).message == "");
  CHECK(sums(c) == "1203");
  c.add("tenant:a", "1");
  c.remove("tenant:b");
  c.create("tenant:later");
}

}  // namespace
}  // namespace recovery_test
