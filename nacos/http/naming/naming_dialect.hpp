// naming_dialect: how an answer of the naming API is dressed: v1 says it plainly, v2 in a Result
// with a code (nacos/behaviour#answers). Knows nothing of what is asked.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "nacos/operations/refusal.hpp"

namespace troupe::http {

enum class naming_version : std::uint8_t { v1, v2, v3 };

class naming_dialect {
 public:
  explicit naming_dialect(naming_version v)
      : v1_(v == naming_version::v1), v3_(v == naming_version::v3) {}

  [[nodiscard]] bool is_v1() const { return v1_; }
  /// v3 is v2 with other field names.
  [[nodiscard]] bool is_v3() const { return v3_; }
  /// ok
  [[nodiscard]] response done() const;
  [[nodiscard]] response data(nlohmann::ordered_json value) const;
  /// A rule of the request's own: 400, or another 4xx. `code` is for v2.
  [[nodiscard]] response refused(nacos_code code, std::string text, unsigned status = 400) const;
  [[nodiscard]] response refused(const refusal& why) const;
  /// Formats the error of `r`, if it has one.
  template <class T>
  [[nodiscard]] raft::expected<T, response> worded(checked<T> r) const {
    if (!r) return raft::unexpected(refused(r.error()));
    return std::move(*r);
  }
  /// Makes an operation send its refusals in this version's format.
  [[nodiscard]] caller caller_of(exchange_ptr call) const {
    return {std::move(call), v1_ ? refusal_text : refusal_result};
  }
  /// A required parameter that is absent or blank.
  [[nodiscard]] response missing(std::string_view parameter) const;
  /// v1 text as v2 says it: what the checks that both share answer in plain words.
  [[nodiscard]] response dressed(response plain, nacos_code code) const;
  /// A read or write of a Raft group that failed; nacos/behaviour#failures: clients try the next
  /// server on 5xx.
  [[nodiscard]] response failed(const error& why, std::string_view raft_group) const;

 private:
  bool v1_;
  bool v3_;
};

}  // namespace troupe::http
