// The measured size of a state must equal the bytes of its keys and values, whatever was written.
#include "persistence/metered_state.hpp"

#include <catch2/catch.hpp>
#include <random>
#include <string>

#include "persistence/memory_state.hpp"
#include "persistence/prefix_discard.hpp"

namespace troupe::persistence::metered_state_test {
namespace {

using quality = size_reading::quality;

struct metered {
  void commit(state_write& batch) {
    REQUIRE(batch.commit({raft::log_index{++index}, raft::term{1}, {}}).ok());
  }
  void put(const std::string& key, std::size_t bytes) {
    const auto batch = state->begin();
    batch->put(key, std::string(bytes, 'x'));
    commit(*batch);
  }
  void count_all() const {
    while (state->count(100)) {
    }
  }
  [[nodiscard]] std::uint64_t scanned_bytes() const {
    std::uint64_t bytes = 0;
    state->view()->scan({}, {}, [&](std::string_view key, std::string_view value) {
      bytes += key.size() + value.size();
      return true;
    });
    return bytes;
  }

  std::shared_ptr<metered_state> state =
      std::make_shared<metered_state>(std::make_shared<memory_state>());
  std::uint64_t index = 0;
};

}  // namespace

TEST_CASE("the size is exact after random writes, rollbacks and erasures, also during its count") {
  std::mt19937 random(GENERATE(1U, 2U, 3U, 4U));
  metered m;
  const auto any_key = [&] { return "k" + std::to_string(random() % 40); };
  for (int i = 0; i < 40; ++i) m.put(any_key(), random() % 300);
  m.state->set_metered(true);
  for (int round = 0; round < 200; ++round) {
    static_cast<void>(m.state->count(100));
    const auto batch = m.state->begin();
    for (auto commands = random() % 4; commands > 0; --commands) {
      batch->set_savepoint();
      batch->put(any_key(), std::string(random() % 300, 'x'));
      batch->own().put("session", "not counted");
      if (random() % 2 == 0) batch->erase(any_key());
      if (random() % 30 == 0) discard_prefix(*batch, "k1");
      if (random() % 4 == 0) batch->rollback();
    }
    if (random() % 8 != 0) m.commit(*batch);
    const auto size = m.state->size();
    REQUIRE(size.bytes <= m.scanned_bytes());
    if (size.is == quality::exact) REQUIRE(size.bytes == m.scanned_bytes());
  }
  CHECK(m.state->size().is == quality::exact);
}

TEST_CASE("a batch that began before the meter was on causes another count") {
  metered m;
  const auto early = m.state->begin();
  early->put("a", "1234");
  m.state->set_metered(true);
  m.count_all();
  CHECK(m.state->size().bytes == 0);
  m.commit(*early);
  if (GENERATE(false, true)) m.put("b", 9);
  CHECK(m.state->size().is == quality::unknown);
  m.count_all();
  CHECK(m.state->size().bytes == m.scanned_bytes());
}

TEST_CASE("a meter that is off counts nothing, and forgets what it knew") {
  metered m;
  m.state->set_metered(true);
  m.count_all();
  m.state->set_metered(false);
  m.put("a", 9);
  CHECK_FALSE(m.state->count(100));
  m.state->set_metered(true);
  m.count_all();
  CHECK(m.state->size().bytes == 10);
}

}  // namespace troupe::persistence::metered_state_test
