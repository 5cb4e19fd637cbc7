// channel_rig: one group's state, to which a test applies commands and channel commands.
#pragma once

#include <catch2/catch.hpp>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "actors/apply_command.hpp"
#include "actors/applying/monitored_state.hpp"
#include "actors/channels/channel_queries.hpp"
#include "codec/time_stamp.hpp"
#include "persistence/group_agreement.hpp"
#include "persistence/memory_state.hpp"

namespace troupe::testing {

inline raft::bytes channel_entry_of(const codec::channel_command& wanted,
                                    std::uint64_t time_ms = 0) {
  return codec::encode_stamped(
      {codec::stamped_kind::channel, time_ms, codec::encode_channel_command(wanted)});
}

/// Its commands share one batch until the test reads the state, so that they also share its cache.
class channel_rig {
 public:
  channel_rig(std::string its_name, std::uint32_t its_tenant)
      : name(std::move(its_name)), tenant(codec::tenant_id{its_tenant}) {
    persistence::agree(write().own(), {codec::newest_group_level, 77});
    restart();
  }

  /// Each word of a command is "GROUP<TEXT" to send, "no" to reject, "busy" to be overloaded,
  /// "throw", or a key to put. A returned command does `on_return` instead.
  reply apply(std::string text) {
    return apply_entry(raft::bytes(std::move(text)), raft::entry_type::data);
  }
  reply apply_entry(const raft::bytes& data, raft::entry_type type) {
    auto& to = write();
    return actors::apply_command({{index, raft::term{1}, data}, type, level}, to,
                                 [this](const command& c, state_batch& batch) {
                                   return processor ? processor(c, batch) : follow(c, batch);
                                 });
  }
  codec::channel_reply run(const codec::channel_command& wanted, std::uint64_t time_ms = 0) {
    const auto replied = apply_entry(channel_entry_of(wanted, time_ms), raft::entry_type::timed);
    REQUIRE(replied.success);
    return codec::decode_channel_reply(replied.data).value();
  }
  codec::channel_outcome outcome_of(const codec::channel_command& wanted) {
    return run(wanted).outcome;
  }

  /// Takes the next index.
  persistence::state_write& write() {
    if (!write_) write_ = state->begin();
    index = next(index);
    return *write_;
  }
  void commit() {
    if (write_) REQUIRE(std::exchange(write_, nullptr)->commit({index, raft::term{1}, {}}).ok());
  }
  void restart() {
    commit();
    state = actors::monitored_state::of(stored);
  }
  /// As a restore installs them.
  void freeze(std::uint64_t restore) {
    codec::channel_control control = summary();
    control.is_frozen = true;
    control.restore = restore;
    write().own().put(codec::channel_control_key, codec::encode_row(control));
    restart();
  }
  /// Continues from a copy of another state, at an index beyond all that were used.
  void roll_back_to(const persistence::memory_keys& own_keys) {
    commit();
    index = index + 1'000;
    stored = std::make_shared<persistence::memory_state>(
        persistence::applied_state{index, raft::term{1}, {}}, persistence::memory_keys{}, own_keys);
    restart();
  }

  [[nodiscard]] std::unique_ptr<state_view> own() {
    commit();
    return stored->own_view();
  }
  [[nodiscard]] persistence::memory_keys own_keys() {
    commit();
    return stored->own_keys();
  }
  [[nodiscard]] bool has_key(std::string_view key) {
    commit();
    return stored->keys().contains(key);
  }
  [[nodiscard]] codec::channel_summary summary() { return actors::channel_summary_of(*own()); }
  [[nodiscard]] codec::outgoing_batch queue(const std::string& receiver) {
    return actors::read_channel_batches(*own(), {{{receiver}}}).batches.at(0);
  }
  [[nodiscard]] std::vector<codec::channel_message> messages_for(const std::string& receiver) {
    const auto batch = queue(receiver);
    std::vector<codec::channel_message> all;
    all.reserve(batch.messages.size());
    for (const auto& one : batch.messages) {
      all.push_back(actors::message_for(name, tenant, summary(), batch.row, one));
    }
    return all;
  }
  codec::channel_outcome bind(channel_rig& to, std::uint64_t removal_before = 0) {
    return outcome_of(codec::bind_channel{to.name, queue(to.name).row.bound, to.tenant,
                                          raft::log_index{removal_before}, to.summary().fence});
  }
  /// Binds the row, delivers its messages and acknowledges what was received.
  void deliver(channel_rig& to) {
    REQUIRE(bind(to) == codec::channel_outcome::done);
    std::uint64_t received = 0;
    for (const auto& one : messages_for(to.name)) received = to.run(one).received;
    run(codec::acknowledge_messages{{{to.name, to.tenant, received}}});
  }

  const std::string name;
  const codec::tenant_id tenant;
  std::shared_ptr<persistence::memory_state> stored = std::make_shared<persistence::memory_state>();
  std::shared_ptr<actors::monitored_state> state = actors::monitored_state::of(stored);
  raft::log_index index;
  codec::group_level level = codec::newest_group_level;
  actors::command_applier processor;  ///< replaces the words
  std::string on_return;
  /// The messages that the processor got: "SENDER: DATA", and for a return " (CODE)".
  std::vector<std::string> got;

 private:
  reply follow(const command& c, state_batch& batch) {
    const std::string data(c.data.view());
    if (!c.sender.empty()) got.push_back(std::string(c.sender) + ": " + data);
    if (c.is_returned) got.back() += " (" + std::string(name_of(c.return_code)) + ")";
    std::istringstream words(c.is_returned ? on_return : data);
    for (std::string word; words >> word;) {
      if (word == "throw") throw std::runtime_error("thrown");
      if (word == "no" || word == "busy") {
        auto rejection = reply::refused(word);
        if (word == "busy") rejection.code = error_code::overloaded;
        return rejection;
      }
      const auto sign = word.find('<');
      sign == std::string::npos ? batch.put(word, "")
                                : batch.send(word.substr(0, sign), word.substr(sign + 1));
    }
    return reply::ok();
  }

  std::unique_ptr<persistence::state_write> write_;
};

}  // namespace troupe::testing
