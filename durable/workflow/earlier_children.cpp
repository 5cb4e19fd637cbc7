#include "durable/workflow/earlier_children.hpp"

#include <utility>
#include <vector>

#include "codec/feature.hpp"

namespace troupe::durable {

namespace {

/// A key is one of the letters below and the child's ID, and a value is "TYPE/KEY". In the order of
/// the letters, the children that a cancellation must reach are the end of the table.
constexpr std::string_view earlier_children_table = "troupe_children";
constexpr char cancelled_child = 'c';
constexpr char shielded_child = 's';
constexpr char unshielded_child = 'u';

/// A handler may write 4 MiB, and also stops the steps of its journal.
constexpr std::size_t stopped_children_max = 500;

}  // namespace

void keep_earlier_child(context_backend& backend, const child_link& child, bool may_be_cancelled) {
  backend.put_row(earlier_children_table,
                  (may_be_cancelled ? unshielded_child : shielded_child) + child.id,
                  std::string(child.type).append("/").append(child.key));
}

bool end_earlier_child(context_backend& backend, std::string_view id) {
  if (!backend.supports(codec::feature::run_endings)) return false;
  for (const char kind : {unshielded_child, shielded_child, cancelled_child}) {
    const auto key = kind + std::string(id);
    if (!backend.get_row(earlier_children_table, key)) continue;
    backend.erase_row(earlier_children_table, key);
    return kind == cancelled_child;
  }
  return false;
}

bool stop_earlier_children(context_backend& backend, child_reach reach,
                           const std::function<void(const child_link&)>& stop) {
  if (!backend.supports(codec::feature::run_endings)) return false;
  std::vector<std::pair<std::string, std::string>> rows;
  const bool terminates = reach == child_reach::all;
  const auto uncancelled = reach == child_reach::unshielded ? unshielded_child : shielded_child;
  const std::string from(1, terminates ? cancelled_child : uncancelled);
  backend.scan_rows(earlier_children_table, from, [&](std::string_view key, std::string_view run) {
    rows.emplace_back(key, run);
    return rows.size() < stopped_children_max;
  });
  for (const auto& [key, value] : rows) {
    const std::string_view run = value;
    const auto slash = run.find('/');
    const child_link child{run.substr(0, slash), run.substr(slash + 1), key.substr(1)};
    stop(child);
    backend.erase_row(earlier_children_table, key);
    if (!terminates) backend.put_row(earlier_children_table, cancelled_child + child.id, value);
  }
  return rows.size() == stopped_children_max;
}

bool mark_as_stopped(context_backend& backend, const child_link& child) {
  for (const char kind : {unshielded_child, shielded_child}) {
    auto run = backend.get_row(earlier_children_table, kind + child.id);
    if (!run) continue;
    backend.erase_row(earlier_children_table, kind + child.id);
    backend.put_row(earlier_children_table, cancelled_child + child.id, *std::move(run));
    return true;
  }
  return false;
}

bool has_stopped_children(const context_backend& backend) {
  bool is_found = false;
  backend.scan_rows(earlier_children_table, {}, [&](std::string_view key, std::string_view) {
    is_found = key.starts_with(cancelled_child);
    return false;
  });
  return is_found;
}

std::string any_earlier_child(const context_backend& backend) {
  std::string found;
  backend.scan_rows(earlier_children_table, {}, [&](std::string_view, std::string_view run) {
    found = run;
    return false;
  });
  return found;
}

bool has_earlier_children(const context_backend& backend) {
  return backend.count_rows(earlier_children_table) != 0;
}

void forget_earlier_children(context_backend& backend) {
  if (has_earlier_children(backend)) backend.clear_rows(earlier_children_table);
}

}  // namespace troupe::durable
