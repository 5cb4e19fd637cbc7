// The msgpack of `#effects`, which tests/durable/host/shard_report_test.cpp pins.
//
//   request  = [id…]
//   response = [[id attempts is_running is_overdue retry_ms last_error:bin]…]
//              [[name node shard count longest_ms]…]
#include "durable/effects/effect_report.hpp"

#include <algorithm>
#include <utility>

#include "codec/fields.hpp"
#include "durable/protocol.hpp"

namespace troupe::durable {
namespace {

constexpr codec::as::list effect_id_list{page_items_max, "id"};
constexpr codec::as::list effect_progress_list{page_items_max, "effect", codec::as::tuple{6}};
constexpr codec::as::list overdue_effect_list{UINT32_MAX, "effect", codec::as::tuple{5}};

template <class T>
raft::expected<T, error> finish_effect_record(codec::field_reader& r, T value) {
  r.finish();
  if (!r.ok()) return raft::unexpected(error{error_code::invalid_argument, r.error().what, {}});
  return value;
}

}  // namespace

// Found by argument-dependent lookup, so they cannot have internal linkage.
void fields(auto& f, codec::is<effect_progress> auto& m) {
  f("id", m.id);
  f("attempts", m.attempts);
  f("is_running", m.is_running);
  f("is_overdue", m.is_overdue);
  f("retry_ms", m.retry_ms);
  f("last_error", m.last_error, codec::as::binary{last_error_bytes_max});
}

void fields(auto& f, codec::is<overdue_effect> auto& m) {
  f("name", m.name);
  f("node", m.node, codec::as::at_most{});
  f("shard", m.shard);
  f("count", m.count);
  f("longest_ms", m.longest_ms);
}

void fields(auto& f, codec::is<effect_report> auto& m) {
  f("progress", m.progress, effect_progress_list);
  f("overdue", m.overdue, overdue_effect_list);
}

void add_overdue(std::vector<overdue_effect>& total, const overdue_effect& more) {
  const auto same = std::ranges::find_if(total, [&](const overdue_effect& one) {
    return one.name == more.name && one.node == more.node;
  });
  if (same == total.end()) return total.push_back(more);
  same->count += more.count;
  same->longest_ms = std::max(same->longest_ms, more.longest_ms);
}

std::string encode_effect_ids(const std::vector<std::uint64_t>& ids) {
  codec::field_writer w;
  effect_id_list.write(w, ids);
  return std::move(w).take();
}

std::string encode_effect_report(const effect_report& report) {
  codec::field_writer w;
  fields(w, report);
  return std::move(w).take();
}

raft::expected<std::vector<std::uint64_t>, error> decode_effect_ids(std::string_view bytes) {
  codec::field_reader r(bytes);
  std::vector<std::uint64_t> ids;
  effect_id_list.read(r, "ids", ids);
  return finish_effect_record(r, std::move(ids));
}

raft::expected<effect_report, error> decode_effect_report(std::string_view bytes) {
  codec::field_reader r(bytes);
  auto report = r.read<effect_report>();
  return finish_effect_record(r, std::move(report));
}

}  // namespace troupe::durable
