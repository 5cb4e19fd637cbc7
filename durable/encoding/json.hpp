// json: converts between JSON text and encoded values, as a schema directs. Independent of the C++
// types and of HTTP.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

/// `exact` keeps absent fields absent, and has NaN and infinity as strings. On input it makes
/// partial structs, which only worker apps may have, from level 4.
enum class fidelity : std::uint8_t { plain, exact };

/// Gives the same bytes as encode_value() does for the same value. Missing fields have their
/// defaults, and empty text counts as {}. A 64-bit integer may be a decimal string.
/// Errors: invalid_argument, naming the field; too_large.
raft::expected<std::string, error> value_from_json(const schema& active, const schema_type& type,
                                                   std::string_view text,
                                                   fidelity detail = fidelity::plain);

/// Likewise for each member of an object, which are structs. A missing one counts as {}.
raft::expected<by_name<std::string>, error> members_from_json(const schema& active,
                                                              const by_name<schema_type>& types,
                                                              std::string_view text,
                                                              fidelity detail);

/// A struct with default fields takes one byte when encoded, but any size as JSON.
inline constexpr std::size_t json_output_bytes_max = std::size_t{8} << 20U;

/// How JSON output has 64-bit integers. JavaScript rounds a number above 2^53.
enum class int64_form : std::uint8_t { number, string };

struct json_form {
  // NOLINTNEXTLINE(google-explicit-constructor)
  json_form(int64_form wide_form = int64_form::number, fidelity detail_form = fidelity::plain)
      : wide(wide_form), detail(detail_form) {}

  int64_form wide;
  fidelity detail;
  /// Adds the fields of a run's steps that no schema lists; see workflow/inspection.cpp.
  bool explains_run = false;
};

/// Plain JSON has all fields that are not retired. Bytes are Base64; void, NaN and infinity are
/// null; invalid UTF-8 becomes U+FFFD. Errors: invalid_argument, if the bytes do not have this
/// type; too_large, as soon as the text exceeds `bytes_max`.
raft::expected<std::string, error> value_to_json(const schema& active, const schema_type& type,
                                                 std::string_view bytes,
                                                 std::size_t bytes_max = json_output_bytes_max,
                                                 json_form form = {});

}  // namespace troupe::durable
