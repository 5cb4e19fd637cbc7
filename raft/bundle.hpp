// bundle: one log entry that holds several commands, each at an index of its own. The log, the
// links and the disk then pay for an entry, and not for each command. Independent of what commands
// mean, and of how an entry is encoded.
//
// A bundle stands for the entries that it covers, and has no further meaning in the protocol. So a
// commit index, a snapshot or a conflict may lie in its middle, and part_of() then cuts it there.
// For a bundle of 11 to 14, a follower that has 11 and 12 appends 13 and 14, and keeps what it may
// have acknowledged. If another leader replaces 13, the log keeps 11 and 12. If the command at 13
// has crashed the process, the commands are applied one by one until it has been passed.
//
// Its data is each command's size in two bytes, big-endian, followed by the command. That is on
// disk and on the wire: do not change it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "raft/entry.hpp"

namespace troupe::raft {

/// Of entry::size_bytes(), for the bundles that a leader makes. A larger one would save no more.
inline constexpr std::uint64_t bundle_bytes_max = 64U << 10U;

/// How many of the commands, from the first on, fit into one entry of `bytes_max`; at least one.
std::size_t count_for_entry(std::span<const bytes> commands, std::uint64_t bytes_max);
/// The data of an entry with these commands. count_for_entry() must allow that many.
bytes data_for_entry(std::span<const bytes> commands);

/// False if the entry's type or data does not fit its count. The functions below require true.
bool has_valid_count(const entry& e);

/// What `e` covers of the indexes from `first` to `last`, which must be at least one. The result
/// shares its data, and has no checksum unless it is `e` itself. A leap is cut like a bundle.
entry_ptr part_of(const entry_ptr& e, log_index first, log_index last = log_index::max());

/// Reads an entry's commands in order.
class command_reader {
 public:
  static constexpr std::size_t size_bytes = 2;

  explicit command_reader(const entry& e) : rest_(e.data.view()), is_bundle_(e.count > 1) {}

  /// Call it at most `count` times. The result lies in the entry's data.
  std::string_view next() {
    if (!is_bundle_) return rest_;
    const auto command = rest_.substr(size_bytes, next_size());
    rest_.remove_prefix(size_bytes + command.size());
    return command;
  }

 private:
  friend bool has_valid_count(const entry& e);

  [[nodiscard]] std::size_t next_size() const {
    return std::size_t{static_cast<unsigned char>(rest_[0])} << 8U |
           static_cast<unsigned char>(rest_[1]);
  }

  std::string_view rest_;
  bool is_bundle_;
};

/// Whether `holds` is true of any of the entry's commands.
template <class Predicate>
bool any_command(const entry& e, const Predicate& holds) {
  command_reader commands(e);
  for (std::uint64_t i = 0; i < e.count; ++i) {
    if (holds(commands.next())) return true;
  }
  return false;
}

}  // namespace troupe::raft
