// job_stream: the messages in which a node sends a backup, or the progress of a rescue, and their
// framing (docs/specification/administration.md). Pure: independent of HTTP and of the jobs.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>

namespace troupe::groups {

/// A request's `timeout_ms` counts up to this.
inline constexpr std::chrono::hours job_timeout_max{24};

/// A `part` has bytes, `waiting`, `again` and `restart` have nothing, and all others a JSON object.
/// On the wire: do not change.
enum class job_message : char {
  waiting = 'w',   ///< the node is still at work
  head = 'h',      ///< of a backup that begins
  note = 'n',      ///< a warning about something that is not among the head's groups
  app = 'a',       ///< its shards follow
  group = 'g',     ///< its parts follow, unless it is empty or unchanged
  part = 'p',      ///< see backup/pinned_views.hpp
  again = 'x',     ///< the unfinished group or app is sent again from its start
  restart = 's',   ///< the whole backup is sent again, with a new head
  progress = 'r',  ///< of a rescue
  end = 'z',       ///< the job is finished. A stream without this message is not.
  failure = 'f',   ///< in place of `end`
};

void append_message(std::string& out, job_message kind, std::string_view body);

/// Splits a stream into messages. Keeps only the bytes of the last, unfinished one.
class job_stream_reader {
 public:
  /// Returns whether to go on. `kind` may be none of the enumerators.
  using visitor = std::function<bool(job_message kind, std::string_view body)>;

  /// False if the visitor has returned false, or a size is beyond the limit of a backup's frame.
  [[nodiscard]] bool feed(std::string_view bytes, const visitor& visit);

 private:
  std::string unfinished_;
};

}  // namespace troupe::groups
