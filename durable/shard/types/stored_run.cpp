#include "durable/shard/types/stored_run.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "durable/api/define_actor.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/workflow/journal.hpp"
#include "durable/workflow/live_schema.hpp"

namespace troupe::durable {

/// The engines of the SDKs keep their journal as a JSON object.
struct sdk_run_state {
  std::string journal;
  TROUPE_NAMED_FIELDS(sdk_run_state, "troupe_sdk_run", "journal", journal)
};

namespace {

/// The position after the JSON string that starts at `at`.
std::size_t end_of_json_string(std::string_view json, std::size_t at) {
  for (++at; at < json.size() && json[at] != '"'; ++at) {
    if (json[at] == '\\') ++at;
  }
  return at + 1;
}

/// Python and TypeScript name the times differently. This is no parser, because it needs only two
/// members of the outermost object, and must accept whatever those languages write, such as NaN.
void read_sdk_times(std::string_view json, stored_run& out) {
  int depth = 0;
  for (std::size_t at = 0; at < json.size();) {
    if (const char c = json[at]; c != '"') {
      if (c == '{' || c == '[') ++depth;
      if (c == '}' || c == ']') --depth;
      ++at;
      continue;
    }
    const auto start = std::exchange(at, end_of_json_string(json, at));
    if (depth != 1 || at >= json.size() || json[at] != ':') continue;
    const auto name = json.substr(start + 1, at - start - 2);
    const auto digits = json.substr(std::min(json.size(), json.find_first_not_of(": ", at)));
    std::uint64_t ms = 0;
    if (std::from_chars(digits.data(), digits.data() + digits.size(), ms).ec != std::errc()) {
      continue;
    }
    if (name == "started" || name == "startedMs") out.started_ms = ms;
    if (name == "ended" || name == "endedMs") out.ended_ms = ms;
  }
}

void read_header(std::string_view stored, stored_run& out) {
  if (stored.empty()) return;
  try {
    const journal recorded(stored);
    out.started_ms = static_cast<std::uint64_t>(recorded.header().started_ms);
    out.ended_ms = static_cast<std::uint64_t>(recorded.header().ended_ms);
    out.is_held = out.phase == run_phase::completed && recorded.header().has(run_mark::held);
    out.waits_long = recorded.header().has(run_mark::waits_long);
  } catch (const handler_failure&) {
    return;  // the run's status reports it
  }
}

}  // namespace

stored_run read_stored_run(std::string_view state) {
  auto run = decode_value<live_state>(state);
  if (!run) return {};
  stored_run out{std::move(run->phase), run->version, std::move(run->error),
                 run->journal.size() != 0};
  if (out.is_live) {
    read_header(run->journal.view(), out);
  } else if (const auto compiled = decode_value<run_state>(state)) {
    read_header(compiled->journal.view(), out);
  } else if (const auto sdk = decode_value<sdk_run_state>(state)) {
    read_sdk_times(sdk->journal, out);
  }
  if (!run_phase::is_final(out.phase)) out.ended_ms.reset();
  return out;
}

}  // namespace troupe::durable
