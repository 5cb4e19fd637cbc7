// Commands, queries, replies and cursors of durable actors. Each decoder gets every input.
#include "durable/protocol.hpp"
#include "durable/shard/queues/schedule.hpp"
#include "durable/shard_report.hpp"
#include "durable/workers/takes.hpp"
#include "tests/fuzz/demands.hpp"

using namespace troupe;

namespace {

/// A channel's message takes 4 bytes of input and about 550 of memory, and vectors grow by
/// doubling.
constexpr fuzz::memory_limit limit{512, 16'384};

template <class Decode, class Encode>
bool check(std::string_view bytes, Decode decode, Encode encode) {
  const auto first = [&] {
    const fuzz::memory_meter meter(limit, bytes.size());
    return decode(bytes);
  }();
  if (!first) {
    fuzz::demand_named(first.error().message);
    return false;
  }
  const std::string encoded = encode(*first);
  const auto second = decode(encoded);
  fuzz::demand(second && encode(*second) == encoded, "a value survives encoding", encoded);
  return true;
}

template <class... Replies>
void check_replies(std::string_view bytes) {
  (check(bytes, durable::decode_reply<Replies>, durable::encode_reply<Replies>), ...);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto bytes = fuzz::view_of(data, size);
  const bool is_command = check(bytes, durable::decode_command, [](const auto& sent) {
    auto encoded = durable::encode(sent.command);
    durable::set_stamp(encoded, sent.stamp);
    return encoded;
  });
  const bool is_query =
      check(bytes, durable::decode_query, [](const auto& query) { return durable::encode(query); });
  fuzz::demand(!(is_command || is_query) || durable::operation_of(bytes).has_value(),
               "a request has an operation");
  check(bytes, durable::parse_cursor, [](const auto& cursor) { return to_string(cursor); });
  check(bytes, durable::decode_reports, durable::encode_reports);
  check(bytes, durable::decode_effect_ids, durable::encode_effect_ids);
  check(bytes, durable::decode_effect_report, durable::encode_effect_report);
  for (const std::string kind : {"", "cron "}) {
    const auto due_ms = durable::next_due_ms(kind + std::string(bytes), 1, 2);
    fuzz::demand(!due_ms || *due_ms > 2, "a schedule's next time is in the future");
  }
  using durable::decode_take, durable::decode_turns, durable::encode_take;
  check(bytes, decode_turns<durable::finished_turns>,
        [](const auto& m) { return command_of(m).turns; });
  check(bytes, decode_turns<durable::turn_search>,
        [](const auto& m) { return query_of(m).search; });
  check(bytes, decode_turns<durable::found_turns>, durable::encode_turns<durable::found_turns>);
  check(bytes, decode_take<durable::take_request>, encode_take<durable::take_request>);
  check(bytes, decode_take<durable::take_reply>, encode_take<durable::take_reply>);
  check(bytes, decode_take<durable::turns_report>, encode_take<durable::turns_report>);
  check_replies<durable::call_reply, durable::poll_reply, durable::shard_status,
                durable::actors_reply, durable::inspect_reply, durable::work_reply,
                durable::receive_reply, durable::acknowledge_reply, durable::channels_reply,
                durable::batches_reply, durable::paused_reply, durable::control_reply>(bytes);
  return 0;
}
