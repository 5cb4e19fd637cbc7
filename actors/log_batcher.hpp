// log_batcher: collects the writes of the groups that run back to back, and passes them to the log
// writer in one message. Otherwise the first would wake the writer and get a sync of its own, which
// the others would wait for. Independent of what the writes hold.
//
//   accepts  append_job   collected until the mailbox is drained
//            load_job     passed on, behind everything collected before
//            flush        from itself
//   sends    append_jobs  to the log writer
//   blocks   no
//   bound    the log writer's
//   lives    as long as its log writer: they are linked
#pragma once

#include "actors/log_writer.hpp"

namespace troupe::actors {

log_writer_actor spawn_log_batcher(caf::actor_system& system, batch_writer_actor writer);

}  // namespace troupe::actors
