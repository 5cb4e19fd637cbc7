#include "nacos/state/naming/naming_switch_messages.hpp"

#include "nacos/state/naming/naming_fields.hpp"
#include "nacos/state/naming/switch_values.hpp"

namespace troupe::processors::naming {

namespace {

/// On the wire: never renumber.
constexpr std::uint64_t operation_list = 2;

constexpr auto write_switch_type = naming_payloads.command<write_switch>(verb_write);
constexpr auto list_switches_type = naming_payloads.query<list_switches>(operation_list);
constexpr auto switches_reply_type = naming_payloads.reply<switches_reply>(operation_list);

/// The rule for a pair of a switch's field and value.
struct as_switch {
  static void write(codec::field_writer& w, const auto& pair) { both(w, "switch", pair); }
  static void read(codec::field_reader& r, std::string_view field, auto& pair) {
    both(r, field, pair);
  }
  static void both(auto& f, std::string_view field, auto& pair) {
    f.tuple(field, 2);
    f("field", pair.first);
    f("value", pair.second);
  }
};

}  // namespace

void fields(auto& f, is<write_switch> auto& m) {
  f.tuple("request", 2);
  f("entry", m.entry, as::name{switch_entry_bytes_max});
  f("value", m.value, as::text{switch_value_bytes_max});
  f("stamp", m.stamp);
}

void fields(auto&, is<list_switches> auto&) {}

void fields(auto& f, is<switches_reply> auto& m) {
  f("switches", m.written, as::list{switch_fields_max, "switch", as_switch{}});
}

std::string encode(const write_switch& c) {
  return write_switch_type.encode(c);
}

std::string encode(const list_switches& q) {
  return list_switches_type.encode(q);
}

std::string encode(const switches_reply& r) {
  return switches_reply_type.encode(r);
}

decoded<write_switch> decode_write_switch(std::string_view bytes) {
  return write_switch_type.decode(bytes);
}

decoded<list_switches> decode_switches_query(std::string_view bytes) {
  return list_switches_type.decode(bytes);
}

decoded<switches_reply> decode_switches_reply(std::string_view bytes) {
  return switches_reply_type.decode(bytes);
}

}  // namespace troupe::processors::naming
