// print_settings: the settings of trouped as Markdown, a table for each section, for
// docs/reference/settings.md.
#include <iostream>

#include "nacos/module/settings.hpp"
#include "server/options_table.hpp"

namespace {

using troupe::apps::setting;

std::string code(const std::string& text) {
  return '`' + text + '`';
}

/// A bar would end the cell, also in code.
std::string cell(std::string text) {
  for (auto at = text.find('|'); at != std::string::npos; at = text.find('|', at + 2)) {
    text.insert(at, 1, '\\');
  }
  return text;
}

std::string values_of(const setting& s) {
  if (*s.value_name == '\0') return "true, false";
  if (s.more.most == 0) return code(s.value_name);
  return std::to_string(s.more.least) + " to " + std::to_string(s.more.most);
}

std::string default_of(const setting& s) {
  if (s.fallback == nullptr) return "**required**";
  return *s.fallback == '\0' ? s.more.otherwise : code(s.fallback);
}

}  // namespace

int main() {
  std::string section;
  auto settings = troupe::apps::server_settings();
  troupe::apps::nacos_settings of_nacos;
  for (auto& s : of_nacos.table()) settings.push_back(std::move(s));
  for (const auto& s : settings) {
    if (section != s.section) {
      section = s.section;
      std::cout << "\n### " << section << "\n\n| flag | variable | values | default | meaning |\n"
                << "|---|---|---|---|---|\n";
    }
    const auto flag = "--" + std::string(s.name);
    std::cout << "| " << code(flag) << " | " << code(troupe::apps::variable_of(s.name)) << " | "
              << cell(values_of(s)) << " | " << default_of(s) << " | " << cell(s.help) << " |\n";
  }
}
