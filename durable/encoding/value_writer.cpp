#include "durable/encoding/value_writer.hpp"

#include <bit>
#include <cmath>

#include "codec/fields.hpp"
#include "codec/packing.hpp"

namespace troupe::durable {

namespace {

template <class Pack>
void append_packed(std::string& out, const Pack& pack) {
  codec::string_sink sink{out};
  codec::string_packer packer(sink);
  pack(packer);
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

value_writer::open_struct value_writer::begin_struct() {
  out_.push_back('\0');
  return {out_.size() - 1, 0};
}

void value_writer::end_struct(const open_struct& in) {
  value_writer header;
  header.map(in.fields);
  out_.replace(in.start, 1, header.out_);
}

}  // namespace troupe::durable
