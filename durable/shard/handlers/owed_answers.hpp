// owed_answers: keeps a farewell for each answer that a run owes to an actor of another tenant: the
// item to send instead if this tenant is removed. For a child in another tenant, that is the order
// to terminate, as when its parent is deleted. Independent of the removal.
//
//   bound   a row for each of a run's waiters and running or held children, and one for its parent
//
// A run's farewell to a waiter is a response with unknown_group, or from a C++ child the message
// that it has failed. That for a child lasts until the child has reported an end without the mark
// `held`, or the run has released or terminated it. A detached child has none.
#pragma once

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

/// For an item whose handler has returned. Call it before the commit, which may send the answer.
void note_owed_answer(shard_write& w, const work_item& request, bool responds_later);
/// For each item that a handler sends.
void note_sent_answer(shard_write& w, const work_item& sent);
/// Like note_owed_answer(), for a run's children.
void note_report_of_child(shard_write& w, const work_item& received);
/// Like note_sent_answer(), for a run's children.
void note_sent_to_child(shard_write& w, const work_item& sent);
/// For an actor that is deleted.
void forget_owed_answers(shard_write& w, const actor_address& actor);

}  // namespace troupe::durable
