// channel_check: whether the saved states of several groups agree about the messages between them.
// Pure. Independent of how states are pinned and saved.
//
// They agree about a channel if `received` is at most `sent`, and `acknowledged` is at most
// `received`. The second condition counts only if the row is bound to the saved receiver, and
// `acknowledged` is above `base`. After a rollback, an acknowledgement repairs the first, and a
// message without content the second.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "codec/channel_rows.hpp"
#include "raft/bytes.hpp"
#include "troupe/processor.hpp"

namespace troupe::actors {

struct saved_channels {
  std::string group{};
  codec::tenant_id tenant{};
  codec::channel_summary summary{};
  std::vector<codec::outgoing_row> outgoing{};
  std::vector<codec::incoming_row> incoming{};
};

/// Reads all rows from a group's own records, and no messages.
saved_channels read_saved_channels(std::string group, codec::tenant_id tenant,
                                   const state_view& own);

struct broken_channel {
  enum class fault : std::uint8_t {
    never_sent,  ///< the receiver has a message that the sender has not sent
    lost,        ///< the sender has deleted a message that the receiver does not have
  };
  std::string sender{};
  std::string receiver{};
  fault what = fault::never_sent;
  /// An encoded channel command that states only what is true, for repaired_group(). It fixes a
  /// channel that a rollback has broken, and does nothing if the states only differ in age.
  raft::bytes repair{};

  [[nodiscard]] const std::string& repaired_group() const {
    return what == fault::never_sent ? sender : receiver;
  }
};

/// Checks the channels whose ends are both in `groups`. List groups without rows too: one of them
/// may have been saved before its first message.
std::vector<broken_channel> check_channels(std::span<const saved_channels> groups);

}  // namespace troupe::actors
