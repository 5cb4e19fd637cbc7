#include "durable/workflow/held_children.hpp"

#include <string>
#include <utility>
#include <vector>

#include "durable/trace_link.hpp"

namespace troupe::durable {

namespace {

/// A key is the journal's seed, a slash and the child's ID, and a value is "TYPE/KEY".
constexpr std::string_view held_children_table = "troupe_held";
/// A handler may write 4 MiB, and also stops steps and earlier children.
constexpr std::size_t released_children_max = 500;

std::string held_child_key(const journal_header& of, std::string_view id) {
  return (hex_of_number(of.seed_low) + '/').append(id);
}

}  // namespace

void hold_child(context_backend& backend, const journal_header& of, const child_link& child) {
  backend.put_row(held_children_table, held_child_key(of, child.id),
                  std::string(child.type).append("/").append(child.key));
}

void forget_child(context_backend& backend, const journal_header& of, std::string_view id) {
  end_earlier_child(backend, id);
  const auto key = held_child_key(of, id);
  if (backend.get_row(held_children_table, key)) backend.erase_row(held_children_table, key);
}

bool has_held_children(const context_backend& backend) {
  return backend.count_rows(held_children_table) != 0;
}

bool release_children(context_backend& backend, const journal_header* kept,
                      const std::function<void(const child_link&)>& release) {
  std::vector<std::pair<std::string, std::string>> rows;
  const auto kept_prefix = kept == nullptr ? "" : held_child_key(*kept, {});
  const auto collect = [&](std::string_view key, std::string_view run) {
    const bool is_kept = kept != nullptr && key.starts_with(kept_prefix);
    if (is_kept || rows.size() == released_children_max) return false;
    rows.emplace_back(key, run);
    return true;
  };
  bool has_stopped = false;
  backend.scan_rows(held_children_table, {}, [&](std::string_view key, std::string_view run) {
    has_stopped = !collect(key, run);
    return !has_stopped;
  });
  // '0' follows the slash, so this continues after the kept rows.
  if (has_stopped && kept != nullptr) {
    backend.scan_rows(held_children_table, hex_of_number(kept->seed_low) + '0', collect);
  }
  for (const auto& [key, value] : rows) {
    const std::string_view run = value;
    const auto slash = run.find('/');
    release({run.substr(0, slash), run.substr(slash + 1), key.substr(key.find('/') + 1)});
    backend.erase_row(held_children_table, key);
  }
  return rows.size() == released_children_max;
}

}  // namespace troupe::durable
