#include "cluster/placement/format/report_format.hpp"

#include <algorithm>

#include "cluster/placement/format/field_rules.hpp"

namespace troupe::placement {

void fields(auto& f, codec::is<led_group> auto& m) {
  f("id", m.id);
  f("term", m.term);
  f("bytes", m.report.bytes);
  f("peers", m.report.peers, configuration_rule{});
  f("caught_up", m.report.caught_up, node_list_rule);
}

/// The end of a report. It is left out if it is empty, as it is unless the request asks for it.
struct leader_wishes_rule {
  static void list(auto& f, auto& node) {
    f("share_in_ms", node.share_in_ms, as::optional<>{});
    f("elected", node.elected, as::list{SIZE_MAX, "group"});
    f.require(std::ranges::is_sorted(node.elected), "elected: is not sorted");
  }
  static void write(codec::field_writer& w, const node_report& node) {
    if (node.share_in_ms || !node.elected.empty()) list(w, node);
  }
  static void read(codec::field_reader& r, std::string_view field, node_report& node) {
    if (r.bytes_left() == 0) return;
    list(r, node);
    if (!node.share_in_ms && node.elected.empty()) r.fail(field, "must be left out");
  }
};

void fields(auto& f, codec::is<report_message> auto& m) {
  f("disk_bytes", m.node.disk_bytes);
  f("free_bytes", m.node.free_bytes);
  f("unreachable", m.node.unreachable, node_list_rule);
  f("election_priority", m.node.election_priority);
  f("unfit_to_lead", m.node.unfit_to_lead, as::list{SIZE_MAX, "group"});
  f.require(std::ranges::is_sorted(m.node.unfit_to_lead), "unfit_to_lead: is not sorted");
  f("groups", m.groups, as::list{SIZE_MAX, "group", as::tuple{5}});
  f("wishes", m.node, leader_wishes_rule{});
}

std::string encode_report(const report_message& report) {
  return encode_array(report);
}

raft::expected<report_message, codec::decode_error> decode_report(std::string_view bytes) {
  auto r = array_reader(bytes);
  return r.finish(r.read<report_message>());
}

}  // namespace troupe::placement
