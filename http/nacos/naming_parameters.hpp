// naming_parameters: what a request to the naming API says, read and checked as Nacos does it
// (nacos-interfaces#requests, #parameter-checks, #registration). Knows nothing of groups and of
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
#include "nacos/naming/service.hpp"
#include "raft/expected.hpp"

namespace troupe::http {

/// A plain text, as the v1 naming API answers everything that is not JSON.
response plain_text(unsigned status, std::string body);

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

using service_name = naming::service_key;

/// The limits on lengths and characters (nacos-interfaces#parameter-checks) of whatever is given;
/// nothing when all hold.
std::optional<response> check_parameters(const naming_parameters& p);

/// serviceName, groupName, namespaceId.
naming_read<service_name> read_service(const naming_parameters& p);
enum class null_values : std::uint8_t {
  absent,
  empty,  ///< for whoever asks about the keys alone
};
/// The parameter `metadata`, empty when absent: a JSON object, whose scalars become texts as they
/// are written, or `k=v,k2=v2`.
naming_read<std::map<std::string, std::string>> read_metadata(
    const naming_parameters& p, null_values nulls = null_values::absent);

/// Elements of a comma list that are not blank.
std::vector<std::string> split_clusters(std::string_view list);

}  // namespace troupe::http
