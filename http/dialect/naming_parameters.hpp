// naming_parameters: what a request to the naming API says, read and checked as Nacos does it
// (nacos/behaviour#requests, #parameter-checks, #registration). Knows nothing of groups and of
// answers but for refusals.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/wire/exchange.hpp"
#include "http/wire/text_forms.hpp"
#include "raft/expected.hpp"

namespace troupe::http {

/// A plain text, as the v1 naming API answers everything that is not JSON.
response plain_text(unsigned status, std::string body);
/// 400 `Param '<param>' is illegal, <why>`.
response illegal_parameter(std::string_view param, std::string_view why);

/// What was read, or the refusal to answer with.
template <class T>
using naming_read = raft::expected<T, response>;

/// Parameters of query string and form body; names are trimmed of nothing, values of blanks.
class naming_parameters {
 public:
  /// `form` is not null.
  explicit naming_parameters(form_ptr form) : all_(std::move(form)) {}

  /// Refuses a null form, booleans in other words than boolean_words.hpp has, and JSON that is too
  /// long or nests too deep, so that nobody who reads it has to.
  static naming_read<naming_parameters> of(form_ptr form);
  static naming_read<naming_parameters> of(const request& r) { return of(read_form(r)); }

  /// As sent, also when blank.
  [[nodiscard]] std::optional<std::string_view> as_sent(std::string_view name) const;
  /// Trimmed; a blank one counts as missing.
  [[nodiscard]] std::optional<std::string_view> find(std::string_view name) const;
  /// The same; JSON's null counts as missing, too.
  [[nodiscard]] std::optional<std::string_view> find_json(std::string_view name) const;
  /// As find, empty when missing.
  [[nodiscard]] std::string text(std::string_view name) const;
  /// 400 `Param '<name>' is required.` when missing.
  [[nodiscard]] naming_read<std::string_view> require(std::string_view name) const;
  /// Unset when missing.
  [[nodiscard]] std::optional<bool> flag(std::string_view name) const;

 private:
  form_ptr all_;
};

}  // namespace troupe::http
