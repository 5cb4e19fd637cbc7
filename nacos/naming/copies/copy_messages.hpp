// copy_messages: what nodes ask each other about ephemeral instances, and what they answer. Knows
// neither bytes nor links.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "nacos/naming/service.hpp"
#include "raft/types.hpp"

namespace troupe::naming {

/// A node that has not answered for so long is silent.
inline constexpr std::uint64_t silent_after_ms = 10'000;

/// One run of one node. A node that was started again is another owner: what it had before lives
/// out its time, and its empty hands replace nothing.
struct instance_owner {
  raft::node_id node;
  std::uint64_t run = 0;  ///< by chance, so that no data directory has to be trusted
  friend auto operator<=>(const instance_owner&, const instance_owner&) = default;
};

struct instance_name {
  service_key service;
  std::string address;  ///< "ip:port"
  friend auto operator<=>(const instance_name&, const instance_name&) = default;
};

/// What an owner says of one instance. Only the owner changes it, so nothing can be in conflict.
struct copied_instance {
  instance_name name;
  host_ptr instance;           ///< null: taken away
  std::uint64_t revision = 0;  ///< of the owner; each change has the next one
  std::uint64_t registered_us = 0;
  bool beats = false;
};

/// What somebody has of an owner: all changes up to `revision`.
struct copy_position {
  instance_owner of;
  std::uint64_t revision = 0;
  /// It is being told everything from the beginning, and what it was not told at the end is gone.
  bool in_full = false;
  friend bool operator==(const copy_position&, const copy_position&) = default;
};

/// A client was here for an instance of the node that is asked.
struct visit {
  instance_name name;
  bool deregisters = false;  ///< else it gave a sign of life
  friend auto operator<=>(const visit&, const visit&) = default;
};

struct copy_question {
  instance_owner from;
  std::uint64_t time_ms = 0;  ///< cluster_time
  /// Of the node that is asked, and of owners that the asker does not hear itself.
  std::vector<copy_position> has;
  std::vector<visit> visits;
};

struct heard_owner {
  instance_owner who;
  std::uint64_t before_ms = 0;  ///< so long ago
  bool leaving = false;         ///< it stops: its clients are on their way to other nodes
  /// The teller does not hear the owner, and has its instances up to this revision. 0: it hears it.
  std::uint64_t remembered = 0;
};

/// What is new of one owner, in the order of revisions: a portion, or all of it.
struct owner_news {
  heard_owner of;
  bool from_start = false;  ///< everything follows, also what the asker has
  std::uint64_t after = 0;  ///< else it begins behind what the asker said to have
  std::vector<copied_instance> changes;
  std::uint64_t revision = 0;  ///< what the asker has afterwards
  bool complete = false;       ///< there is no more
  std::uint64_t count = 0;     ///< with complete: how many instances the owner has
};

struct copy_answer {
  heard_owner from;
  std::uint64_t time_ms = 0;
  bool ready = false;  ///< clients may come
  /// Owners that it hears itself, and those that it has heard and remembers: others may take their
  /// instances from it.
  std::vector<heard_owner> hears;
  std::vector<owner_news> news;
  std::uint64_t awake_ms = 0;  ///< for so long at least one node has always been running
};

/// What a node keeps on disk for the day when all nodes end at once: what it would tell a starting
/// node about every owner, itself included.
struct saved_copies {
  std::uint64_t wall_ms = 0;  ///< when, by its own clock
  std::uint64_t time_ms = 0;  ///< and by cluster_time
  std::vector<owner_news> news;
};

}  // namespace troupe::naming
