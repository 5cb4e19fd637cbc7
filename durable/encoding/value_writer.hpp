// value_writer: writes the one canonical msgpack form of a value. Independent of where the value
// comes from, so C++ structs and JSON give the same bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "durable/encoding/type_info.hpp"

namespace troupe::durable {

class value_writer {
 public:
  void nil();
  void boolean(bool value);
  void signed_integer(std::int64_t value);
  void unsigned_integer(std::uint64_t value);
  void real(double value);
  void single(float value);
  void text(std::string_view value);
  void binary(std::string_view value);
  void array(std::size_t elements);
  void map(std::size_t pairs);
  /// Writes a set or a map whose keys have the kind `key`. An entry is an encoded key, followed in
  /// a map by its value. Returns false if it left out a repeated key.
  bool sorted(type_kind container, type_kind key, const std::vector<std::string>& entries);

  /// A struct is a map whose size is known only at the end.
  struct open_struct {
    std::size_t start = 0;
    std::size_t fields = 0;
  };
  [[nodiscard]] open_struct begin_struct();
  /// Calls `write_value`, and removes the field again if it equals its default.
  template <class Write>
  void field(open_struct& in, std::string_view name, std::string_view default_value,
             const Write& write_value) {
    const auto field_start = out_.size();
    text(name);
    const auto value_start = out_.size();
    write_value();
    if (std::string_view(out_).substr(value_start) == default_value) {
      out_.resize(field_start);
    } else {
      ++in.fields;
    }
  }
  void end_struct(const open_struct& in);
  /// Starts a struct that has exactly the fields that were given, even those at their defaults.
  void partial_struct(std::size_t fields);

  [[nodiscard]] std::string take() && { return std::move(out_); }

 private:
  std::string out_;
};

}  // namespace troupe::durable
