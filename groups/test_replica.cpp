#include "troupe/test_replica.hpp"

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <utility>

#include "actors/apply_command.hpp"
#include "actors/applying/processor_time.hpp"
#include "actors/channels/channel_records.hpp"
#include "persistence/memory_state.hpp"

namespace troupe {

test_replica::test_replica(processor& tested)
    : tested_(&tested), state_(std::make_unique<persistence::memory_state>()) {
  restart(tested);
}

test_replica::~test_replica() = default;

reply test_replica::apply(std::string data, std::uint32_t version) {
  version_ = version;
  return commit(next_command(std::move(data)));
}

command test_replica::next_command(std::string data) const {
  return {.index = next(state_->applied()),
          .term = raft::term(1),
          .data = raft::bytes(std::move(data)),
          .version = version_,
          .time = calls_->is_timed() ? now_ : time_point{}};
}

reply test_replica::apply_as(std::string_view caller, std::string data) {
  auto entry = next_command(std::move(data));
  entry.caller = caller;
  return commit(entry);
}

reply test_replica::receive(std::string_view sender, std::string data) {
  auto entry = next_command(std::move(data));
  entry.sender = sender;
  return commit(entry);
}

reply test_replica::return_message(const sent_message& message, const error& why) {
  auto entry = next_command(message.data);
  entry.sender = message.group;
  entry.is_returned = true;
  entry.return_code = why.code;
  entry.return_reason = why.reason;
  entry.return_message = why.message;
  return commit(entry);
}

std::vector<sent_message> test_replica::take_sent() {
  std::vector<sent_message> sent;
  const auto own = state_->own_view();
  own->scan(codec::outgoing_rows_prefix, {}, [&](auto /*key*/, std::string_view value) {
    const auto row = actors::readable_row(codec::decode_outgoing_row(value));
    actors::visit_queue(*own, {}, row, 0, [&](const codec::queued_message& message) {
      sent.push_back({row.receiver, std::string(message.content.payload.view())});
      return true;
    });
    return true;
  });
  // The channels are the only own records here. An entry that deletes them would change the
  // indexes of later commands.
  state_->clear_own_keys();
  return sent;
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
    auto expiry = next_command({});
    expiry.is_expiry = true;
    const auto replied = commit(expiry);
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
