#include "troupe/test_replica.hpp"

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <utility>

#include "actors/apply_command.hpp"
#include "actors/applying/processor_time.hpp"
#include "persistence/memory_state.hpp"

namespace troupe {

test_replica::test_replica(processor& tested)
    : tested_(&tested), state_(std::make_unique<persistence::memory_state>()) {
  restart(tested);
}

test_replica::~test_replica() = default;

reply test_replica::apply(std::string data, std::uint32_t version) {
  version_ = version;
  command entry{next(state_->applied()), raft::term(1), raft::bytes(std::move(data))};
  entry.version = version;
  if (calls_->is_timed()) entry.time = now_;
  return commit(entry);
}

void test_replica::advance(std::chrono::milliseconds time) {
  constexpr int expiries_max = 1'000'000;
  const auto end = now_ + std::max(time, std::chrono::milliseconds{});
  for (int expiries = 0; calls_->is_timed(); ++expiries) {
    std::optional<time_point> due;
    calls_->find_due(*state_->view(), due);
    if (!due || *due > end) break;
    if (expiries == expiries_max) throw std::runtime_error("expire() does not move next_due()");
    now_ = std::max(now_, *due);
    const auto replied = commit({.index = next(state_->applied()),
                                 .term = raft::term(1),
                                 .data = {},
                                 .version = version_,
                                 .time = now_,
                                 .is_expiry = true});
    if (!replied.success) throw std::runtime_error(replied.error);
  }
  now_ = end;
}

reply test_replica::commit(const command& entry) {
  const auto write = state_->begin();
  auto replied = actors::apply_command(
      {entry, raft::entry_type::data}, *write,
      [&](const command& c, state_batch& data) { return calls_->apply(c, data); });
  if (const auto stored = write->commit({entry.index, entry.term, {}}); !stored.ok()) {
    throw std::runtime_error(stored.message());
  }
  tested_->committed();
  return replied;
}

reply test_replica::query(std::string_view request) const {
  return tested_->query(request, *state_->view());
}

void test_replica::restart(processor& fresh) {
  tested_ = &fresh;
  calls_ = std::make_unique<actors::processor_time>(fresh);
  tested_->loaded(*state_->view());
}

const persistence::memory_keys& test_replica::keys() const {
  return state_->keys();
}

}  // namespace troupe
