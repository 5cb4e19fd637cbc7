// The export of a pinned shard, and how long a view lives.
#include "backup/shard_views.hpp"

#include <catch2/catch.hpp>
#include <future>

#include "durable/shard/rows.hpp"
#include "persistence/group_agreement.hpp"

namespace troupe::durable::shard_views_test {
namespace {

struct fixed_records final : state_view {
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    const auto found = all.find(std::string(key));
    return found == all.end() ? std::nullopt : std::optional(found->second);
  }
  void scan(std::string_view, std::string_view from,
            const persistence::key_visitor& visit) const override {
    auto at = all.lower_bound(std::string(from));
    while (at != all.end() && visit(at->first, at->second)) ++at;
  }
  std::map<std::string, std::string> all;
};

}  // namespace

TEST_CASE("a pinned shard is exported stopped, in parts, without the records of its cluster") {
  shard_record running;
  running.status.position = 1;
  running.status.origin = 7;
  const auto records = std::make_shared<fixed_records>();
  records->all = {{"c", "configuration"},
                  {"da", std::string(codec::backup_frame_bytes, 'x')},
                  {"dm", encode_fields(running)},
                  {"dy", encode_fields(restore_mark{5})},
                  {"m", "applied"},
                  {"o" + std::string(persistence::agreement_key), "level"}};
  pinned_shard shard(raft::group_id{5}, {{raft::log_index{9}, raft::term{2}}, records});
  CHECK(shard.part(1).error().code == error_code::invalid_argument);
  codec::backup_writer writer;
  auto file = writer.begin({0, "c", "1", {"bank"}});
  CHECK(shard.part(0)->front() == 'g');
  file += writer.begin_group({"bank", {}, {}});
  for (const std::uint64_t number : {1, 2}) {
    const auto part = shard.part(number).value();
    CHECK((shard.part(number).value() == part));
    file += writer.records(part.substr(1));
  }
  CHECK(shard.part(3)->front() == 'e');
  CHECK_FALSE(shard.part(4));

  codec::backup_reader reader([&file](std::size_t bytes) {
    auto piece = file.substr(0, bytes);
    file.erase(0, bytes);
    return piece;
  });
  std::map<std::string, std::string> saved;
  const auto keep = [&](const auto& r) { saved[std::string(r.key)] = r.value; };
  REQUIRE((reader.begin() && reader.next_group() && reader.next_records(keep) &&
           reader.next_records(keep)));
  CHECK(saved.size() == 2);
  CHECK(decode_row<shard_record>(saved.at("m")).status.is_stopped(7));
}

TEST_CASE("a pinned shard with an unfinished restore cannot be saved") {
  const auto records = std::make_shared<fixed_records>();
  records->all = {{"dy", encode_fields(restore_mark{5, true})}};
  CHECK_THROWS_WITH(pinned_shard(raft::group_id{5}, {{}, records}).channels(),
                    Catch::Contains("unfinished"));
}

TEST_CASE("a view that is not used releases its shards") {
  std::promise<void> released;
  shard_views views(std::chrono::milliseconds{10});
  std::shared_ptr<const state_view> records(new fixed_records, [&](const state_view* gone) {
    delete gone;
    released.set_value();
  });
  REQUIRE(views.add("view", 0,
                    std::make_shared<pinned_shard>(
                        raft::group_id{5}, persistence::pinned_state{{}, std::move(records)})));
  REQUIRE(released.get_future().wait_for(std::chrono::minutes{1}) == std::future_status::ready);
  CHECK(views.find("view", 0) == nullptr);
}

}  // namespace troupe::durable::shard_views_test
