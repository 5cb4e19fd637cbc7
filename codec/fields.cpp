#include "codec/fields.hpp"

#include <array>
#include <bit>
#include <cmath>

#include "codec/big_endian.hpp"
#include "codec/packing.hpp"

namespace troupe::codec {

/// msgpack-c's packer, appending to a writer. Most values have a few bytes, and
/// std::string::append() would cost several times as much as copying them.
class field_writer::appender {
 public:
  explicit appender(field_writer& to) : to_(to), packer_(*this) {}
  msgpack::packer<appender>* operator->() { return &packer_; }

  void write(const char* data, std::size_t size) {
    if (to_.out_.size() - to_.size_ < size) return extend(to_, {data, size});
    std::copy_n(data, size, to_.out_.data() + std::exchange(to_.size_, to_.size_ + size));
  }

 private:
  [[gnu::noinline]] static void extend(field_writer& to, std::string_view bytes) {
    to.out_.resize(to.size_);
    to.size_ = to.out_.append(bytes).size();
    to.out_.resize(std::min(to.out_.capacity(), to.size_ + spare_bytes_max));
  }

  field_writer& to_;
  msgpack::packer<appender> packer_;
};

[[gnu::flatten]] void field_writer::integer(std::uint64_t value) {
  ++outer_values_;
  appender(*this)->pack_uint64(value);
}

void field_writer::boolean(bool value) {
  ++outer_values_;
  appender out(*this);
  value ? out->pack_true() : out->pack_false();
}

void field_writer::number(double value) {
  ++outer_values_;
  // Some versions of msgpack-c's pack_double write 1.0 as the integer 1. The bytes in the log must
  // not depend on the library version.
  std::array<char, 1 + sizeof value> bytes{static_cast<char>(0xcb)};
  store_big_endian(std::bit_cast<std::uint64_t>(value), bytes.data() + 1);
  appender(*this).write(bytes.data(), bytes.size());
}

void field_writer::text(std::string_view value) {
  ++outer_values_;
  appender out(*this);
  out->pack_str(static_cast<std::uint32_t>(value.size()));
  out.write(value.data(), value.size());
}

void field_writer::binary(std::string_view value) {
  ++outer_values_;
  appender out(*this);
  out->pack_bin(static_cast<std::uint32_t>(value.size()));
  out.write(value.data(), value.size());
}

void field_writer::array(std::size_t elements) {
  outer_values_ += 1 - static_cast<std::int64_t>(elements);
  appender(*this)->pack_array(static_cast<std::uint32_t>(elements));
}

void field_writer::map(std::size_t pairs) {
  outer_values_ += 1 - 2 * static_cast<std::int64_t>(pairs);
  appender(*this)->pack_map(static_cast<std::uint32_t>(pairs));
}

void field_writer::nil() {
  ++outer_values_;
  appender(*this)->pack_nil();
}

void field_writer::open_array() {
  appender(*this)->pack_array(0);
}

void field_writer::close_array() {
  if (outer_values_ < 16) {  // the header fits into the reserved byte
    out_.front() = static_cast<char>(0x90 + outer_values_);
    return;
  }
  field_writer header;
  header.array(static_cast<std::size_t>(outer_values_));
  out_.resize(size_);
  size_ = out_.replace(0, 1, std::move(header).take()).size();
}

std::string field_writer::take() && {
  out_.resize(std::exchange(size_, 0));
  return std::move(out_);
}

inline msgpack_head field_reader::next(std::string_view field, head_kind kind,
                                       std::string_view mismatch) {
  const bool is_missing = in_.left() == 0;
  // One named result is built in place. Copying it right after it was written stalls the CPU.
  auto head = ok() ? in_.next() : msgpack_head{};
  if (head.kind != kind) [[unlikely]] {
    fail(field, is_missing ? "is missing" : mismatch);
    head = {};
  }
  return head;
}

std::uint64_t field_reader::integer(std::string_view field, std::uint64_t max) {
  const auto head = next(field, head_kind::number, "is not an unsigned number");
  if (head.number <= max) return head.number;
  fail(field, "is above " + std::to_string(max));
  return 0;
}

bool field_reader::boolean(std::string_view field) {
  return next(field, head_kind::boolean, "is not a boolean").number != 0;
}

double field_reader::number(std::string_view field) {
  const auto head = next(field, head_kind::real, "is not a floating-point number");
  return std::bit_cast<double>(head.number);
}

std::string_view field_reader::text(std::string_view field, std::size_t bytes_max) {
  const auto head = next(field, head_kind::text, "is not a text");
  if (head.run.size() <= bytes_max) return head.run;
  fail_above(field, bytes_max, " bytes");
  return {};
}

std::string_view field_reader::name(std::string_view field, std::size_t bytes_max,
                                    bool may_be_empty) {
  const auto found = text(field, bytes_max);
  if (found.empty() && !may_be_empty) fail(field, "is empty");
  if (found.find('\0') != std::string_view::npos) fail(field, "holds a NUL byte");
  return found;
}

std::string_view field_reader::binary(std::string_view field, std::size_t bytes_max) {
  const auto head = next(field, head_kind::binary, "is not a run of bytes");
  if (head.run.size() <= bytes_max) return head.run;
  fail_above(field, bytes_max, " bytes");
  return {};
}

std::size_t field_reader::array(std::string_view field, std::size_t elements_max) {
  const auto head = next(field, head_kind::array, "is not an array");
  if (head.number <= elements_max) return head.number;
  fail_above(field, elements_max, " elements");
  return 0;
}

void field_reader::tuple(std::string_view field, std::size_t elements) {
  const auto found = array(field, SIZE_MAX);
  if (ok() && found != elements) {
    fail(field,
         "has " + std::to_string(found) + " elements instead of " + std::to_string(elements));
  }
}

std::size_t field_reader::map(std::string_view field, std::size_t pairs_max) {
  const auto head = next(field, head_kind::map, "is not a map");
  if (head.number <= pairs_max) return head.number;
  fail_above(field, pairs_max, " pairs");
  return 0;
}

void field_reader::finish() {
  if (in_.left() != 0) fail(std::string(extra_fields_text));
}

void field_reader::fail(std::string what) {
  if (ok()) error_.what = std::move(what);
}

void field_reader::fail(std::string_view field, std::string_view problem) {
  if (ok()) error_.what.append(field).append(": ").append(problem);
}

void field_reader::fail_above(std::string_view field, std::size_t max, std::string_view unit) {
  fail(field, "has more than " + std::to_string(max).append(unit));
}

void as::limit::read(field_reader& r, std::string_view field, std::uint32_t& value) const {
  value = static_cast<std::uint32_t>(r.integer(field, max));
  if (value == 0) r.fail(field, "is not between 1 and " + std::to_string(max));
}

void as::between::read(field_reader& r, std::string_view field, double& value) const {
  value = r.number(field);
  if (value >= min && value <= max) return;
  r.fail(field, "is not between " + std::to_string(std::lround(min)) + " and " +
                    std::to_string(std::lround(max)));
  value = min;
}

}  // namespace troupe::codec
