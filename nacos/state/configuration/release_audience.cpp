#include "nacos/state/configuration/release_audience.hpp"

#include <algorithm>

namespace troupe::processors::config {

namespace {

std::string_view without_blanks(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  const auto first = std::min(text.find_first_not_of(blanks), text.size());
  text.remove_prefix(first);
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

bool lists(std::string_view addresses, std::string_view wanted) {
  while (!addresses.empty()) {
    const auto one = addresses.substr(0, addresses.find(','));
    addresses.remove_prefix(std::min(addresses.size(), one.size() + 1));
    if (without_blanks(one) == wanted) return true;
  }
  return false;
}

}  // namespace

bool reaches(const audience& to, const config_reader& who) {
  switch (to.kind) {
    case audience_kind::everybody:
      return true;
    case audience_kind::beta:
      return !who.address.empty() && lists(to.who, who.address);
    case audience_kind::tag:
      return !who.tag.empty() && to.who == who.tag;
  }
  return false;
}

std::string name_of(const audience& to) {
  if (to.kind == audience_kind::everybody) return {};
  return to.kind == audience_kind::beta ? "beta" : "tag_" + std::string(to.who);
}

}  // namespace troupe::processors::config
