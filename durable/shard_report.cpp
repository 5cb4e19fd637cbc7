// The response of `#app`, in the notation of protocol_fields.hpp:
//
//   [[shard node is_leading is_stopped has_schema_conflict problem time_ms clocks status:bin]…]
//
// For the name of an app with tenants, it has up to two totals of the tenants that the node leads:
// the stopped ones and the others, each with their number as `shard`.
#include "durable/shard_report.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "codec/fields.hpp"
#include "durable/shard/storage/limits.hpp"
#include "durable/type_pauses.hpp"

namespace troupe::durable {
namespace {

/// The rule for a status inside another record.
struct as_nested_status {
  static void write(codec::field_writer& w, const shard_status& value) {
    w.binary(encode_reply(value));
  }
  static void read(codec::field_reader& r, std::string_view field, shard_status& value) {
    constexpr std::size_t status_bytes_max = 65'536;
    const auto decoded = decode_reply<shard_status>(r.binary(field, status_bytes_max));
    r.require(decoded.has_value(), "status: is malformed");
    if (decoded) value = *decoded;
  }
};

constexpr codec::as::list shard_report_list{shard_count_max, "shard", codec::as::tuple{9}};

/// 0 stands for none.
std::uint64_t earlier_of(std::uint64_t a_ms, std::uint64_t b_ms) {
  return a_ms == 0 || b_ms == 0 ? a_ms + b_ms : std::min(a_ms, b_ms);
}

void add_status(shard_status& total, const shard_status& one) {
  using status = shard_status;
  for (const auto count : {&status::actors, &status::timers, &status::lanes, &status::gaps,
                           &status::dead_letters_dropped}) {
    total.*count += one.*count;
  }
  for (const auto queue : {&status::messages, &status::effects, &status::events, &status::outgoing,
                           &status::idempotency_keys, &status::dead_letters}) {
    (total.*queue).count += (one.*queue).count;
    (total.*queue).bytes += (one.*queue).bytes;
  }
  total.backlogs.inboxes.count += one.backlogs.inboxes.count;
  total.backlogs.inboxes.bytes += one.backlogs.inboxes.bytes;
  total.backlogs.undeclared_results += one.backlogs.undeclared_results;
  for (const auto reason : pause_reasons) {
    auto& paused = total.backlogs.paused(reason);
    paused.count += one.backlogs.paused(reason).count;
    paused.since_ms = earlier_of(paused.since_ms, one.backlogs.paused(reason).since_ms);
  }
  for (const auto& runs : one.runs) {
    auto& sum = runs_of_version(total.runs, runs.version);
    sum = {runs.version, sum.running + runs.running, sum.stuck + runs.stuck};
  }
  total.restore.is_resharding = total.restore.is_resharding || one.restore.is_resharding;
  total.restore.is_unfinished = total.restore.is_unfinished || one.restore.is_unfinished;
  total.permit_waits = {total.permit_waits.count + one.permit_waits.count,
                        earlier_of(total.permit_waits.oldest_ms, one.permit_waits.oldest_ms)};
  merge_type_pauses(total.type_pauses, one.type_pauses);
  total.now_ms = std::max(total.now_ms, one.now_ms);
  total.next_tick_ms = std::min(total.next_tick_ms, one.next_tick_ms);
  total.oldest_message_ms = earlier_of(total.oldest_message_ms, one.oldest_message_ms);
  total.oldest_outgoing_ms = earlier_of(total.oldest_outgoing_ms, one.oldest_outgoing_ms);
  if (one.last_gap_ms > total.last_gap_ms) {
    total.last_gap_ms = one.last_gap_ms;
    total.last_gap_from = one.last_gap_from;
  }
}

}  // namespace

// Found by argument-dependent lookup, so it cannot have internal linkage.
void fields(auto& f, codec::is<shard_report> auto& m) {
  f("shard", m.shard);
  f("node", m.node, codec::as::at_most{});
  f("is_leading", m.is_leading);
  f("is_stopped", m.is_stopped);
  f("has_schema_conflict", m.has_schema_conflict);
  f("problem", m.problem);
  f("time_ms", m.clock.time_ms);
  f("clocks", m.clock.state,
    codec::as::at_most{static_cast<std::uint64_t>(groups::clock_state::unknown)});
  f("status", m.status, as_nested_status{});
}

shard_report total_of(const std::vector<shard_report>& shards) {
  shard_report total{.clock = {0, groups::clock_state::agreed}};
  for (const auto& one : shards) {
    if (total.problem.empty() || (one.has_schema_conflict && !total.has_schema_conflict)) {
      total.problem = one.problem;
    }
    for (const auto& overdue : one.overdue_effects) add_overdue(total.overdue_effects, overdue);
    if (one.node.is_none()) continue;
    const auto version = one.status.schema_version;
    const bool is_first = std::exchange(total.node, one.node).is_none();
    total.status.schema_version =
        is_first ? version : std::min(total.status.schema_version, version);
    total.is_stopped = total.is_stopped || one.is_stopped;
    total.has_schema_conflict = total.has_schema_conflict || one.has_schema_conflict;
    total.clock = {std::max(total.clock.time_ms, one.clock.time_ms),
                   std::max(total.clock.state, one.clock.state)};
    add_status(total.status, one.status);
  }
  return total;
}

bool are_dead_letters_full(const shard_status& status) {
  return status.supports(codec::feature::kept_work) &&
         status.dead_letters.bytes > shard_limits{}.dead_letter_bytes_max;
}

void keep_better(std::vector<shard_report>& by_shard, shard_report offered) {
  if (offered.shard >= by_shard.size()) return;
  const auto rank = [](const shard_report& r) {
    return std::tuple(!r.node.is_none(), r.is_leading, r.status.position);
  };
  auto& kept = by_shard[offered.shard];
  if (rank(offered) > rank(kept)) kept = std::move(offered);
}

std::string encode_reports(const std::vector<shard_report>& reports) {
  codec::field_writer w;
  shard_report_list.write(w, reports);
  return std::move(w).take();
}

raft::expected<std::vector<shard_report>, error> decode_reports(std::string_view bytes) {
  codec::field_reader r(bytes);
  std::vector<shard_report> reports;
  shard_report_list.read(r, "shards", reports);
  r.finish();
  if (!r.ok()) return raft::unexpected(error{error_code::invalid_argument, r.error().what, {}});
  return reports;
}

}  // namespace troupe::durable
