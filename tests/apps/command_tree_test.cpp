#include "apps/ctl/command_tree.hpp"

#include <catch2/catch.hpp>

#include "apps/ctl/completion.hpp"
#include "apps/ctl/manual.hpp"

using namespace troupe::apps;

namespace {

/// A small program with the same structure as troupectl.
described_command small_program() {
  static CLI::App app;
  static std::string text;
  static bool is_quiet = false;
  static const bool is_made = [] {
    app.add_option("--output", text, "table or json")->check(CLI::IsMember({"table", "json"}));
    auto* kv = app.add_subcommand("kv", "the store's keys");
    auto* list = kv->add_subcommand("list", "all keys");
    list->add_option("--limit", text, "at most so many");
    list->add_flag("--quiet", is_quiet, "says less");
    kv->add_subcommand("put", "writes")->add_option("key", text, "the key")->required();
    app.add_subcommand("status", "at a glance");
    return true;
  }();
  CHECK(is_made);
  return describe_commands(app);
}

}  // namespace

TEST_CASE("leading zeros do not change a number, and stay in a text") {
  CLI::App app;
  std::vector<int> numbers;
  unsigned id = 0;
  std::string key;
  auto* const put = app.add_subcommand("put");
  put->add_option("id", id)->check(CLI::Range(9, 10));
  put->add_option("key", key);
  put->add_option("--numbers", numbers)->delimiter(',');
  ignore_leading_zeros(app);
  app.parse("put 010 007 --numbers 0,00,09,-010,100,0x10");
  CHECK(id == 10);
  CHECK(key == "007");
  CHECK(numbers == std::vector{0, 0, 9, -10, 100, 16});
}

TEST_CASE("a mistyped word is reported with the closest match") {
  const auto program = small_program();
  const auto error_for = [&program](const std::vector<std::string>& words) {
    return unknown_word(program, words);
  };
  CHECK(error_for({"statsu"}) == "unknown command \"statsu\"; did you mean \"status\"?");
  CHECK(error_for({"--output", "json", "kv", "lst"}) ==
        "unknown kv command \"lst\"; did you mean \"list\"?");
  CHECK(error_for({"kv", "list", "--limt=3"}) ==
        "unknown option \"--limt\"; did you mean \"--limit\"?");
  CHECK(error_for({"fly"}) == "unknown command \"fly\"; see --help");
  CHECK(error_for({"kv", "put", "lst", "--output=json"}).empty());
  CHECK(error_for({"kv", "list", "--quiet", "--limit", "--limt"}).empty());
}

TEST_CASE("the man page has each footer once, below the name of its command") {
  CLI::App app;
  app.footer("For all.");
  auto* const kv = app.add_subcommand("kv");
  kv->add_subcommand("get");
  kv->footer("For keys.");
  kv->add_subcommand("list");
  kv->add_subcommand("put")->footer("For writes.");
  CHECK(manual_page(describe_commands(app), "1")
            .ends_with(".SH NOTES\nFor all.\n.SS kv\nFor keys.\n.SS kv put\nFor writes.\n"));
}

TEST_CASE("help, completion and man page list the same commands, options and choices") {
  const auto program = small_program();
  const auto bash = bash_completion(program);
  const auto zsh = zsh_completion(program);
  const auto fish = fish_completion(program);
  const auto manual = manual_page(program, "1");
  for (const auto* command : all_of(program)) {
    INFO(command->path);
    if (command->path.empty()) continue;
    for (const auto* page : {&bash, &zsh, &fish}) {
      CHECK(page->find("' " + command->path + "'") != std::string::npos);
    }
    if (command->commands.empty()) CHECK(manual.find(".SS " + command->path) != std::string::npos);
    for (const auto& option : command->options) {
      INFO(option.name);
      for (const auto* page : {&bash, &zsh}) CHECK(page->find(option.name) != std::string::npos);
      CHECK(fish.find("-l '" + option.name.substr(2) + "'") != std::string::npos);
      CHECK(manual.find("\\-\\-" + option.name.substr(2)) != std::string::npos);
    }
  }
  CHECK(bash.find("--output) words='table json'") != std::string::npos);
  CHECK(zsh.find("'kv:the store'\\''s keys'") != std::string::npos);
}
