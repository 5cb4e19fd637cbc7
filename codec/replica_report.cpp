// The msgpack of `#replicas`, which each node asks of every peer four times a second. The response
// has the reports that have changed. tests/codec/replica_report_test.cpp pins the bytes.
//
//   request  = [cursor node]
//   response = [cursor [report…]]
//   cursor   = [run revision]
//   report   = [group start state applied needs needs_term version_active version_lowest
//               version_highest kept_at rebuilt_at last_skipped [[index writes replies]…]]
#include "codec/replica_report.hpp"

#include <algorithm>
#include <functional>

#include "codec/fields.hpp"

namespace troupe::codec {

void fields(auto& f, is<report_cursor> auto& m) {
  f.tuple("cursor", 2);
  f("cursor.run", m.run);
  f("cursor.revision", m.revision);
}

void fields(auto& f, is<report_request> auto& m) {
  f.tuple("request", 2);
  f("request.after", m.after);
  f("request.node", m.node);
}

void fields(auto& f, is<checkpoint> auto& m) {
  f.tuple("checkpoint", 3);
  f("checkpoint.index", m.index);
  f("checkpoint.writes", m.writes);
  f("checkpoint.replies", m.replies);
}

void fields(auto& f, is<replica_report> auto& m) {
  f.tuple("report", 13);
  f("report.group", m.group);
  f("report.start", m.start);
  f("report.state", m.state, as::at_most{static_cast<std::uint64_t>(replica_state::no_majority)});
  f("report.applied", m.applied);
  f("report.needs", m.needs);
  f("report.needs_term", m.needs_term);
  f("report.version_active", m.version_active);
  f("report.version_lowest", m.version_lowest);
  f("report.version_highest", m.version_highest);
  f("report.kept_at", m.kept_at);
  f("report.rebuilt_at", m.rebuilt_at);
  f("report.last_skipped", m.last_skipped);
  f("report.checkpoints", m.checkpoints, as::list{checkpoints_per_report_max, "checkpoint"});
  const auto unordered =
      std::ranges::adjacent_find(m.checkpoints, std::greater_equal{}, &checkpoint::index);
  f.require(unordered == m.checkpoints.end(), "checkpoint.index: must ascend");
}

void fields(auto& f, is<report_batch> auto& m) {
  f.tuple("reports", 2);
  f("reports.next", m.next);
  f("reports.list", m.reports, as::list{reports_per_batch_max, "report"});
}

std::string encode_report_request(const report_request& request) {
  field_writer out;
  fields(out, request);
  return std::move(out).take();
}

raft::expected<report_request, decode_error> decode_report_request(std::string_view record) {
  field_reader in(record);
  return in.finish(in.read<report_request>());
}

std::string encode_report_batch(const report_batch& batch) {
  field_writer out;
  fields(out, batch);
  return std::move(out).take();
}

raft::expected<report_batch, decode_error> decode_report_batch(std::string_view record) {
  field_reader in(record);
  return in.finish(in.read<report_batch>());
}

}  // namespace troupe::codec
