// config_parameters: what a request to the configuration API says, read and checked as Nacos does
// it (nacos/behaviour#requests, #parameter-checks, #configurations). Knows nothing of groups and
// of answers but for refusals.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/dialect/boolean_words.hpp"
#include "http/wire/text_forms.hpp"
#include "nacos/config/config_requests.hpp"
#include "nacos/http/config/config_dialect.hpp"
#include "nacos/state/configuration/configuration_queries.hpp"
#include "raft/expected.hpp"

namespace troupe::http {

/// What was read, or the refusal to answer with.
template <class T>
using config_read = raft::expected<T, response>;

/// Parameters of query string and form body, and which version of the API they are for. Views point
/// into it.
class config_parameters {
 public:
  /// `form` is not null.
  config_parameters(form_ptr form, config_dialect d) : all_(std::move(form)), dialect_(d) {}

  /// Refuses a null form.
  static config_read<config_parameters> of(form_ptr form, config_dialect d);

  [[nodiscard]] config_dialect dialect() const { return dialect_; }
  [[nodiscard]] std::optional<std::string_view> find(std::string_view name) const {
    return all_->find(name);
  }
  /// Empty when missing.
  [[nodiscard]] std::string_view text(std::string_view name) const {
    return find(name).value_or(std::string_view());
  }
  /// The first of these names that was sent. For details that the API versions spell differently;
  /// never for names that access control reads.
  [[nodiscard]] std::optional<std::string_view> find_any(
      std::initializer_list<std::string_view> names) const;
  /// The author that the request claims.
  [[nodiscard]] std::string_view author() const;
  /// As find, but missing when blank.
  [[nodiscard]] std::optional<std::string_view> given(std::string_view name) const;
  [[nodiscard]] bool is(std::string_view name, std::string_view value) const {
    return text(name) == value;
  }
  /// Whether a boolean is there and true, in any word for it.
  [[nodiscard]] bool is_on(std::string_view name) const {
    return read_boolean(trimmed(text(name))).value_or(false);
  }
  /// What is wrong with one that is neither true nor false.
  [[nodiscard]] std::optional<std::string> wrong_boolean() const {
    return http::wrong_boolean(
        *all_, {"beta", "import", "clone", "export", "exportV2", "all", "aggregation"});
  }
  /// Refuses when missing; it may be blank.
  [[nodiscard]] config_read<std::string_view> require(std::string_view name) const;
  /// The namespace, for handlers and access control alike. Every version accepts `tenant` and
  /// `namespaceId`, and prefers its own name; a v1 import also accepts `namespace`.
  [[nodiscard]] std::string_view tenant() const;
  [[nodiscard]] config_name name() const;
  [[nodiscard]] const form_ptr& form() const { return all_; }

 private:
  form_ptr all_;
  config_dialect dialect_;
};

/// The limits on lengths and characters (nacos/behaviour#parameter-checks) of whatever is given;
/// nothing when all hold. Searches may have '*' in names.
std::optional<response> check_config_parameters(const config_parameters& p,
                                                bool has_patterns = false);

/// dataId, group and namespace of one configuration.
config_read<processors::config::item_key> read_config_key(const config_parameters& p);
publish_request read_publication(const request& r, const config_parameters& p);
/// Who asks, as releases for some know him.
processors::config::config_reader reader_of(const request& r);
config_read<processors::config::search> read_config_search(const config_parameters& p);
/// pageNo and pageSize, which is cut to `size_max`.
config_read<processors::config::page_wanted> read_config_page(const config_parameters& p,
                                                              std::uint64_t size_max);
/// A number that must be there.
config_read<std::uint64_t> read_config_number(const config_parameters& p, std::string_view name);
/// `ids`, a comma list.
config_read<std::vector<std::uint64_t>> read_config_ids(const config_parameters& p);
/// What the parameter `consistency` or the header X-Troupe-Consistency says, if any does.
config_read<std::optional<consistency>> read_consistency(const request& r,
                                                         const config_parameters& p);

}  // namespace troupe::http
