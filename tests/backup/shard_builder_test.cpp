// New shards are built into a real state store.
#include "backup/resharding/shard_builder.hpp"

#include <catch2/catch.hpp>
#include <filesystem>

#include "durable/shard/storage/rows.hpp"
#include "persistence/group_agreement.hpp"
#include "persistence/memory_state.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace troupe::groups::shard_builder_test {
namespace {

using durable::row_key;
using durable::row_kind;

constexpr std::uint64_t actor_count = 40;

/// The actors' tables are in another order than their keys, with other rows between the kinds.
persistence::memory_changes rows_of_one_shard() {
  durable::shard_record record{.schema_hash = 1};
  record.status.next_id = 1'000;
  persistence::memory_changes rows{{row_key(row_kind::shard), encode_fields(record)}};
  for (std::uint64_t n = 0; n < actor_count; ++n) {
    const durable::actor_address actor{"cart", std::to_string(n)};
    const auto id = actor_count - n;
    rows[durable::actor_key(actor.type, actor.key)] =
        encode_fields(durable::actor_record{.revision = 1, .tables_id = id});
    rows[row_key(row_kind::table, id)] = actor.key;
    rows[row_key(row_kind::table_type, id)] = "type";
    rows[row_key(row_kind::start, actor)] = "";
    rows[row_key(row_kind::idle_index, n)] = encode_fields(actor);
  }
  return rows;
}

}  // namespace

TEST_CASE("a node builds the same durable states with and without sorting its bulk rows") {
  const persistence::scratch_directory folder;
  const auto open = [&] {
    return std::move(persistence::state_store::open({folder.path() + "/state"}).value());
  };
  persistence::memory_space data;
  data.apply(rows_of_one_shard());
  const persistence::memory_space own;
  const raft::node_id self{1};
  const auto peers = raft::make_configuration({self});
  const raft::group_id id{20};
  shard_build job{
      self,
      {.number = 9,
       .shards = {{id, peers}, {raft::group_id{21}, raft::make_configuration({raft::node_id{2}})}}},
      {{data.view(), own.view()}},
      false,
      false,
      folder.path() + "/new"};
  const auto sorted = build_shards(job, *open()).value();
  CHECK((sorted[0] != 0 && sorted[1] == 0));
  job.is_large = true;
  CHECK(build_shards(job, *open()).value() == sorted);
  CHECK_FALSE(std::filesystem::exists(job.directory));

  const auto states = open();
  const auto built = states->open_group(id, {}).value();
  CHECK(built->point().peers == peers);
  const auto rows = built->view();
  const auto record = durable::load_shard(*rows);
  CHECK(record.status.origin == persistence::agreement_of(*built->own_view()).lineage);
  for (std::uint64_t n = 0; n < actor_count; ++n) {
    const auto key = std::to_string(n);
    const auto tables_id = durable::load_actor(*rows, record, {"cart", key}).tables_id;
    CHECK(rows->get(row_key(row_kind::table, tables_id)).value_or("") ==
          (durable::shard_of("cart", key, 2) == 0 ? key : ""));
  }
}

}  // namespace troupe::groups::shard_builder_test
