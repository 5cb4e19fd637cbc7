// value_reader: reads untrusted msgpack one value at a time, and names the field in every error.
// Independent of where the expected types come from.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "codec/msgpack_head.hpp"
#include "durable/encoding/type_info.hpp"

namespace troupe::durable {

/// Never leaves durable/encoding.
struct bad_value {
  std::string message;
};

/// The position of a value, such as `items[2].count`. It refers to its parent, so it lives on the
/// stack and costs nothing until an error.
class value_path {
 public:
  value_path() = default;

  [[nodiscard]] value_path field(std::string_view name) const { return {this, name, no_index}; }
  [[nodiscard]] value_path element(std::size_t index) const { return {this, {}, index}; }
  /// The number of structs, lists and maps around the value.
  [[nodiscard]] int depth() const { return depth_; }

  /// These throw bad_value.
  [[noreturn]] void fail(std::string_view problem) const;
  [[noreturn]] void fail_range(bool is_signed, unsigned bits) const;
  [[noreturn]] void fail_name(const value_names& names) const;
  void check_depth(int depth_max) const;
  /// Any count is valid if `length` is 0.
  void check_length(std::size_t count, std::size_t length) const;
  /// Rounds the value, and fails if that would make it infinite.
  [[nodiscard]] float to_float(double value) const;
  /// The position of the alternative that a variant's one member names.
  [[nodiscard]] std::size_t find_alternative(const value_names& names, std::size_t members,
                                             std::string_view name) const;

 private:
  static constexpr std::size_t no_index = SIZE_MAX;

  value_path(const value_path* parent, std::string_view name, std::size_t index)
      : parent_(parent), name_(name), index_(index), depth_(parent->depth_ + 1) {}
  [[nodiscard]] std::string text() const;

  const value_path* parent_ = nullptr;
  std::string_view name_;
  std::size_t index_ = no_index;
  int depth_ = 0;
};

/// An integer from INT64_MIN to UINT64_MAX.
struct wide_integer {
  std::uint64_t bits = 0;  ///< two's complement
  bool is_negative = false;

  [[nodiscard]] bool fits(bool is_signed, unsigned width_bits) const;
  [[nodiscard]] std::string text() const;
};

/// Every function throws bad_value. Views point into the input.
/// The format map 32, which no other struct needs.
inline constexpr char partial_struct_mark = '\xdf';

class value_reader {
 public:
  explicit value_reader(std::string_view bytes) : rest_(bytes) {}

  /// Reads the next value only if it is nil.
  bool take_nil();
  void nil(const value_path& at);
  bool boolean(const value_path& at);
  wide_integer integer(const value_path& at, bool is_signed, unsigned bits);
  double real(const value_path& at);
  std::string_view text(const value_path& at);
  std::string_view binary(const value_path& at);
  /// These return the number of elements or pairs that follow.
  std::size_t array(const value_path& at);
  std::size_t map(const value_path& at);
  /// For a struct that is next: whether the fields that it leaves out were not given.
  [[nodiscard]] bool is_partial_struct() const { return rest_.starts_with(partial_struct_mark); }
  /// Reads the start of a variant, and returns the position of the alternative that follows.
  std::size_t alternative(const value_path& at, const value_names& names);

  /// Returns the bytes of the next value, of any type.
  std::string_view skip(const value_path& at);
  /// Fails unless all input has been read.
  void finish() const;

 private:
  codec::msgpack_head next_head();
  codec::msgpack_head expect(const value_path& at, codec::head_kind kind, std::string_view problem);
  /// Reads the next value only if it is in one of the signed formats, which head_reader rejects.
  bool take_signed(wide_integer& value);

  std::string_view rest_;
};

/// A name from untrusted input, shortened and with control characters replaced.
std::string printable(std::string_view name);

}  // namespace troupe::durable
