#include "durable/encoding/value_writer.hpp"

#include <bit>
#include <cmath>
#include <map>

#include "codec/fields.hpp"
#include "codec/packing.hpp"
#include "durable/encoding/value_reader.hpp"

namespace troupe::durable {

namespace {

template <class Pack>
void append_packed(std::string& out, const Pack& pack) {
  codec::string_sink sink{out};
  codec::string_packer packer(sink);
  pack(packer);
}

void append_big_endian(std::string& out, std::uint64_t value, unsigned bits) {
  for (; bits > 0; bits -= 8) out += static_cast<char>(value >> (bits - 8));
}

/// Integers and strings sort by value, and other types by their encoding. A C++ comparison cannot
/// decide, because JSON must give the same order.
std::string sort_key_of(type_kind kind, std::string_view entry) {
  value_reader in(entry);
  if (kind == type_kind::text) return std::string(in.text({}));
  if (!is_integer(kind)) return std::string(entry);
  const auto value = in.integer({}, kind == type_kind::signed_integer, 64);
  std::string key(1, value.is_negative ? '\0' : '\1');
  append_big_endian(key, value.bits, 64);
  return key;
}

}  // namespace

void value_writer::nil() {
  append_packed(out_, [](auto& p) { p.pack_nil(); });
}

void value_writer::boolean(bool value) {
  append_packed(out_, [&](auto& p) { codec::pack(p, value); });
}

void value_writer::signed_integer(std::int64_t value) {
  append_packed(out_, [&](auto& p) { p.pack_int64(value); });
}

void value_writer::unsigned_integer(std::uint64_t value) {
  append_packed(out_, [&](auto& p) { p.pack_uint64(value); });
}

void value_writer::real(double value) {
  // The sign and payload of a computed NaN depend on the CPU.
  constexpr auto canonical_nan = std::bit_cast<double>(std::uint64_t{0x7ff8} << 48U);
  codec::field_writer one;
  one.number(std::isnan(value) ? canonical_nan : value);
  out_ += std::move(one).take();
}

void value_writer::single(float value) {
  constexpr std::uint32_t canonical_nan = 0x7fc0'0000;
  out_ += '\xca';
  append_big_endian(out_, std::isnan(value) ? canonical_nan : std::bit_cast<std::uint32_t>(value),
                    32);
}

void value_writer::text(std::string_view value) {
  append_packed(out_, [&](auto& p) { codec::pack_text(p, value); });
}

void value_writer::binary(std::string_view value) {
  append_packed(out_, [&](auto& p) { codec::pack_binary(p, value); });
}

void value_writer::array(std::size_t elements) {
  append_packed(out_, [&](auto& p) { p.pack_array(static_cast<std::uint32_t>(elements)); });
}

void value_writer::map(std::size_t pairs) {
  append_packed(out_, [&](auto& p) { p.pack_map(static_cast<std::uint32_t>(pairs)); });
}

bool value_writer::sorted(type_kind container, type_kind key,
                          const std::vector<std::string>& entries) {
  std::map<std::string, std::string_view> ordered;
  for (const auto& entry : entries) ordered.emplace(sort_key_of(key, entry), entry);
  if (container == type_kind::map) {
    map(ordered.size());
  } else {
    array(ordered.size());
  }
  for (const auto& entry : ordered) out_ += entry.second;
  return ordered.size() == entries.size();
}

value_writer::open_struct value_writer::begin_struct() {
  out_.push_back('\0');
  return {out_.size() - 1, 0};
}

void value_writer::end_struct(const open_struct& in) {
  value_writer header;
  header.map(in.fields);
  if (header.out_.size() == 1) {
    out_[in.start] = header.out_.front();
    return;
  }
  out_.replace(in.start, 1, header.out_);
}

void value_writer::partial_struct(std::size_t fields) {
  out_ += partial_struct_mark;
  append_big_endian(out_, fields, 32);
}

}  // namespace troupe::durable
