// batch_lines: reads the calls of a batch and writes their results, each as one line of JSON
// (docs/reference/http.md#batches). Independent of how calls run.
//
// A malformed line or an unknown member fails only its own call. A `path` may have the keys `.` and
// `..`. Besides `index`, `status` and `body`, which a 202 lacks, a result may have:
//   cursor, applied, timing   the headers Troupe-Cursor, Preference-Applied and Server-Timing
//   forwarded                 true in place of the header Troupe-Forwarded
//   position                  for a command in a lane: [shard, shard count, position]
//
// Two lines have no `index`. `{}` is sent when the first stream starts. A response whose parts were
// written over at least 500 ms ends with one such as {"streamed_ms":740}, by which a client notices
// a proxy that buffers.
#pragma once

#include <cstddef>
#include <forward_list>
#include <optional>
#include <string>
#include <string_view>

#include "http/query_string.hpp"

namespace troupe::http {

/// The members of one call, as views into its line or into `unescaped`.
struct call_line {
  using member = std::optional<std::string_view>;

  // The contents of strings.
  member path;
  member prefer;
  member idempotency_key;
  member traceparent;
  member lane;
  member tenant;
  member watch;
  member cursor;
  // JSON text, which is not validated yet.
  member message;
  member timeout_ms;
  member sequence;
  member positions;
  member wait_ms;

  std::forward_list<std::string> unescaped;
};

/// Rejects unknown and repeated members. One that is null counts as missing.
or_refusal<call_line> parse_call_line(std::string_view line);

/// The response has a JSON body or none.
void append_result_line(std::string& out, std::size_t index, const response& result);

}  // namespace troupe::http
