// troupectl completion, man: shell completions and man pages, generated from the parser's command
// definitions.
#include <iostream>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/completion.hpp"
#include "apps/ctl/manual.hpp"
#include "codec/release.hpp"

namespace troupe::apps {
namespace {

std::string completion_for(const std::string& shell, const described_command& program) {
  if (shell == "zsh") return zsh_completion(program);
  return shell == "fish" ? fish_completion(program) : bash_completion(program);
}

}  // namespace

void add_page_commands(CLI::App& app, command& selected) {
  const auto shell = std::make_shared<std::string>();
  auto* completion = app.add_subcommand("completion", "print a shell completion script");
  completion->add_option("shell", *shell, "source <(troupectl completion bash)")
      ->required()
      ->check(CLI::IsMember({"bash", "zsh", "fish"}));
  completion->callback([&app, &selected, shell] {
    selected = [&app, shell](session&) -> outcome {
      std::cout << completion_for(*shell, describe_commands(app));
      return {};
    };
  });
  const auto page = std::make_shared<std::string>("troupectl");
  auto* man = app.add_subcommand("man", "print a man page: troupectl man | man -l -");
  man->add_option("program", *page, "troupectl (default) or trouped")
      ->check(CLI::IsMember({"troupectl", "trouped"}));
  man->callback([&app, &selected, page] {
    selected = [&app, page](session&) -> outcome {
      const auto version = codec::release_version();
      std::cout << (*page == "trouped" ? server_manual_page(version)
                                       : manual_page(describe_commands(app), version));
      return {};
    };
  });
}

}  // namespace troupe::apps
