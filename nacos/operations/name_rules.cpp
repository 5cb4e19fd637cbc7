#include "nacos/operations/name_rules.hpp"

#include "http/dialect/naming_text.hpp"

namespace troupe::http {

namespace {

bool follows(name_rule rule, std::string_view name, const text_facts& facts) {
  if (rule == name_rule::word) return is_word(name);
  if (rule == name_rule::group) return is_group_text(name);
  // Nacos has no rule about NUL, but it separates the parts of stored keys.
  if (facts.has_cjk || facts.has_blank || name.find('\0') != std::string_view::npos) return false;
  return rule == name_rule::plain ||
         (!name.starts_with('@') && name.find("@@") == std::string_view::npos);
}

}  // namespace

std::optional<refusal> check_name(std::string_view parameter, std::string_view name,
                                  std::size_t characters_max, name_rule rule) {
  const auto facts = examine(name);
  if (facts.characters > characters_max) return too_long(parameter, characters_max);
  if (!facts.valid || !follows(rule, name, facts)) return bad_characters(parameter);
  return std::nullopt;
}

refusal too_long(std::string_view parameter, std::size_t max) {
  return illegal(parameter, "the param length should not exceed " + std::to_string(max) + ".");
}

refusal bad_characters(std::string_view parameter) {
  return illegal(parameter, "illegal characters should not appear in the param.");
}

}  // namespace troupe::http
