// commit_summary: what a shard reports after each commit, for its driver, waiting polls, metrics
// and the log. Nothing in it is replicated.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "durable/protocol.hpp"

namespace troupe::durable {

struct handler_report {
  enum class result : std::uint8_t { returned, rejected, failed };

  actor_address actor{};
  std::string name{};  ///< of the handler; always part of the app, so it can be a metric label
  /// What it handled; nullopt for a client's call.
  std::optional<work_kind> kind{};
  result how = result::returned;
  bool has_changed = false;    ///< the actor's revision changed: wake its polls
  std::uint64_t delay_ms = 0;  ///< since the timer was due or the message was sent
  std::string exception{};     ///< if it failed
  std::string trace{};         ///< the link of what it handled; see trace_link.hpp
  std::uint64_t span = 0;      ///< its own, if it has a link
  std::string warning{};       ///< a likely mistake in a handler that returned
  /// From context::log(), also if the handler failed. Bounded, and without control characters.
  std::vector<std::string> log{};
  std::uint64_t elapsed_ms = 0;  ///< on this machine; 0 without shard::set_handler_clock()
};

struct commit_summary {
  shard_status status{};
  /// The state was loaded or replaced, or the app was started, so any actor may have changed.
  bool is_reloaded = false;
  std::vector<handler_report> handlers{};  ///< in order; also when a node replays its log
  std::uint64_t dead_letters_added = 0;
  std::uint64_t dead_letters_dropped = 0;
  std::vector<backlog> paused{};  ///< the actors that the shard itself has paused
};

}  // namespace troupe::durable
