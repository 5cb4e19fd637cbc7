#include "durable/encoding/value_reader.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>

#include "codec/utf8.hpp"

namespace troupe::durable {

using codec::head_kind;

namespace {

std::string joined_names(const value_names& names) {
  std::string text;
  for (const auto& entry : names) text += (text.empty() ? "" : ", ") + entry.second;
  return text;
}

}  // namespace

std::string printable(std::string_view name) {
  constexpr std::size_t bytes_max = 64;
  std::string out;
  while (!name.empty() && out.size() < bytes_max) {
    const auto size = codec::first_character(name).bytes;
    const bool is_shown = size > 1 || (size == 1 && name.front() >= ' ' && name.front() != '\x7f');
    out += is_shown ? name.substr(0, size) : "?";
    name.remove_prefix(is_shown ? size : 1);
  }
  return name.empty() ? out : out + "...";
}

std::string value_path::text() const {
  if (parent_ == nullptr) return {};
  const auto outer = parent_->text();
  if (index_ != no_index) return outer + "[" + std::to_string(index_) + "]";
  return outer + (outer.empty() ? "" : ".") + printable(name_);
}

void value_path::fail(std::string_view problem) const {
  throw bad_value{(parent_ == nullptr ? "the value " : "field '" + text() + "' ") +
                  std::string(problem)};
}

void value_path::fail_range(bool is_signed, unsigned bits) const {
  const auto max = UINT64_MAX >> (64 - bits + (is_signed ? 1 : 0));
  fail("must be an integer from " + (is_signed ? "-" + std::to_string(max + 1) : "0") + " to " +
       std::to_string(max));
}

void value_path::check_depth(int depth_max) const {
  if (depth_ >= depth_max) {
    fail("is nested more than " + std::to_string(depth_max) + " levels deep");
  }
}

void value_path::fail_name(const value_names& names) const {
  fail("must be one of: " + joined_names(names));
}

void value_path::check_length(std::size_t count, std::size_t length) const {
  if (length == 0 || count == length) return;
  fail("must have " + std::to_string(length) + " elements, not " + std::to_string(count));
}

float value_path::to_float(double value) const {
  if (!std::isfinite(value)) return static_cast<float>(value);
  // The shortest text of the largest float is slightly above it.
  constexpr double rounds_to_infinity = 0x1.ffffffp127;
  if (std::abs(value) >= rounds_to_infinity) {
    fail("must be a number from -3.4028235e38 to 3.4028235e38");
  }
  constexpr double largest = std::numeric_limits<float>::max();
  return static_cast<float>(std::clamp(value, -largest, largest));
}

std::size_t value_path::find_alternative(const value_names& names, std::size_t members,
                                         std::string_view name) const {
  if (members != 1) fail("must have exactly one of the members: " + joined_names(names));
  for (const auto& [position, known] : names) {
    if (known == name) return static_cast<std::size_t>(position);
  }
  field(name).fail("is unknown; the alternatives are: " + joined_names(names));
}

std::string wide_integer::text() const {
  return is_negative ? std::to_string(static_cast<std::int64_t>(bits)) : std::to_string(bits);
}

bool wide_integer::fits(bool is_signed, unsigned width_bits) const {
  const auto max = UINT64_MAX >> (64 - width_bits + (is_signed ? 1 : 0));
  return is_negative ? is_signed && ~bits <= max : bits <= max;
}

codec::msgpack_head value_reader::next_head() {
  codec::head_reader in(rest_);
  const auto head = in.next();
  rest_.remove_prefix(rest_.size() - in.left());
  return head;
}

codec::msgpack_head value_reader::expect(const value_path& at, head_kind kind,
                                         std::string_view problem) {
  if (rest_.empty()) at.fail("is truncated");
  const auto head = next_head();
  if (head.kind != kind) at.fail(problem);
  return head;
}

bool value_reader::take_signed(wide_integer& value) {
  if (rest_.empty()) return false;
  const auto first = static_cast<unsigned char>(rest_.front());
  const bool is_fixed = first >= 0xe0U;
  if (!is_fixed && (first < 0xd0U || first > 0xd3U)) return false;
  const std::size_t start = is_fixed ? 0 : 1;
  const std::size_t size = is_fixed ? 1 : std::size_t{1} << (first - 0xd0U);
  if (rest_.size() < start + size) return false;
  value.is_negative = static_cast<unsigned char>(rest_[start]) >= 0x80U;
  value.bits = value.is_negative ? UINT64_MAX : 0;
  for (const char byte : rest_.substr(start, size)) {
    value.bits = value.bits << 8U | static_cast<unsigned char>(byte);
  }
  rest_.remove_prefix(start + size);
  return true;
}

bool value_reader::take_nil() {
  if (!rest_.starts_with('\xc0')) return false;
  rest_.remove_prefix(1);
  return true;
}

void value_reader::nil(const value_path& at) {
  expect(at, head_kind::nil, "must be null");
}

bool value_reader::boolean(const value_path& at) {
  return expect(at, head_kind::boolean, "must be true or false").number != 0;
}

wide_integer value_reader::integer(const value_path& at, bool is_signed, unsigned bits) {
  wide_integer value;
  if (!take_signed(value)) value.bits = expect(at, head_kind::number, "must be an integer").number;
  if (!value.fits(is_signed, bits)) at.fail_range(is_signed, bits);
  return value;
}

double value_reader::real(const value_path& at) {
  return std::bit_cast<double>(
      expect(at, head_kind::real, "must be a floating-point number").number);
}

std::string_view value_reader::text(const value_path& at) {
  return expect(at, head_kind::text, "must be a string").run;
}

std::string_view value_reader::binary(const value_path& at) {
  return expect(at, head_kind::binary, "must be bytes").run;
}

std::size_t value_reader::array(const value_path& at) {
  const auto count = expect(at, head_kind::array, "must be an array").number;
  if (count > rest_.size()) at.fail("is truncated");
  return count;
}

std::size_t value_reader::map(const value_path& at) {
  const auto count = expect(at, head_kind::map, "must be a map").number;
  if (count > rest_.size() / 2) at.fail("is truncated");
  return count;
}

std::size_t value_reader::alternative(const value_path& at, const value_names& names) {
  const auto members = map(at);
  return at.find_alternative(names, members, members == 1 ? text(at.field("(name)")) : "");
}

std::string_view value_reader::skip(const value_path& at) {
  const auto start = rest_;
  for (std::uint64_t pending = 1; pending > 0; --pending) {
    if (wide_integer ignored; take_signed(ignored)) continue;
    const auto head = next_head();
    if (head.kind == head_kind::none) at.fail("is truncated or not valid msgpack");
    if (head.kind == head_kind::array) pending += head.number;
    if (head.kind == head_kind::map) pending += 2 * head.number;
  }
  return start.substr(0, start.size() - rest_.size());
}

void value_reader::finish() const {
  if (rest_.empty()) return;
  value_path().fail("is followed by " + std::to_string(rest_.size()) + " more bytes");
}

}  // namespace troupe::durable
