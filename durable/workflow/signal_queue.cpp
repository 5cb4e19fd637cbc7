#include "durable/workflow/signal_queue.hpp"

#include <algorithm>
#include <string>

#include "durable/workflow/run_engine.hpp"

namespace troupe::durable {

namespace {

constexpr std::string_view waiting_signals_table = "troupe_signals";
constexpr std::size_t waiting_signal_overhead_bytes = 64;

std::string waiting_signal_key(const waiting_signals& queue, std::uint64_t number) {
  return std::string(queue.name) + ' ' + std::to_string(number);
}

std::string first_waiting(const context_backend& backend, const waiting_signals& queue) {
  return backend.get_row(waiting_signals_table, waiting_signal_key(queue, queue.first))
      .value_or("");
}

bool fits_into_queue(const journal& to, std::size_t count, std::size_t bytes) {
  for (const auto& one : to.signals()) {
    count += one.is_taken ? 0 : 1;
    bytes += one.is_taken ? 0 : one.bytes;
  }
  return count <= queued_signals_max && bytes <= queued_signal_bytes_max;
}

/// One signal of each name always has a place, so that others cannot keep it from a wait.
bool admits(const journal& to, std::string_view name, std::size_t bytes, std::size_t count = 1) {
  return to.has_room(name.size() + bytes) &&
         (to.first_queued(name) == nullptr || fits_into_queue(to, count, bytes));
}

void append_signal(journal& to, const context_backend& backend, std::string_view name,
                   std::string_view payload, std::uint32_t flags = 0) {
  to.append({.kind = record_kind::signal,
             .flags = flags,
             .time_ms = backend.now_ms(),
             .name = name,
             .value = payload});
}

void report_signal(context_backend& backend, std::string_view name, std::string_view payload) {
  backend.add_dead_message(name, payload, std::string(unread_signal_reason));
}

raft::unexpected<error> too_many_signals(std::string why) {
  return raft::unexpected(error{error_code::too_large, std::move(why), {}});
}

}  // namespace

raft::expected<bool, error> add_signal(journal& to, context_backend& backend, std::string_view name,
                                       std::string_view payload, std::uint32_t flags) {
  auto& all = to.header().waiting;
  auto queue = std::ranges::find(all, name, &waiting_signals::name);
  const bool may_wait = backend.sender() != nullptr && to.form() != journal_form::single_field;
  if (may_wait && (queue != all.end() || !admits(to, name, payload.size()))) {
    const auto bytes = waiting_signal_overhead_bytes + payload.size();
    std::uint64_t total = bytes;
    for (const auto& one : all) total += one.bytes;
    if (total > waiting_signal_bytes_max) {
      return too_many_signals("at most " + std::to_string(waiting_signal_bytes_max) +
                              " bytes of signals may wait for a run");
    }
    if (queue == all.end()) queue = all.insert(queue, {name});
    backend.put_row(waiting_signals_table, waiting_signal_key(*queue, queue->next++),
                    std::string(payload));
    queue->bytes += bytes;
    return false;
  }
  if (!may_wait && (queue != all.end() || !fits_into_queue(to, 1, payload.size()))) {
    return too_many_signals("a run may have at most " + std::to_string(queued_signals_max) +
                            " queued signals, with " + std::to_string(queued_signal_bytes_max) +
                            " bytes together");
  }
  if (!to.has_room(name.size() + payload.size())) {
    return too_many_signals(run_is_full(to, "the signal"));
  }
  append_signal(to, backend, name, payload, flags);
  return true;
}

bool has_signals_to_admit(const journal& to, const context_backend& backend) {
  return std::ranges::any_of(to.header().waiting, [&](const waiting_signals& queue) {
    return admits(to, queue.name, first_waiting(backend, queue).size(), queued_signals_max / 2);
  });
}

std::vector<std::string_view> admit_waiting_signals(journal& to, context_backend& backend) {
  std::vector<std::string_view> names;
  auto& all = to.header().waiting;
  const auto until_bytes = to.totals().bytes + queued_signal_bytes_max;
  for (auto& queue : all) {
    const auto first = queue.first;
    for (; queue.first < queue.next && to.totals().bytes < until_bytes; ++queue.first) {
      const auto payload = first_waiting(backend, queue);
      if (!admits(to, queue.name, payload.size())) break;
      append_signal(to, backend, queue.name, payload);
      backend.erase_row(waiting_signals_table, waiting_signal_key(queue, queue.first));
      queue.bytes -= waiting_signal_overhead_bytes + payload.size();
    }
    if (queue.first != first) names.push_back(queue.name);
  }
  std::erase_if(all, [](const waiting_signals& queue) { return queue.first == queue.next; });
  return names;
}

bool report_queued_signals(journal& of, context_backend& backend) {
  bool starts_next_run = false;
  for (const auto& one : queued_signal_records(of)) {
    starts_next_run = starts_next_run || one.has(record_flag::reuses_keys);
    if (!one.has(record_flag::reuses_keys)) report_signal(backend, one.name, one.value);
  }
  return starts_next_run;
}

std::vector<run_record> queued_signal_records(journal& of, std::uint32_t flags) {
  std::vector<run_record> records;
  for (const auto& one : of.signals()) {
    if (one.is_taken || (of.flags_of(one) & flags) != flags) continue;
    records.push_back({.kind = record_kind::signal,
                       .flags = of.flags_of(one),
                       .time_ms = one.arrived.time_ms,
                       .name = one.name,
                       .value = of.payload_of(one)});
  }
  return records;
}

void report_waiting_signals(journal& of, context_backend& backend) {
  auto& all = of.header().waiting;
  std::size_t bytes = 0;
  for (auto left = queued_signals_max; left > 0 && !all.empty() && bytes < queued_signal_bytes_max;
       --left) {
    auto& queue = all.back();
    const auto payload = first_waiting(backend, queue);
    report_signal(backend, queue.name, payload);
    backend.erase_row(waiting_signals_table, waiting_signal_key(queue, queue.first++));
    queue.bytes -= waiting_signal_overhead_bytes + payload.size();
    bytes += payload.size();
    if (queue.first == queue.next) all.pop_back();
  }
}

}  // namespace troupe::durable
