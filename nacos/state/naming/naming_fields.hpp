// naming_fields: what the messages and records of all naming groups are made of, in bytes: names,
// services, maps of texts, stamps. Knows nothing of verbs, and of which message a field is in.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "nacos/state/naming/naming_messages.hpp"
#include "nacos/state/naming/naming_records.hpp"
#include "processors/payload.hpp"

namespace troupe::processors::naming {

/// Of every message and record of the naming groups. In the log and on disk.
constexpr std::uint32_t format_version = 1;
constexpr std::size_t verb_bytes_max = 64;
/// Operation of a write's reply, in every naming group: see write_reply.
constexpr std::uint64_t operation_write = 1;

template <class T>
using decoded = raft::expected<T, codec::decode_error>;

constexpr payload_format naming_payloads{format_version, verb_bytes_max};

/// The rule for a text_map or `metadata`: at most metadata_pairs_max pairs and metadata_bytes_max
/// bytes. Errors in a text_map's pairs use the name of the field.
struct as_metadata {
  static void write(codec::field_writer& w, const auto& pairs) {
    w.map(pairs.size());
    for (const auto& [key, value] : pairs) {
      w.text(key);
      w.text(value);
    }
  }
  static void read(codec::field_reader& r, std::string_view field, text_map& pairs);
  static void read(codec::field_reader& r, std::string_view field, metadata& pairs);
};

/// Three strings, not an array of them.
void fields(auto& f, is<service> auto& m) {
  f("namespace", m.namespace_id, as::name{namespace_bytes_max});
  f("service group", m.service_group, as::name{service_group_bytes_max});
  f("service name", m.name, as::name{service_name_bytes_max});
}

/// The fields of a command about services that nobody has needed since `cutoff_ms`.
void expiry_fields(auto& f, auto& m, std::size_t services_max) {
  f.tuple("request", 2);
  f("cutoff_ms", m.cutoff_ms, as::at_most{proposer_ms_max});
  f("services", m.services, as::list{services_max, "service", as::tuple{3}});
  f("stamp", m.stamp);
}

// ---- for hand-written encoders and decoders ----

/// `value`, unless something was wrong or is left over.
template <class T>
decoded<T> finished(payload_reader& r, T value) {
  return r.finish(std::move(value));
}

/// Begins [version, kind, operation, fields…].
payload_writer begin(payload_kind kind, std::uint64_t operation, std::uint32_t fields);
void expect(payload_reader& r, std::uint64_t operation);

/// Begins [version, command, verb, request, stamp]; the request follows, then the stamp.
payload_writer begin_command(std::string_view verb);
void expect_verb(payload_reader& r, std::string_view verb);

/// A text without NUL bytes, which part the names in the keys of the state.
std::string_view read_name(payload_reader& r, std::string_view field, std::size_t bytes_max,
                           bool may_be_empty = false);
/// A number from `least` to `most`, and no NaN.
double read_between(payload_reader& r, std::string_view field, double least, double most);

/// Three texts, not an array of them.
void write(payload_writer& w, const service& s);
service read_service(payload_reader& r);

void write(payload_writer& w, const std::vector<service>& services);
std::vector<service> read_services(payload_reader& r, std::size_t services_max);

/// At most metadata_pairs_max pairs with metadata_bytes_max bytes.
void write(payload_writer& w, const text_map& map);
text_map read_text_map(payload_reader& r, std::string_view field);

inline void write(payload_writer& w, const stamp& s) {
  write_stamp(w, s);
}
using processors::read_stamp;

/// A command about services that nobody has needed since `cutoff_ms`.
template <class Expiry>
std::string encode_expiry(std::string_view verb, const Expiry& c) {
  auto w = begin_command(verb);
  expiry_fields(w, c, SIZE_MAX);
  return std::move(w).take();
}

template <class Expiry>
decoded<Expiry> decode_expiry(std::string_view bytes, std::string_view verb,
                              std::size_t services_max) {
  payload_reader r(bytes, format_version, payload_kind::command);
  expect_verb(r, verb);
  Expiry c;
  expiry_fields(r, c, services_max);
  return finished(r, std::move(c));
}

}  // namespace troupe::processors::naming
