// fields: encodes and decodes a struct as msgpack from one list of its fields. Independent of
// particular messages; does not include msgpack-c.
//
// The list is a function `fields` in the struct's namespace. It names each field in wire order,
// with a rule from `codec::as` where the type alone is not enough:
//
//     void fields(auto& f, codec::is<lease> auto& m) {
//       f("owner", m.owner, as::name{64});
//       f("ttl_ms", m.ttl_ms);
//       f("tags", m.tags, as::list{8, "tag", as::text{32}});
//       f.require(m.ttl_ms != 0, "ttl_ms: is 0");
//     }
//
// `f` is a field_writer or a field_reader. Names appear only in errors, and only the reader checks
// limits. Processors return these errors from apply, so all versions must produce the same text.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "codec/decode_error.hpp"
#include "codec/msgpack_head.hpp"
#include "raft/expected.hpp"

namespace troupe::codec {

/// `Message` or `const Message`, so that one list serves the reader and the writer.
template <class T, class Message>
concept is = std::same_as<std::remove_const_t<T>, Message>;

namespace as {
struct plain;
}  // namespace as

/// How a reader rejects a payload of a later release. Its sender matches this text, because earlier
/// releases have no code for it.
inline constexpr std::string_view extra_fields_text = "payload: has more fields than it should";

class field_writer {
 public:
  explicit field_writer(std::size_t reserved_bytes = 0)
      : out_(reserved_bytes <= spare_bytes_max ? reserved_bytes : 0, '\0') {
    if (reserved_bytes > spare_bytes_max) out_.reserve(reserved_bytes);
  }

  // What a field list calls.
  template <class T, class Rule = as::plain>
  void operator()(std::string_view /*field*/, const T& value, const Rule& rule = {}) {
    rule.write(*this, value);
  }
  void tuple(std::string_view /*field*/, std::uint32_t elements) { array(elements); }
  void require(bool /*condition*/, std::string_view /*error*/) {}
  void set(const auto& /*member*/, const auto& /*value*/) {}

  // What rules and hand-written encoders call.
  void integer(std::uint64_t value);
  void boolean(bool value);
  void number(double value);
  void text(std::string_view value);    ///< UTF-8: msgpack str
  void binary(std::string_view value);  ///< any bytes: msgpack bin
  void array(std::size_t elements);     ///< the elements follow
  void map(std::size_t pairs);          ///< the key and value of each pair follow
  void nil();

  /// Starts an array whose size close_array() fills in. It must be the outermost value.
  void open_array();
  void close_array();

  [[nodiscard]] std::string take() &&;

 private:
  class appender;

  static constexpr std::size_t spare_bytes_max = 256;  ///< a string has to fill them

  std::string out_;  ///< the first size_ bytes are written; the rest is space for the next values
  std::size_t size_ = 0;
  /// Values written, minus the elements that array() and map() announced.
  std::int64_t outer_values_ = 0;
};

/// Reads values in order. The first failure is kept: later reads return zero or empty, and error()
/// names the field. Decoded string views point into the input.
class field_reader {
 public:
  /// Validate untrusted input with walk_object() first: the reader does not track nesting.
  explicit field_reader(std::string_view bytes) : in_(bytes) {}

  // What a field list calls.
  template <class T, class Rule = as::plain>
  void operator()(std::string_view field, T& value, const Rule& rule = {}) {
    rule.read(*this, field, value);
  }
  /// The next `elements` values form an array.
  void tuple(std::string_view field, std::size_t elements);
  void require(bool condition, std::string_view error) {
    if (!condition) fail(std::string(error));
  }
  /// Assigns a member that is derived from other fields. The writer ignores this.
  void set(auto& member, const auto& value) { member = value; }

  // What rules and hand-written decoders call.
  std::uint64_t integer(std::string_view field, std::uint64_t max = UINT64_MAX);
  bool boolean(std::string_view field);
  double number(std::string_view field);
  std::string_view text(std::string_view field, std::size_t bytes_max = SIZE_MAX);
  /// A string without NUL bytes, which separate the names in state keys.
  std::string_view name(std::string_view field, std::size_t bytes_max, bool may_be_empty = false);
  std::string_view binary(std::string_view field, std::size_t bytes_max = SIZE_MAX);
  std::size_t array(std::string_view field, std::size_t elements_max);
  std::size_t map(std::string_view field, std::size_t pairs_max);
  /// Reads the field list of `message`.
  template <class T>
  T read(T message = {}) {
    fields(*this, message);
    return message;
  }

  /// Fails unless all input has been read.
  void finish();
  /// Returns `value`, unless a read failed or input is left.
  template <class T>
  [[nodiscard]] raft::expected<T, decode_error> finish(T value) {
    finish();
    if (!ok()) return raft::unexpected(error_);
    return value;
  }
  /// The first failure wins.
  void fail(std::string what);
  void fail(std::string_view field, std::string_view problem);

  [[nodiscard]] bool ok() const { return error_.what.empty(); }
  [[nodiscard]] const decode_error& error() const { return error_; }
  [[nodiscard]] std::size_t bytes_left() const { return in_.left(); }

