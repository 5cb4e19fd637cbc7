// signal_queue: which signals enter a run's journal, and the rows in which those of actors wait
// while its queue is full. Independent of what takes them.
//
//   bound   queued_signals_max and queued_signal_bytes_max in the journal, and
//           waiting_signal_bytes_max behind them. A further signal is rejected with too_large.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "durable/app_definition.hpp"
#include "durable/workflow/journal.hpp"

namespace troupe::durable {

// Signals that nothing waits for must leave room for the run's own steps.
inline constexpr std::size_t queued_signals_max = 1000;
inline constexpr std::size_t queued_signal_bytes_max = std::size_t{512} << 10U;
inline constexpr std::size_t waiting_signal_bytes_max = std::size_t{64} << 20U;

/// Of such a dead letter. The explorers allow it, because their plans send signals at any time.
inline constexpr std::string_view unread_signal_reason =
    "the workflow has ended without reading the signal";

/// Returns whether it is in the journal now. A client's signal never waits. Error: too_large.
raft::expected<bool, error> add_signal(journal& to, context_backend& backend, std::string_view name,
                                       std::string_view payload, std::uint32_t flags = 0);
/// Whether admit_waiting_signals() is worth a command.
bool has_signals_to_admit(const journal& to, const context_backend& backend);
/// Returns the names of those that it has moved into the journal.
std::vector<std::string_view> admit_waiting_signals(journal& to, context_backend& backend);

/// Makes dead letters of a finished run's queued signals. They stay in the journal, for `retry`.
/// It leaves out those that start the next run, and returns whether there are any.
bool report_queued_signals(journal& of, context_backend& backend);
/// The records with which another journal continues the queue, if they have all these flags.
std::vector<run_record> queued_signal_records(journal& of, std::uint32_t flags = 0);
/// Likewise for a batch of those that wait, which it removes.
void report_waiting_signals(journal& of, context_backend& backend);

}  // namespace troupe::durable
