// streaming_route: a route whose job blocks for long, and sends the messages of
// backup/rules/job_stream.hpp meanwhile. Independent of the job.
//
// The job runs on a thread of its own. Bound: 1 MiB of messages wait while as many are written;
// beyond it the job blocks, until the connection's write timeout ends it. A node runs 4 backups
// and 1 rescue, and as many wait. A further one gets `overloaded`.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "actors/blocking_work.hpp"
#include "backup/rules/job_stream.hpp"
#include "http/wire/router.hpp"
#include "troupe/error.hpp"

namespace troupe::http {

/// Error shutting_down: the client has gone, or the server is stopping.
using message_sender = std::function<error(groups::job_message kind, std::string_view body)>;
/// Gets the request's body, and sends `end` itself. Its error becomes the message `failure`, or
/// the response if it has sent nothing.
using streaming_job = std::function<error(const std::string& body, const message_sender& send)>;

/// Responds with overloaded if `work` rejects the job.
handler streaming_route(std::shared_ptr<actors::blocking_work> work, streaming_job job);

}  // namespace troupe::http