 private:
  /// Returns kind `none` after a failure.
  msgpack_head next(std::string_view field, head_kind kind, std::string_view mismatch);
  void fail_above(std::string_view field, std::size_t max, std::string_view unit);

  head_reader in_;
  decode_error error_;
};

/// Rules. Any type with these `write` and `read` functions can be used as one.
namespace as {

/// An unsigned integer, an enum or a raft::number.
struct at_most {
  std::uint64_t max = UINT64_MAX;

  static void write(field_writer& w, const auto& value) {
    if constexpr (requires { value.value(); }) {
      w.integer(value.value());
    } else {
      w.integer(static_cast<std::uint64_t>(value));
    }
  }
  template <class T>
  void read(field_reader& r, std::string_view field, T& value) const {
    value = static_cast<T>(r.integer(field, max));
  }
};

/// A page size from 1 to `max`.
struct limit {
  std::uint32_t max = 0;

  static void write(field_writer& w, std::uint32_t value) { w.integer(value); }
  void read(field_reader& r, std::string_view field, std::uint32_t& value) const;
};

/// A double from `min` to `max`. NaN is rejected.
struct between {
  double min = 0;
  double max = 0;

  static void write(field_writer& w, double value) { w.number(value); }
  void read(field_reader& r, std::string_view field, double& value) const;
};

struct text {
  std::size_t bytes_max = SIZE_MAX;

  static void write(field_writer& w, std::string_view value) { w.text(value); }
  void read(field_reader& r, std::string_view field, auto& value) const {
    value = r.text(field, bytes_max);
  }
};

/// A non-empty string without NUL bytes.
struct name {
  std::size_t bytes_max = SIZE_MAX;
  bool may_be_empty = false;

  static void write(field_writer& w, std::string_view value) { w.text(value); }
  void read(field_reader& r, std::string_view field, auto& value) const {
    value = r.name(field, bytes_max, may_be_empty);
  }
};

constexpr name name_or_empty(std::size_t bytes_max) {
  return {bytes_max, true};
}

struct binary {
  std::size_t bytes_max = SIZE_MAX;

  static void write(field_writer& w, std::string_view value) { w.binary(value); }
  void read(field_reader& r, std::string_view field, auto& value) const {
    value = r.binary(field, bytes_max);
  }
};

/// The default: a bool, unsigned integer, raft::number or string that is limited only by its type,
/// or a struct, whose field list is inserted in place.
struct plain {
  static void write(field_writer& w, bool value) { w.boolean(value); }
  static void read(field_reader& r, std::string_view field, bool& value) {
    value = r.boolean(field);
  }

  template <class T>
  static void write(field_writer& w, const T& value) {
    if constexpr (std::is_unsigned_v<T> || requires { value.is_none(); }) {
      at_most::write(w, value);
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      w.text(value);
    } else {
      fields(w, value);
    }
  }
  template <class T>
  static void read(field_reader& r, std::string_view field, T& value) {
    if constexpr (std::is_unsigned_v<T>) {
      at_most{std::numeric_limits<T>::max()}.read(r, field, value);
    } else if constexpr (requires { value.is_none(); }) {
      at_most{}.read(r, field, value);
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      value = r.text(field);
    } else {
      fields(r, value);
    }
  }
};

/// A struct whose field list is wrapped in an array of `elements` values.
struct tuple {
  std::uint32_t elements = 0;

  void write(field_writer& w, const auto& value) const {
    w.array(elements);
    fields(w, value);
  }
  void read(field_reader& r, std::string_view field, auto& value) const {
    r.tuple(field, elements);
    fields(r, value);
  }
};

/// A std::vector. Errors in an element use the name `element`.
template <class Rule = plain>
struct list {
  std::size_t elements_max = 0;
  std::string_view element;
  Rule rule = {};

  void write(field_writer& w, const auto& values) const {
    w.array(values.size());
    for (const auto& value : values) rule.write(w, value);
  }
  void read(field_reader& r, std::string_view field, auto& values) const {
    const auto count = r.array(field, elements_max);
    // A small input that announces many large elements must not cause a large allocation.
    constexpr std::size_t reserved_bytes_per_input_byte = 64;
    values.reserve(
        std::min(count, r.bytes_left() * reserved_bytes_per_input_byte / sizeof(values.front())));
    for (std::size_t i = 0; i < count && r.ok(); ++i) rule.read(r, element, values.emplace_back());
  }
};
list(std::size_t, std::string_view)->list<>;
template <class Rule>
list(std::size_t, std::string_view, Rule) -> list<Rule>;

/// A std::optional, as an array of zero or one elements.
template <class Rule = plain>
struct optional {
  Rule rule = {};

  void write(field_writer& w, const auto& value) const {
    w.array(value ? 1 : 0);
    if (value) rule.write(w, *value);
  }
  void read(field_reader& r, std::string_view field, auto& value) const {
    if (r.array(field, 1) == 1) rule.read(r, field, value.emplace());
  }
};
template <class Rule>
optional(Rule) -> optional<Rule>;

}  // namespace as

}  // namespace troupe::codec
