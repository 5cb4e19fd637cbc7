// turn_fields: the field lists of turns and results, which the log and the messages between nodes
// share (codec/fields.hpp).
#pragma once

#include <array>

#include "durable/protocol_fields.hpp"
#include "durable/turns.hpp"

namespace troupe::durable {

/// Without `time_ms`, which ends the record that has the basis.
void fields(auto& f, codec::is<turn_basis> auto& m) {
  f("actor", m.actor);
  f("first", m.first);
  f("items", m.items, codec::as::limit{worker_items_max});
  f("revision", m.revision);
  f("version", m.version);
  f("cursor", m.cursor);
  f("digest", m.digest);
}

void fields(auto& f, codec::is<turn_item> auto& m) {
  f("kind", m.kind, codec::as::at_most{static_cast<std::uint64_t>(item_kind::check)});
  f("name", m.name);
  f("payload", m.payload, codec::as::binary{});
  f("failure", m.failure, as_error{});
  f("sender", m.sender);
  f("caller", m.caller);
  f("label", m.label);
  f("key", m.key);
  f("time_ms", m.time_ms);
  f("trace", m.trace, codec::as::binary{trace_link_bytes});
}

void fields(auto& f, codec::is<turn> auto& m) {
  f("basis", m.basis);
  f("state", m.state, codec::as::binary{});
  f("state_version", m.state_version);
  f("now_ms", m.now_ms);
  f("position", m.position);
  f("items", m.items, codec::as::list{worker_items_max, "item", codec::as::tuple{12}});
  f.require(!m.items.empty(), "items: is empty");
  f("node", m.node);
  f("lease", m.lease);
  f("attempt", m.attempt);
  f("is_alone", m.is_alone);
}

/// The rule for a tuple that later levels have extended by numbers. Those that are 0 are left out
/// at its end. `Numbers` returns an array of pointers to them.
template <class Numbers>
struct as_extended_tuple {
  std::size_t elements = 0;
  std::string_view last_name;

  void write(codec::field_writer& w, const auto& value) const {
    const auto numbers = Numbers{}(value);
    auto count = numbers.size();
    while (count > 0 && *numbers.at(count - 1) == 0) --count;
    w.array(elements + count);
    fields(w, value);
    for (std::size_t i = 0; i < count; ++i) w.integer(*numbers.at(i));
  }
  void read(codec::field_reader& r, std::string_view field, auto& value) const {
    const auto numbers = Numbers{}(value);
    const auto count = r.array(field, elements + numbers.size());
    if (count < elements) r.require(false, std::string(field) + ": has too few elements");
    fields(r, value);
    if (count <= elements || !r.ok()) return;
    for (std::size_t i = 0; i < count - elements; ++i) *numbers.at(i) = r.integer(last_name);
    if (*numbers.at(count - elements - 1) == 0) {
      r.require(false, std::string(last_name) + ": must be left out if it is 0");
    }
  }
};

struct numbers_of_turn {
  auto operator()(auto& m) const { return std::array{&m.tables_stamp, &m.basis.time_ms}; }
};

inline constexpr as_extended_tuple<numbers_of_turn> as_turn{19, "tables_stamp or time_ms"};
inline constexpr codec::as::list as_turn_list{read_turns_max, "turn", as_turn};

void fields(auto& f, codec::is<worker_action> auto& m) {
  constexpr codec::as::at_most as_time{action_ms_max};
  f("kind", m.kind, codec::as::at_most{static_cast<std::uint64_t>(action_kind::clear_table)});
  f("to", m.to);
  f("name", m.name);
  f("payload", m.payload, codec::as::binary{});
  f("label", m.label, codec::as::text{tag_bytes_max});
  f("after_ms", m.after_ms, as_time);
  f("at_ms", m.at_ms, as_time);
  f("every_ms", m.every_ms, as_time);
  f("cron", m.cron);
}

void fields(auto& f, codec::is<item_result> auto& m) {
  f("how", m.how, codec::as::at_most{static_cast<std::uint64_t>(result_kind::lost)});
  f("failure", m.failure, as_error{});
  f("value", m.value, codec::as::binary{});
  f("state", m.state, codec::as::binary{});
  f("retry_ms", m.retry_ms, codec::as::at_most{retry_ms_max});
  f("actions", m.actions, codec::as::list{result_actions_max, "action", codec::as::tuple{10}});
}

}  // namespace troupe::durable
