// text_forms: the ways HTTP writes bytes as text: percent-encoding, form parameters, base64. Knows
// nothing of what the bytes mean.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::http {

/// Letters, digits and "-._~" stay (RFC 3986 §2.3); everything else becomes %XX.
std::string percent_encode(std::string_view bytes);

/// Nothing when a '%' is not followed by two hexadecimal digits.
std::optional<std::string> percent_decode(std::string_view text);

/// RFC 4648 §4, with padding.
std::string base64_encode(std::string_view bytes);

/// Nothing when the text holds other characters or ends amid a byte; padding may lack.
std::optional<std::string> base64_decode(std::string_view text);

/// Why percent_decode() and parameters::add_form() can fail.
constexpr std::string_view bad_escape = "a '%' is not followed by two hexadecimal digits";

/// Parameters of a query string or form body. The first of two parameters of one name wins.
class parameters {
 public:
  /// Adds `name=value&…`, '+' as space. False when an escape is malformed; nothing is added then.
  [[nodiscard]] bool add_form(std::string_view text);
  /// One that did not come as a form.
  void add(std::string name, std::string value);

  [[nodiscard]] std::optional<std::string_view> find(std::string_view name) const;
  /// Names and values, as they came.
  [[nodiscard]] const std::vector<std::pair<std::string, std::string>>& all() const {
    return found_;
  }

 private:
  std::vector<std::pair<std::string, std::string>> found_;
};

std::string_view trimmed(std::string_view text);
bool equal_ignoring_case(std::string_view a, std::string_view b);

/// Decimal digits only, within [min, max].
std::optional<std::uint64_t> parse_number(std::string_view text, std::uint64_t min,
                                          std::uint64_t max);

/// Like text.find(wanted), but fast also where `text` is full of the first byte of `wanted`.
std::size_t find_bytes(std::string_view text, std::string_view wanted);

}  // namespace troupe::http
