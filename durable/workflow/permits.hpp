// permits: the actor that keeps the permits of one limit, and grants them in the order of
// permit_turns. Independent of runs: a holder is a sender and a tag. Both messages are safe to
// repeat.
//
// A permit of a rate is released when its attempt begins, and is free one period later. Counting
// from the grant instead would let permits pile up while no worker runs, and then allow a burst.
//
// The actor's key is NAME or NAME/KEY, and that of a rate starts with its period, as in
// "/60000ms/mail/acme". A holder's row has the key TYPE/TAG/KEY. The latest request's `max` counts.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "durable/app_definition.hpp"
#include "durable/workflow/live_schema.hpp"

namespace troupe::durable {

inline constexpr std::uint32_t limit_max = 1'000'000;
/// From level 6, the request for a retry has this bit in its `max`. A further field would change
/// the schema of every app with limits.
inline constexpr std::uint32_t retry_request_bit = 1U << 31U;

struct permit_state {
  std::uint32_t max = 0;
  std::uint32_t held = 0;  ///< in a rate, with its permit_uses
  // The places of the requests from below level 5, which come before those in permit_turns.
  std::uint64_t first = 0;
  std::uint64_t next = 0;
  TROUPE_NAMED_FIELDS(permit_state, "troupe_limit", "max", max, "held", held, "first", first,
                      "next", next)
};

/// The release with which a holder reports to a rate that an attempt has begun. That counts even
/// without a permit, as after an operator has reset the limit.
inline run_note note_of_attempt(std::string tag) {
  return {.tag = std::move(tag), .number = 1};
}

/// Tells a run that it has the permit that it asked for with this note.
using permit_sender = std::function<void(const actor_address& run, const run_note& granted)>;

// The holder is the backend's sender. They return whether more requests could be granted than one
// handler may; the caller then sends this actor a release with an empty note.
[[nodiscard]] bool acquire_permit(permit_state& state, context_backend& backend,
                                  const run_note& asked, const permit_sender& grant);
/// Also withdraws a request.
[[nodiscard]] bool release_permit(permit_state& state, context_backend& backend,
                                  const run_note& note, const permit_sender& grant);

}  // namespace troupe::durable
