#include "apps/ctl/manual.hpp"

#include <algorithm>
#include <cctype>

#include "nacos/module/settings.hpp"
#include "server/options_table.hpp"

namespace troupe::apps {
namespace {

/// Escapes the characters that roff would interpret.
std::string roff(const std::string& text) {
  std::string all;
  bool begins_line = true;
  for (const char c : text) {
    if (begins_line && (c == '.' || c == '\'')) all += "\\&";
    if (c == '\\') {
      all += "\\e";
    } else if (c == '-') {
      all += "\\-";
    } else {
      all += c;
    }
    begins_line = c == '\n';
  }
  return all;
}

std::string capitals(std::string text) {
  std::transform(text.begin(), text.end(), text.begin(),
                 [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  return text;
}

void append_options(std::string& page, const std::vector<described_option>& options) {
  for (const auto& option : options) {
    const bool is_argument = !option.name.starts_with("--");
    page += ".TP\n.B " + roff(is_argument ? capitals(option.name) : option.name);
    if (!is_argument && option.takes_value) page += " \\fIVALUE\\fR";
    page += "\n" + roff(option.help) + "\n";
    if (option.choices.empty()) continue;
    std::string all;
    for (const auto& choice : option.choices) all.append(all.empty() ? "" : ", ").append(choice);
    page += "(" + roff(all) + ")\n";
  }
}

/// CLI11 gives a new command the footer that its parent has then, so only another one is a note.
void append_notes(std::string& page, const described_command& parent, const std::string& general) {
  for (const auto& which : parent.commands) {
    if (which.footer != parent.footer && which.footer != general) {
      page += ".SS " + roff(which.path) + "\n" + roff(which.footer) + "\n";
    }
    append_notes(page, which, general);
  }
}

}  // namespace

std::string usage_of(const described_command& which) {
  auto usage = which.path;
  if (!which.options.empty()) usage += " [OPTIONS]";
  for (const auto& argument : which.arguments) {
    const auto name = capitals(argument.name);
    usage += argument.is_required ? " " + name : " [" + name + "]";
  }
  return usage;
}

std::string manual_page(const described_command& program, const std::string& version) {
  std::string page = ".TH TROUPECTL 1 \"\" \"Troupe " + version + "\" \"Troupe\"\n";
  page += ".SH NAME\ntroupectl \\- inspect and manage a Troupe cluster\n";
  page += ".SH SYNOPSIS\n.B troupectl\n[OPTIONS] COMMAND \\&...\n";
  page += ".SH DESCRIPTION\nTroupe is a replicated actor server that can also replace Nacos.\n";
  page += "troupectl sends each command over HTTP to the first endpoint that responds.\n";
  page += ".SH OPTIONS\nGlobal options may come before or after the command.\n";
  append_options(page, program.options);
  page += ".SH COMMANDS\n";
  for (const auto* which : all_of(program)) {
    const bool is_only_a_family = !which->commands.empty() && which->options.empty();
    if (which->path.empty() || is_only_a_family) continue;
    page += ".SS " + roff(usage_of(*which)) + "\n" + roff(which->help) + "\n";
    append_options(page, which->arguments);
    append_options(page, which->options);
  }
  page += ".SH NOTES\n" + roff(program.footer) + "\n";
  append_notes(page, program, program.footer);
  return page;
}

std::string server_manual_page(const std::string& version) {
  std::string page = ".TH TROUPED 1 \"\" \"Troupe " + version + "\" \"Troupe\"\n";
  page += ".SH NAME\ntrouped \\- run a node of Troupe, a replicated actor server\n";
  page += ".SH SYNOPSIS\n.B trouped\n[OPTIONS]\n";
  page +=
      ".SH DESCRIPTION\n" +
      roff(
          "Each setting can be a flag, an environment variable, or a line in the --config file: "
          "--log-level warn, TROUPE_LOG_LEVEL=warn, log-level = warn.") +
      "\n";
  std::string section;
  auto settings = server_settings();
#ifdef TROUPE_NACOS
  nacos_settings of_nacos;
  for (auto& setting : of_nacos.table()) settings.push_back(std::move(setting));
#endif
  for (const auto& setting : settings) {
    if (section != setting.section) {
      section = setting.section;
      page += ".SH " + roff(capitals(section)) + "\n";
    }
    page += ".TP\n.B " + roff("--" + std::string(setting.name));
    if (*setting.value_name != '\0') page += " \\fI" + roff(setting.value_name) + "\\fR";
    page += "\n" + roff(help_of(setting)) + "\n";
  }
  return page + ".SH SEE ALSO\n.BR troupectl (1)\n";
}

}  // namespace troupe::apps
