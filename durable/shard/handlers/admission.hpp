// admission: decides whether a handler that has returned may commit the work that it adds. Work is
// rejected only where it enters: a call gets an error, and any other handler waits. The decisions
// depend on stored byte counts alone, so all replicas reach the same. Independent of how work
// waits.
//
// An item counts its payload, its names and 64 bytes. A message or timer has no client that could
// retry it, so at a higher limit its actor is paused instead. The numbers follow from shard_limits.
//
//   bound                            checked for                               limit    beyond it
//   an actor's unhandled messages    a call that sends                         8 MiB    overloaded
//                                    any other handler that sends              32 MiB   paused
//   an actor's pending effects       a call that starts one                    64 MiB   overloaded
//                                    any other handler that starts one         128 MiB  paused
//   an inbox                         a call to its worker; a call in its       8 MiB    overloaded
//                                    shard that sends to it or sets its timer
//   the responses in an inbox        a response's handler that starts          32 MiB   paused
//                                    several requests or effects
//   the messages for another shard   a call that sends to that shard           64 MiB   overloaded
//   a shard's messages and effects   a call that adds one                      512 MiB  overloaded
//                                    any other handler that adds work          1 GiB    paused
//   a shard's inboxes                other shards' messages; effects' results  2 GiB    they wait
//   an actor's dead letters          a client's `send` to it; a C++ call in    8 MiB    overloaded
//                                    its shard that sends to it
//   a shard's dead letters           a call to a worker app; one that starts   64 MiB   overloaded
//                                    a message, timer or effect
//                                    any other handler that adds work; a       256 MiB  paused
//                                    repeating timer that fails
//                                    other shards' messages; effects' results  512 MiB  they wait
//
// An actor that has dead letters still takes the calls that wait for their result, because one of
// them may repair the cause. Above 256 MiB, that ends for calls to runs, and for C++ calls that
// start work.
//
// A retry of dead letters gets `overloaded` above 512 MiB of messages and effects. While the
// letters exceed 64 MiB, that limit is 1 GiB, so that an operator need not drop any.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "durable/shard/handlers/handler_run.hpp"

namespace troupe::durable {

/// Before a call's handler runs. Error: overloaded, if an operator has paused the actor, or
/// its type in a C++ app.
[[nodiscard]] error check_not_paused(shard_write& w, const actor_address& actor);
/// After a call's handler has returned. Error: overloaded.
[[nodiscard]] error admit_call(shard_write& w, const handler_run& run);
/// For a dead letter that an operator retries. Error: overloaded.
[[nodiscard]] error admit_retry(shard_write& w, const work_item& letter);

/// Why the handler of `item` must run again later instead of committing. It never waits for
/// a count that it does not raise, so a backlog that leads to no more work always drains.
[[nodiscard]] pause_reason reason_to_wait(shard_write& w, const handler_run& run,
                                          const work_item& item, std::uint64_t response_bytes,
                                          bool is_in_inbox);
/// Likewise, the group of another tenant to which it sends, and whose queue is full; or empty.
[[nodiscard]] std::string awaited_tenant_queue(const shard_write& w, const handler_run& run,
                                               const work_item& item);
[[nodiscard]] error full_tenant_queue(const std::string& group);
/// What ends a pause for such a reason, as the rest of a sentence after "until".
[[nodiscard]] std::string_view end_of_pause(const backlog& paused, const shard_limits& limits = {},
                                            bool has_tenants = false);

/// Level 2 has no inboxes, and its limits apply to the shard's queues: one for effects, and one for
/// the messages to each shard. A handler that adds to a full one fails. Error: too_large.
[[nodiscard]] error admit_at_level_2(const shard_write& w, const handler_run& run,
                                     const work_item& item, std::uint64_t response_bytes);
/// For a call to a worker's actor. Error: overloaded.
[[nodiscard]] error admit_to_inbox(shard_write& w, const call_command& call);

}  // namespace troupe::durable
