#include "nacos/state/naming/naming_fields.hpp"

namespace troupe::processors::naming {

namespace {

void read_pairs(codec::field_reader& r, std::string_view field, std::size_t count,
                std::string_view key_field, std::string_view value_field, const auto& add) {
  std::size_t total = 0;
  for (std::size_t p = 0; p < count && r.ok(); ++p) {
    const auto key = r.text(key_field);
    const auto value = r.text(value_field);
    total += key.size() + value.size();
    add(key, value);
  }
  if (total > metadata_bytes_max) {
    r.fail(field, "has more than " + std::to_string(metadata_bytes_max) + " bytes");
  }
}

}  // namespace

void as_metadata::read(codec::field_reader& r, std::string_view field, text_map& pairs) {
  read_pairs(r, field, r.map(field, metadata_pairs_max), field, field,
             [&](auto key, auto value) { pairs.insert_or_assign(std::string(key), value); });
}

void as_metadata::read(codec::field_reader& r, std::string_view field, metadata& pairs) {
  const auto count = r.map(field, metadata_pairs_max);
  pairs.reserve(count);
  read_pairs(r, field, count, "metadata key", "metadata value",
             [&](auto key, auto value) { pairs.emplace_back(key, value); });
}

payload_writer begin(payload_kind kind, std::uint64_t operation, std::uint32_t fields) {
  payload_writer w(format_version, kind, fields + 1);
  w.integer(operation);
  return w;
}

void expect(payload_reader& r, std::uint64_t operation) {
  r.expect(operation);
}

payload_writer begin_command(std::string_view verb) {
  payload_writer w(format_version, payload_kind::command, 3);
  w.text(verb);
  return w;
}

void expect_verb(payload_reader& r, std::string_view verb) {
  if (r.text("verb", verb_bytes_max) != verb) r.fail("verb: is not " + std::string(verb));
}

std::string_view read_name(payload_reader& r, std::string_view field, std::size_t bytes_max,
                           bool may_be_empty) {
  return r.name(field, bytes_max, may_be_empty);
}

double read_between(payload_reader& r, std::string_view field, double least, double most) {
  double value = 0;
  r(field, value, as::between{least, most});
  return value;
}

void write(payload_writer& w, const service& s) {
  w("service", s);
}

service read_service(payload_reader& r) {
  return r.read<service>();
}

void write(payload_writer& w, const std::vector<service>& services) {
  w("services", services, as::list{SIZE_MAX, "service", as::tuple{3}});
}

std::vector<service> read_services(payload_reader& r, std::size_t services_max) {
  std::vector<service> services;
  r("services", services, as::list{services_max, "service", as::tuple{3}});
  return services;
}

void write(payload_writer& w, const text_map& map) {
  as_metadata::write(w, map);
}

text_map read_text_map(payload_reader& r, std::string_view field) {
  text_map map;
  as_metadata::read(r, field, map);
  return map;
}

}  // namespace troupe::processors::naming
