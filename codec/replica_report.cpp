#include "codec/replica_report.hpp"

#include "codec/packing.hpp"
#include "codec/tape.hpp"

namespace troupe::codec {
namespace {

constexpr std::uint32_t report_fields = 13;
constexpr std::uint32_t checkpoint_fields = 3;
constexpr std::size_t report_tokens_max =
    1 + report_fields + (std::size_t{1 + checkpoint_fields} * checkpoints_per_report_max);

void pack_cursor(string_packer& p, const report_cursor& at) {
  p.pack_array(2);
  p.pack_uint64(at.run);
  p.pack_uint64(at.revision);
}

report_cursor take_cursor(cursor& c) {
  c.array("cursor", 2, 2);
  const auto run = c.number("cursor.run");
  return {run, c.number("cursor.revision")};
}

report_request take_report_request(cursor& c) {
  c.array("request", 2, 2);
  const auto after = take_cursor(c);
  return {after, raft::node_id{c.number("request.node")}};
}

void pack_report(string_packer& p, const replica_report& r) {
  p.pack_array(report_fields);
  pack(p, r.group);
  p.pack_uint64(r.start);
  p.pack_uint8(static_cast<std::uint8_t>(r.state));
  pack(p, r.applied);
  pack(p, r.needs);
  pack(p, r.needs_term);
  p.pack_uint32(r.version_active);
  p.pack_uint32(r.version_lowest);
  p.pack_uint32(r.version_highest);
  pack(p, r.kept_at);
  pack(p, r.rebuilt_at);
  pack(p, r.last_skipped);
  p.pack_array(static_cast<std::uint32_t>(r.checkpoints.size()));
  for (const auto& at : r.checkpoints) {
    p.pack_array(checkpoint_fields);
    pack(p, at.index);
    p.pack_uint64(at.writes);
    p.pack_uint64(at.replies);
  }
}

std::vector<checkpoint> take_checkpoints(cursor& c) {
  std::vector<checkpoint> all;
  const auto count = c.array("report.checkpoints", 0, checkpoints_per_report_max);
  for (std::uint32_t i = 0; i < count && c.ok(); ++i) {
    c.array("checkpoint", checkpoint_fields, checkpoint_fields);
    checkpoint at;
    at.index = raft::log_index{c.number("checkpoint.index")};
    at.writes = c.number("checkpoint.writes");
    at.replies = c.number("checkpoint.replies");
    if (c.ok() && !all.empty() && at.index <= all.back().index) {
      c.refuse("checkpoint.index", "must ascend");
    }
    all.push_back(at);
  }
  return all;
}

replica_report take_report(cursor& c) {
  const auto index = [&c](const char* field) { return raft::log_index{c.number(field)}; };
  const auto version = [&c](const char* field) {
    return static_cast<std::uint32_t>(c.number(field, UINT32_MAX));
  };
  c.array("report", report_fields, report_fields);
  replica_report r;
  r.group = raft::group_id{c.number("report.group")};
  r.start = c.number("report.start");
  r.state = static_cast<replica_state>(
      c.number("report.state", static_cast<std::uint64_t>(replica_state::no_majority)));
  r.applied = index("report.applied");
  r.needs = index("report.needs");
  r.needs_term = raft::term{c.number("report.needs_term")};
  r.version_active = version("report.version_active");
  r.version_lowest = version("report.version_lowest");
  r.version_highest = version("report.version_highest");
  r.kept_at = index("report.kept_at");
  r.rebuilt_at = index("report.rebuilt_at");
  r.last_skipped = index("report.last_skipped");
  r.checkpoints = take_checkpoints(c);
  return r;
}

report_batch take_report_batch(cursor& c) {
  c.array("reports", 2, 2);
  report_batch batch{take_cursor(c), {}};
  const auto count = c.array("reports.list", 0, reports_per_batch_max);
  for (std::uint32_t i = 0; i < count && c.ok(); ++i) batch.reports.push_back(take_report(c));
  return batch;
}

}  // namespace

std::string encode_report_request(const report_request& request) {
  std::string out;
  string_sink sink{out};
  string_packer p(sink);
  p.pack_array(2);
  pack_cursor(p, request.after);
  pack(p, request.node);
  return out;
}

raft::expected<report_request, decode_error> decode_report_request(std::string_view record) {
  return decode_whole(record, "request", 5, take_report_request);
}

std::string encode_report_batch(const report_batch& batch) {
  std::string out;
  string_sink sink{out};
  string_packer p(sink);
  p.pack_array(2);
  pack_cursor(p, batch.next);
  p.pack_array(static_cast<std::uint32_t>(batch.reports.size()));
  for (const auto& r : batch.reports) pack_report(p, r);
  return out;
}

raft::expected<report_batch, decode_error> decode_report_batch(std::string_view record) {
  return decode_whole(record, "reports", 5 + (report_tokens_max * reports_per_batch_max),
                      take_report_batch);
}

}  // namespace troupe::codec
