// run_json: the JSON of a live run's turns and appends
// (docs/specification/worker-protocol.md#live-runs). Independent of the exchange around them.
#pragma once

#include <string>
#include <string_view>

#include "durable/turns.hpp"
#include "durable/workers/json_object.hpp"

namespace troupe::durable {

struct read_records {
  run_append sent{};
  /// If not empty, `sent` ends before the bad record, and makes the run stuck with this.
  std::string problem{};
};

/// `finished` has the member `append`.
read_records read_append(const json_object& finished, const schema& active, std::string_view type,
                         fidelity detail);
/// Appends the members `timeout_ms` and `run` to an open object. Throws bad_member.
void append_run(std::string& out, const schema& active, const turn& read, fidelity detail);
/// Appends the member `records`, from run_page::records. Throws bad_member.
void append_records(std::string& out, const schema& active, std::string_view type,
                    std::string_view records, fidelity detail);

}  // namespace troupe::durable
