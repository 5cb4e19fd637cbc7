#include "durable/workflow/earlier_steps.hpp"

#include <string>
#include <string_view>
#include <vector>

#include "codec/feature.hpp"
#include "durable/effects/retry_stop.hpp"

namespace troupe::durable {

namespace {

/// A key is one of the letters below and the step's ID in decimal. In their order, the effects that
/// a cancellation or a termination stops are the end of the table.
constexpr std::string_view earlier_table = "troupe_earlier";
constexpr char earlier_wait = 'a';
constexpr char earlier_shielded_effect = 's';
constexpr char earlier_unshielded_effect = 'u';

/// A handler may write 4 MiB, and also stops the steps of its journal.
constexpr std::size_t earlier_stops_max = 2000;

}  // namespace

void keep_earlier_steps(run_store& store) {
  if (!store.backend.supports(codec::feature::outstanding_steps)) return;
  for (const auto number : store.journal.totals().pending.first(SIZE_MAX)) {
    const auto& step = store.journal.step(number);
    const auto keep_as = [&](char kind) {
      store.backend.put_row(earlier_table, kind + std::to_string(step.id),
                            std::string(encoded_nothing));
    };
    if (step.request.kind == step_kind::effect) {
      keep_as(step.has(record_flag::shielded) ? earlier_shielded_effect
                                              : earlier_unshielded_effect);
    } else if (awaits_other_run(step.request)) {
      keep_as(earlier_wait);
    }
  }
}

bool end_earlier_step(run_store& store, std::uint64_t id) {
  if (!store.backend.supports(codec::feature::outstanding_steps)) return false;
  for (const char kind : {earlier_unshielded_effect, earlier_shielded_effect, earlier_wait}) {
    const auto key = kind + std::to_string(id);
    if (!store.backend.get_row(earlier_table, key)) continue;
    store.backend.erase_row(earlier_table, key);
    return kind == earlier_wait;
  }
  return false;
}

bool stop_earlier_effects(run_store& store, bool is_cancelled) {
  auto& backend = store.backend;
  const bool is_terminated = store.journal.totals().is_terminated;
  if (!backend.supports(codec::feature::outstanding_steps) || (!is_terminated && !is_cancelled)) {
    return false;
  }
  const std::string from(1, is_terminated ? earlier_shielded_effect : earlier_unshielded_effect);
  std::vector<std::string> keys;
  backend.scan_rows(earlier_table, from, [&](std::string_view key, std::string_view /*value*/) {
    keys.emplace_back(key);
    return keys.size() < earlier_stops_max;
  });
  for (const auto& key : keys) {
    backend.effect({.name = std::string(retry_stop_name)}, key.substr(1));
    backend.erase_row(earlier_table, key);
  }
  return keys.size() == earlier_stops_max;
}

bool has_earlier_effects(const run_store& store) {
  bool is_found = false;
  store.backend.scan_rows(earlier_table, std::string(1, earlier_shielded_effect),
                          [&](std::string_view /*key*/, std::string_view /*value*/) {
                            is_found = true;
                            return false;
                          });
  return is_found;
}

}  // namespace troupe::durable
