// The bytes of `#workers`, in the notation of durable/protocol_fields.hpp. turn_fields.hpp has
// turns and results. tests/durable/workers/live_format_test.cpp pins them.
//
//   take_request = worker version schema_hash capacity [[type timeout_ms]…] [running_lease…]
//                  [returned_lease…] [[lease result]…] alone is_gone node
//                  (held_bytes_max blocked_ms blocked_lease blocked_place is_superseded
//                   has_live_runs keeps_runs only_own_runs
//                   (checked_types:bin (served_types:bin (sdk_level))))
//   take_reply   = [[turn]…] [cancelled_lease…] newest_version is_behind has_conflict
//                  (shards active_version)
//
// A node of 0.6.0 routes runs by `sdk_level`.
#include "durable/workers/takes.hpp"

#include <algorithm>
#include <functional>

#include "durable/turn_fields.hpp"

namespace troupe::durable {

// The field lists are found by argument-dependent lookup, so they cannot have internal linkage.

void fields(auto& f, codec::is<type_timeout> auto& m) {
  f("type", m.type);
  f("timeout_ms", m.timeout_ms, codec::as::at_most{retry_ms_max});
}

void fields(auto& f, codec::is<query_result> auto& m) {
  f("lease", m.lease);
  f("result", m.result);
}

/// Only the size of a message limits it.
constexpr std::size_t any_count = UINT32_MAX;

void fields(auto& f, codec::is<take_request> auto& m) {
  f("worker", m.worker, codec::as::text{worker_name_bytes_max});
  f("version", m.version);
  f("schema_hash", m.schema_hash);
  f("capacity", m.capacity, codec::as::at_most{read_turns_max});
  f("timeouts", m.timeouts, codec::as::list{any_count, "timeout", codec::as::tuple{2}});
  f("running", m.running, codec::as::list{any_count, "lease"});
  f("returned", m.returned, codec::as::list{any_count, "lease"});
  f("results", m.results, codec::as::list{any_count, "result", codec::as::tuple{8}});
  f("alone", m.alone);
  f("is_gone", m.is_gone);
  f("node", m.node);
  const auto has_more = [&m] {
    return m.held_bytes_max != 0 || m.blocked.ms != 0 || m.is_superseded || m.has_live_runs;
  };
  const bool has_types = !m.checked_types.empty() || !m.served_types.empty() || m.sdk_level != 0;
  if (!final_part(f, has_more() || has_types)) return;
  f("held_bytes_max", m.held_bytes_max);
  f("blocked_ms", m.blocked.ms);
  f("blocked_lease", m.blocked.lease);
  f("blocked_place", m.blocked.place, codec::as::text{blocked_place_bytes_max});
  f("is_superseded", m.is_superseded);
  f("has_live_runs", m.has_live_runs);
  f("keeps_runs", m.keeps_runs);
  f("only_own_runs", m.only_own_runs);
  if (!final_part(f, has_types)) {
    return f.require(has_more(), "held_bytes_max: must be left out if it and the rest are 0");
  }
  f("checked_types", m.checked_types, codec::as::binary{checked_types_bytes_max});
  if (!final_part(f, !m.served_types.empty() || m.sdk_level != 0)) {
    return f.require(!m.checked_types.empty(), "checked_types: must be left out if it is empty");
  }
  f("served_types", m.served_types, codec::as::binary{served_types_bytes_max});
  if (!final_part(f, m.sdk_level != 0)) {
    return f.require(!m.served_types.empty(), "served_types: must be left out if it is empty");
  }
  f("sdk_level", m.sdk_level);
  f.require(m.sdk_level != 0, "sdk_level: must be left out if it is 0");
}

void fields(auto& f, codec::is<take_reply> auto& m) {
  f("turns", m.turns, as_turn_list);
  f("cancelled", m.cancelled, codec::as::list{any_count, "lease"});
  f("newest_version", m.newest_version);
  f("is_behind", m.is_behind);
  f("has_conflict", m.has_conflict);
  if (!final_part(f, m.shards != 0)) return;
  f("shards", m.shards, codec::as::limit{shard_count_max});
  f("active_version", m.active_version);
}

void fields(auto& f, codec::is<worker_report> auto& m) {
  f("name", m.name);
  f("version", m.version);
  f("running_turns", m.running_turns);
  f("node", m.node);
}

void fields(auto& f, codec::is<running_turn> auto& m) {
  f("actor", m.actor);
  f("name", m.name);
  f("worker", m.worker);
  f("attempt", m.attempt);
  f("age_ms", m.age_ms);
}

void fields(auto& f, codec::is<shard_turns> auto& m) {
  f("shard", m.shard, as_shard_index);
  f("workers", m.workers);
  f("waiting_actors", m.waiting_actors);
  f("waiting_ms", m.waiting_ms);
  f("running_turns", m.running_turns);
  f("retrying_actors", m.retrying_actors);
  f("retried_ms", m.retried_ms);
  f("retried", m.retried);
}

void fields(auto& f, codec::is<turns_report> auto& m) {
  f("workers", m.workers, codec::as::list{workers_max, "worker", codec::as::tuple{4}});
  f("shards", m.shards, codec::as::list{shard_count_max, "shard", codec::as::tuple{9}});
  f("running_turns", m.running_turns);
  f("running", m.running, codec::as::list{reported_turns_max, "turn", codec::as::tuple{6}});
  f("finished_turns", m.finished_turns);
  f("finished_ms", m.finished_ms);
  f("lost_turns", m.lost_turns);
  f("timed_out_turns", m.timed_out_turns);
  if (!final_part(f, !m.workers.empty() || !m.shards.empty())) return;
  for (auto& worker : m.workers) {
    f("schema_hash", worker.schema_hash);
    f("problem", worker.problem);
  }
  for (auto& shard : m.shards) {
    f("version", shard.version);
    f("pinned", shard.pinned);
    f("unserved_ms", shard.unserved_ms);
    f("held_actors", shard.held_actors);
    f("held actor", shard.held.actor);
    f("lacked", shard.held.lacked);
    f("retry_error", shard.retry_error);
  }
}

error sdk_is_too_old() {
  return {error_code::refused,
          "sdk_level: must be at least " + std::to_string(oldest_sdk_level) +
              " for an app with workflows; upgrade this worker's SDK to 0.6.0 or later",
          {}};
}

std::uint64_t timeout_in(const std::vector<type_timeout>& timeouts, std::string_view type) {
  const auto found = std::ranges::find(timeouts, type, &type_timeout::type);
  return found == timeouts.end() ? handler_timeout_ms_default : found->timeout_ms;
}

std::vector<std::string_view> types_in(std::string_view list) {
  std::vector<std::string_view> names;
  while (!list.empty()) {
    names.push_back(list.substr(0, list.find(',')));
    list.remove_prefix(std::min(list.size(), names.back().size() + 1));
  }
  return names;
}

void add_turns(shard_turns& total, const shard_turns& one) {
  total.workers = std::max(total.workers, one.workers);
  total.unserved_ms = total.workers == 0 ? std::max(total.unserved_ms, one.unserved_ms) : 0;
  total.waiting_actors += one.waiting_actors;
  total.waiting_ms = std::max(total.waiting_ms, one.waiting_ms);
  total.running_turns += one.running_turns;
  total.retrying_actors += one.retrying_actors;
  if (total.version == 0 || (one.version != 0 && one.version < total.version)) {
    total.version = one.version;
  }
  total.pinned = std::max(total.pinned, one.pinned);
  if (total.held_actors == 0) total.held = one.held;
  total.held_actors += one.held_actors;
  if (one.retried_ms <= total.retried_ms) return;
  total.retried_ms = one.retried_ms;
  total.retried = one.retried;
  total.retry_error = one.retry_error;
}

void add_report(turns_report& total, const turns_report& one, bool has_tenants) {
  for (const auto& worker : one.workers) {
    const auto at = std::ranges::lower_bound(total.workers, worker.name, {}, &worker_report::name);
    if (at == total.workers.end() || at->name != worker.name) {
      total.workers.insert(at, worker);
    } else {
      at->running_turns += worker.running_turns;
      if (at->problem.empty()) at->problem = worker.problem;
    }
  }
  for (const auto& shard : one.shards) {
    const auto at = std::ranges::lower_bound(total.shards, shard.shard, {}, &shard_turns::shard);
    if (at == total.shards.end() || at->shard != shard.shard) {
      total.shards.insert(at, shard);
    } else if (has_tenants) {
      add_turns(*at, shard);
    }
  }
  total.running.insert(total.running.end(), one.running.begin(), one.running.end());
  std::ranges::sort(total.running, std::greater{}, &running_turn::age_ms);
  total.running.resize(std::min(total.running.size(), reported_turns_max));
  total.running_turns += one.running_turns;
  total.finished_turns += one.finished_turns;
  total.finished_ms += one.finished_ms;
  total.lost_turns += one.lost_turns;
  total.timed_out_turns += one.timed_out_turns;
}

template <class Message>
std::string encode_take(const Message& message) {
  return encode_fields(message);
}

template <class Message>
raft::expected<Message, error> decode_take(std::string_view bytes) {
  return decode_fields<Message>(bytes);
}

template std::string encode_take(const take_request&);
template std::string encode_take(const take_reply&);
template std::string encode_take(const turns_report&);
template raft::expected<take_request, error> decode_take(std::string_view);
template raft::expected<take_reply, error> decode_take(std::string_view);
template raft::expected<turns_report, error> decode_take(std::string_view);

}  // namespace troupe::durable
