// test_replica: runs a processor in a unit test, on the calling thread and with its state in
// memory. Independent of nodes, disks and test frameworks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "troupe/processor.hpp"

namespace troupe {

namespace actors {
class processor_time;
}
namespace persistence {
class memory_state;
}

/// What a processor has passed to state_batch::send().
struct sent_message {
  std::string group;
  std::string data;
  friend bool operator==(const sent_message&, const sent_message&) = default;
};

/// Calls a processor as a node would. Not thread-safe. Unlike a node, it lets exceptions from
/// query() and hooks reach the test. To test the leadership hooks, call them directly.
class test_replica {
 public:
  /// Starts with an empty state and calls loaded(). `tested` must outlive its use here.
  explicit test_replica(processor& tested);
  ~test_replica();
  test_replica(const test_replica&) = delete;
  test_replica& operator=(const test_replica&) = delete;

  /// Applies `data` as the next log entry, commits it and calls committed(). If the processor
  /// rejects the command or throws, its writes are undone. Throws std::runtime_error where a node
  /// would retry the command, as after std::bad_alloc.
  reply apply(std::string data, std::uint32_t version = 1);
  /// Like apply(), with `caller` as command::caller. It keeps the version of the last command, as
  /// the next two functions do.
  reply apply_as(std::string_view caller, std::string data);
  /// Like apply(), for a message from the group `sender`. A node would return it if it is rejected.
  reply receive(std::string_view sender, std::string data);
  /// Like apply(), for a message of this processor that comes back with the error `why`.
  reply return_message(const sent_message& message, const error& why);
  /// Removes the messages that committed commands have sent. They are sorted by group, and each
  /// group's are in order. Until then they count towards the limit of their queue.
  std::vector<sent_message> take_sent();
  [[nodiscard]] reply query(std::string_view request) const;

  /// For a `timed` processor. The time starts on 1 January 2030, and only advance() changes it.
  [[nodiscard]] time_point now() const { return now_; }
  /// Calls expire() at each deadline on the way, as a leader would. Throws std::runtime_error if
  /// that throws, or is called a million times.
  void advance(std::chrono::milliseconds time);

  /// Simulates a restart: keeps the state, continues with `fresh` and calls its loaded().
  void restart(processor& fresh);

  /// The committed state. To check that apply() is deterministic, apply the same commands to two
  /// replicas and compare their keys.
  [[nodiscard]] const std::map<std::string, std::string, std::less<>>& keys() const;

 private:
  [[nodiscard]] command next_command(std::string data) const;
  reply commit(const command& entry);

  processor* tested_;
  std::unique_ptr<actors::processor_time> calls_;
  time_point now_{std::chrono::sys_days{std::chrono::year{2030} / 1 / 1}};
  std::uint32_t version_ = 1;  ///< of the last command
  std::unique_ptr<persistence::memory_state> state_;
};

}  // namespace troupe
