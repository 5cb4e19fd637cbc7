// name_rules: the limits on the length and characters of names.
// nacos/behaviour#parameter-checks. Independent of what the names refer to.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "nacos/operations/refusal.hpp"

namespace troupe::http {

enum class name_rule : std::uint8_t {
  word,     ///< see is_word()
  group,    ///< see is_group_text()
  plain,    ///< no blanks and no CJK characters
  service,  ///< plain, with no leading '@' and no "@@"
};

/// An empty name passes.
std::optional<refusal> check_name(std::string_view parameter, std::string_view name,
                                  std::size_t characters_max, name_rule rule);

refusal too_long(std::string_view parameter, std::size_t max);
refusal bad_characters(std::string_view parameter);

}  // namespace troupe::http
