// Which accounts a restore leaves in the cluster, and the marks of an import.
#include "processors/configuration/account_history.hpp"

#include <catch2/catch.hpp>

#include "codec/applied_level.hpp"
#include "processors/accounts.hpp"
#include "processors/configuration/import_marks.hpp"
#include "processors/fixed_width.hpp"
#include "tests/processors/applied_group.hpp"

namespace account_history_test {

using namespace troupe;
using namespace troupe::test;
using persistence::rows_by_key;
using persistence::saved_rows;

namespace auth = processors::auth;

struct cluster_accounts : applied_group<processors::accounts> {
  /// `salt` fills the hash.
  void user(std::string_view verb, std::string_view name, char salt = 0) {
    const auto hash = salt == 0 ? "" : "$2b$10$" + std::string(53, salt);
    REQUIRE(apply(auth::encode(auth::user_command{verb, name, hash})).success);
  }
  [[nodiscard]] rows_by_key rows() const { return {keys().begin(), keys().end()}; }
  [[nodiscard]] saved_rows saved() const { return {rows(), raft::log_index{last()}}; }
};

rows_by_key restored(const rows_by_key& before, const saved_rows& saved, bool may_go_back = false) {
  return auth::keys_of_accounts().revise(before, saved, raft::log_index{1'000}, may_go_back);
}

rows_by_key data_of(rows_by_key rows) {
  rows.erase(rows.lower_bound("v"), rows.end());
  return rows;
}

TEST_CASE("a restore keeps accounts that descend from the backup's, and replaces others") {
  const bool has_history = GENERATE(true, false);  // none below level 8
  const auto of = [has_history](const cluster_accounts& cluster) {
    auto saved = cluster.saved();
    if (!has_history) saved.rows.erase("a");
    return saved;
  };
  cluster_accounts own;
  own.user(auth::verb_user_admin, "nacos", 'a');
  own.user(auth::verb_user_add, "ann", 'b');
  const auto monday = of(own);
  own.user(auth::verb_user_update, "nacos", 'c');
  own.user(auth::verb_user_remove, "ann");
  const auto tuesday = of(own);

  const auto kept = restored(tuesday.rows, monday);
  CHECK(data_of(kept) == tuesday.rows);
  CHECK(kept.contains("vk"));
  CHECK(restored(kept, monday) == kept);
  CHECK_FALSE(restored(kept, tuesday).contains("vk"));
  CHECK(data_of(restored(tuesday.rows, {})) == tuesday.rows);

  cluster_accounts other;
  other.user(auth::verb_user_admin, "nacos", 'd');
  const auto copy = restored(of(other).rows, monday);
  CHECK(data_of(copy) == monday.rows);
  CHECK(data_of(restored({}, monday)) == monday.rows);
  CHECK(data_of(restored(copy, tuesday)) == tuesday.rows);

  const auto back = restored(kept, monday, true);
  CHECK(data_of(back) == monday.rows);
  CHECK_FALSE(back.contains("vk"));
  CHECK(data_of(restored(back, tuesday)) == monday.rows);

  REQUIRE(own.apply(auth::encode(auth::role_command{auth::verb_role_add, "dev", "nacos"})).success);
  const auto wednesday = of(own);
  CHECK(data_of(restored(restored({}, tuesday), wednesday)) == wednesday.rows);
}

TEST_CASE("accounts from a backup without a history stay once they have changed") {
  cluster_accounts own;
  const auto without_history = [&own] {
    auto saved = own.saved();
    saved.rows.erase("a");
    return saved;
  };
  own.user(auth::verb_user_admin, "nacos", 'a');
  own.user(auth::verb_user_add, "ann", 'b');
  const auto monday = without_history();
  own.user(auth::verb_user_update, "nacos", 'c');
  const auto tuesday = without_history();

  auto changed = restored({}, monday);
  REQUIRE(changed.erase("uann") == 1);
  processors::append_fixed(changed["a"], 0);
  processors::append_fixed(changed["a"], 1'001);
  CHECK_FALSE(restored(changed, tuesday).contains("uann"));
  CHECK(restored(changed, tuesday, true).contains("uann"));
}

TEST_CASE("below level 8, accounts have no history and reject import marks") {
  processors::accounts part;
  persistence::memory_state state;
  const auto batch = state.begin();
  const auto apply = [&](const std::string& data) {
    command entry{raft::log_index{1}, raft::term{1}, raft::bytes(data)};
    const codec::applying_at applying(codec::group_level{7});
    return part.apply(entry, *batch);
  };
  const auto hash = "$2b$10$" + std::string(53, '.');
  CHECK(apply(auth::encode(auth::user_command{auth::verb_user_add, "ann", hash})).success);
  CHECK_FALSE(batch->get("a"));
  CHECK(apply(auth::encode_mark_command({{1, 2}})).error ==
        "Configuration operation failed. verb: IMPORT_MARK is unknown");
}

TEST_CASE("import marks are set, read and removed, in bytes that must not change") {
  cluster_accounts g;
  const auto command = auth::encode_mark_command({{1, 2, 3, 4}});
  CHECK(hex(command) == "940101ab494d504f52545f4d41524b9401020304");
  REQUIRE(g.apply(command).success);
  REQUIRE(g.apply(auth::encode_mark_command({{1, 0, 2, 7}})).success);
  CHECK_FALSE(g.apply(auth::encode_mark_command({{3, 9, 5}})).success);
  CHECK(hex(g.ask(auth::encode_mark_query({{1, 3, 5}})).data) == "9401030593000400");
  std::string rows;
  for (const auto& [key, value] : g.keys()) rows += hex(key) + '=' + hex(value) + ' ';
  CHECK(rows ==
        "69=0000000000000001 690000000000000002=0000000000000007 "
        "6d=0000000000000001 6d0000000000000003=0000000000000004 ");
}

}  // namespace account_history_test
