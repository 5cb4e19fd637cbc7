// The directory's entries, results, rows and reports. Each decoder gets every input. The input is
// also a log: entries, each after one byte of length, which the rules must survive in any order.
#include "cluster/health/report_format.hpp"
#include "cluster/placement/directory/apply.hpp"
#include "cluster/placement/format/entries.hpp"
#include "cluster/placement/format/report_format.hpp"
#include "cluster/placement/format/rows.hpp"
#include "cluster/placement/planner/app_plan.hpp"
#include "cluster/placement/planner/planner.hpp"
#include "tests/fuzz/demands.hpp"

using namespace troupe;

namespace {

/// A map's entry of two bytes takes a node of about 80.
constexpr fuzz::memory_limit limit{256, 16'384};

template <class Decode, class Encode>
void check(std::string_view bytes, Decode decode, Encode encode) {
  const auto first = [&] {
    const fuzz::memory_meter meter(limit, bytes.size());
    return decode(bytes);
  }();
  if (!first) return fuzz::demand_named(first.error().what);
  const std::string encoded = encode(*first);
  const auto second = decode(encoded);
  fuzz::demand(second && encode(*second) == encoded, "a value survives encoding", encoded);
}

void check_row(std::string_view bytes) {
  const auto key = bytes.substr(0, 9);
  placement::directory state;
  static_cast<void>(placement::load_row(state, key, bytes.substr(key.size())));
}

void plan_for(const placement::directory& state, std::uint64_t now_ms) {
  placement::node_list down;
  for (const auto& [id, node] : state.nodes) {
    if (node.is_down()) down.push_back(id);
  }
  placement::cluster_reports reports;
  for (const auto& [id, node] : state.nodes) reports.nodes[id] = {100, 100, down};
  for (const auto& [id, group] : state.groups) {
    reports.groups[id] = {group.desired.voters.at(0), 1, group.desired, group.desired.voters};
  }
  static_cast<void>(placement::make_plan(state, reports, now_ms));
  static_cast<void>(placement::plan_apps(state));
}

void check_log(std::string_view bytes) {
  placement::directory state;
  placement::directory view;
  for (std::uint64_t index = 1; !bytes.empty(); ++index) {
    const auto one = bytes.substr(1, static_cast<unsigned char>(bytes.front()));
    bytes.remove_prefix(1 + one.size());
    const auto entry = placement::decode_entry(one);
    if (!entry) continue;
    const auto keys = placement::keys_in_scope(state, entry->command);
    const placement::entry_stamp stamp{{raft::term{1}, raft::log_index{index}}, entry->time_ms};
    if (placement::apply(state, stamp, entry->command)) {
      for (const auto& key : keys) {
        if (const auto value = placement::row_at(state, key)) {
          fuzz::demand(placement::load_row(view, key, *value), "a row can be read back", *value);
        } else {
          placement::unload_row(view, key);
        }
      }
      plan_for(state, entry->time_ms);
    }
    fuzz::demand(view == state, "the rows hold every change, and a rejection makes none", one);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto bytes = fuzz::view_of(data, size);
  check(bytes, placement::decode_entry,
        [](const auto& entry) { return placement::encode_entry(entry.time_ms, entry.command); });
  check(bytes, placement::decode_rejection, placement::encode_rejection);
  check(bytes, placement::decode_report, placement::encode_report);
  check(bytes, health::decode_report, health::encode_report);
  check_row(bytes);
  check_log(bytes);
  return 0;
}
