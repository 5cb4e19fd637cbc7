// turn_fields: the field lists of turns and results, which the log and the messages between nodes
// share (codec/fields.hpp).
#pragma once

#include "durable/protocol_fields.hpp"
#include "durable/turns.hpp"

namespace troupe::durable {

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

/// The rule for a tuple that level 4 has extended by a number, which is left out if it is 0.
template <class T>
struct as_extended_tuple {
  std::size_t elements = 0;
  std::string_view name;
  std::uint64_t T::*last = nullptr;

  void write(codec::field_writer& w, const T& value) const {
    w.array(elements + (value.*last != 0 ? 1 : 0));
    fields(w, value);
    if (value.*last != 0) w.integer(value.*last);
  }
  void read(codec::field_reader& r, std::string_view field, T& value) const {
    const auto count = r.array(field, elements + 1);
    if (count < elements) r.require(false, std::string(field) + ": has too few elements");
    fields(r, value);
    if (count <= elements) return;
    value.*last = r.integer(name);
    if (value.*last == 0) r.require(false, std::string(name) + ": must be left out if it is 0");
  }
};

inline constexpr as_extended_tuple<turn> as_turn{19, "tables_stamp", &turn::tables_stamp};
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
