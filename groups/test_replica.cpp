#include <stdexcept>
#include <utility>

#include "actors/apply_command.hpp"
#include "persistence/memory_state.hpp"
#include "troupe/test_replica.hpp"

namespace troupe {

test_replica::test_replica(processor& tested)
    : tested_(&tested), state_(std::make_unique<persistence::memory_state>()) {
  restart(tested);
}

test_replica::~test_replica() = default;

reply test_replica::apply(std::string data, std::uint32_t version) {
  const command entry{next(state_->applied()), raft::term(1), raft::bytes(std::move(data)), false,
                      version};
  const auto write = state_->begin();
  auto replied = actors::apply_command(entry, *write, [&](const command& c, state_batch& batch) {
    return tested_->apply(c, batch);
  });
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
  tested_->loaded(*state_->view());
}

const persistence::memory_keys& test_replica::keys() const {
  return state_->keys();
}

}  // namespace troupe
