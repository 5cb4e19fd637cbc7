// The settings that modules declare, as entries of the server's table.
#include <stdexcept>

#include "server/module_host.hpp"

namespace troupe {
namespace {

/// `parse` returns apps::parsed<Value>. The variable keeps its default unless the setting is given,
/// so the default is only shown, never parsed.
template <class Value, class Parse>
apps::setting& add_setting(module_settings::internals& to, std::string name, std::string help,
                           const char* value_name, std::string shown_default, Value& value,
                           Parse parse) {
  if (to.is_declared) {
    throw std::logic_error("setting '" + name + "' must be added during declare()");
  }
  const auto keep = [&to](std::string text) {
    return to.texts.emplace_back(std::move(text)).c_str();
  };
  const auto assign = [&value, parse](const apps::setting&, apps::trouped_options&,
                                      const std::string& text) {
    return apps::store(parse(text), value);
  };
  return to.settings.emplace_back(apps::setting{to.section,
                                                keep(std::move(name)),
                                                value_name,
                                                "",
                                                keep(std::move(help)),
                                                assign,
                                                {.otherwise = keep(std::move(shown_default))}});
}

}  // namespace

void module_settings::add(std::string name, std::string& value, std::string help,
                          setting_options options) {
  auto shown = value.empty() ? "none" : value;
  if (options.is_secret && !value.empty()) shown = "not shown";
  auto& added =
      add_setting(inside_, std::move(name), std::move(help), "TEXT", shown, value,
                  [](const std::string& text) { return apps::parsed<std::string>(text); });
  added.more.is_secret = options.is_secret;
  if (options.is_required) added.fallback = nullptr;
}

void module_settings::add(std::string name, bool& value, std::string help) {
  add_setting(inside_, std::move(name), std::move(help), "", value ? "true" : "false", value,
              apps::parse_switch);
}

void module_settings::add(std::string name, std::uint64_t& value, std::string help,
                          std::uint64_t least, std::uint64_t most) {
  auto& added = add_setting(inside_, std::move(name), std::move(help), "N", std::to_string(value),
                            value, [least, most](const std::string& text) {
                              return apps::parse_quantity(text, apps::unit::none, least, most);
                            });
  added.more.least = least;
  added.more.most = most;
}

}  // namespace troupe
