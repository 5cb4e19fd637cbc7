#include "durable/testing/explore/search.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>

#include "durable/testing/explore/plan_guide.hpp"
#include "durable/testing/explore/shrinking.hpp"
#include "troupe/explore.hpp"

namespace troupe::durable::explorer {
namespace {

constexpr std::size_t report_lines_max = 80;
constexpr std::size_t file_lines_max = 2'000;
constexpr std::uintmax_t plan_file_bytes_max = 64U << 20U;
/// Shrinking ends after this many handlers. A run counts at least `run_cost_handlers`.
constexpr int shrink_handlers_max = 200'000;
constexpr int run_cost_handlers = 50;
/// After this many plans, one in four is still entirely fresh.
constexpr int unguided_plans = 20;

struct search_task {
  const std::string& name;
  const testing::explore_options& options;
  const trial_runner& run;
};

void check_exploration(const std::string& name, const testing::explore_options& options) {
  const auto require = [](const std::string& what, std::int64_t value, std::int64_t lowest,
                          std::int64_t highest) {
    if (value >= lowest && value <= highest) return;
    throw misuse{what + " is " + std::to_string(value) + "; use " + std::to_string(lowest) +
                 " to " + std::to_string(highest)};
  };
  require("the name's length", std::ssize(name), 1, 200);
  require("seeds", options.seeds, 1, INT32_MAX);
  require("actions", options.actions, 1, plan_actions_max);
  require("nodes", options.nodes, 1, 9);
  require("horizon in ms", options.horizon.count(), 0,
          std::chrono::milliseconds(std::chrono::years{100}).count());
  require("timer_runs", options.timer_runs, 0, 1'000'000);
  require("handlers_max", options.handlers_max, 1, 10'000'000);
}

plan read_plan_file(const std::string& path) {
  const auto invalid = [&](const std::string& why) {
    return misuse{"TROUPE_PLAN: " + path + ": " + why};
  };
  std::error_code problem;
  const auto size = std::filesystem::file_size(path, problem);
  if (problem) throw invalid(problem.message());
  if (size > plan_file_bytes_max) throw invalid("a plan file has at most 64 MiB");
  std::string text(size, '\0');
  if (!std::ifstream(path, std::ios::binary).read(text.data(), std::ssize(text))) {
    throw invalid("it cannot be read");
  }
  auto parsed = parse_plan(text);
  if (!parsed) throw invalid(parsed.error().message);
  return *std::move(parsed);
}

std::string shell_word(const std::string& text) {
  const auto is_plain = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view("/._-").find(c) != std::string_view::npos;
  };
  if (std::ranges::all_of(text, is_plain)) return text;
  std::string quoted = "'";
  for (const char c : text) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return quoted + '\'';
}

std::string explanation_of(const trial_result& failed, std::size_t lines_max) {
  const auto& detail = failed.failure->detail;
  return failed.events.text(lines_max) + (detail.empty() ? "" : "failed: " + detail + '\n');
}

std::string headline_of(const trial_result& failed) {
  return "seed " + std::to_string(failed.used.seed) + ' ' + failed.failure->what;
}

/// Returns a sentence for the report.
std::string write_plan_file(const search_task& shared, const trial_result& failed) {
  auto name = shared.name + '-' + std::to_string(failed.used.seed);
  std::ranges::replace_if(
      name, [](unsigned char c) { return c < 0x80 && std::isalnum(c) == 0 && c != '_'; }, '-');
  const auto path = (std::filesystem::path(shared.options.directory) / (name + ".plan")).string();
  const auto actions = to_text(failed.used);
  std::ofstream file(path, std::ios::binary);
  file << actions << '\n';
  std::istringstream comment(headline_of(failed) + '\n' + explanation_of(failed, file_lines_max));
  for (std::string line; std::getline(comment, line);) file << "# " << line << '\n';
  file.close();
  if (!file) return "Cannot write " + path + ", so here is the plan:\n" + actions;
  return "To repeat it: TROUPE_PLAN=" + shell_word(path);
}

[[noreturn]] void report_failure(const search_task& shared, const trial_result& failed,
                                 const std::string& remark) {
  throw testing::failure(headline_of(failed) + remark + ". " + write_plan_file(shared, failed) +
                         '\n' + explanation_of(failed, report_lines_max));
}

[[noreturn]] void shrink_and_report(const search_task& shared, const trial_result& first) {
  const auto fails_alike = [&](const trial_result& other) {
    return other.failure && other.failure->what == first.failure->what;
  };
  const std::string nondeterminism =
      ", but not each time that the plan runs: the app or the test is not deterministic. Look for "
      "global or static variables, real clocks and random numbers";
  if (!fails_alike(*shared.run({first.used}))) report_failure(shared, first, nondeterminism);
  int handlers = 0;
  const auto shortest = shrink(first.used, [&](const plan& candidate) {
    if (handlers > shrink_handlers_max) return false;
    const auto tried = shared.run({candidate});
    handlers += std::max(tried->handlers, run_cost_handlers);
    return fails_alike(*tried);
  });
  const auto last = shared.run({.given = shortest, .is_reported = true});
  if (!fails_alike(*last)) report_failure(shared, first, nondeterminism);
  const auto before = first.used.actions.size();
  report_failure(shared, *last,
                 "; shrunk from " + std::to_string(before) +
                     (before == 1 ? " action" : " actions") + " to " +
                     std::to_string(shortest.actions.size()));
}

/// False if the plan belongs to another exploration.
bool replay_plan(const search_task& shared, const std::string& path) {
  auto given = read_plan_file(path);
  if (given.exploration != shared.name) {
    std::cerr << "TROUPE_PLAN is for the exploration \"" << given.exploration << "\", so \""
              << shared.name << "\" searches as usual\n";
    return false;
  }
  const auto repeated = shared.run({.given = std::move(given), .is_reported = true});
  if (repeated->failure) {
    throw testing::failure(headline_of(*repeated) + " in " + path + '\n' +
                           explanation_of(*repeated, file_lines_max));
  }
  std::cerr << path << " passes; unset TROUPE_PLAN to search again\n"
            << repeated->events.text(file_lines_max);
  return true;
}

void try_seeds(const search_task& shared) {
  const auto& options = shared.options;
  plan_guide guide;
  for (int i = 0; i < options.seeds; ++i) {
    const auto choose = [&](const plan_space& space, raft::chance& random) {
      auto fresh = generate_actions(space, random, options.actions);
      if (i < unguided_plans || i % 4 == 0) return fresh;
      return guide.vary(std::move(fresh), random, options.actions);
    };
    const auto tried = shared.run({{shared.name, options.first_seed.value + i}, choose});
    if (tried->failure) shrink_and_report(shared, *tried);
    guide.learn(tried->used.actions, tried->covered);
  }
}

}  // namespace

void search(const std::string& name, const testing::explore_options& options,
            const std::string& plan_path, const trial_runner& run) {
  try {
    check_exploration(name, options);
    const search_task shared{name, options, run};
    if (plan_path.empty() || !replay_plan(shared, plan_path)) try_seeds(shared);
  } catch (const misuse& e) {
    throw testing::failure("exploration \"" + name + "\": " + e.message);
  }
}

}  // namespace troupe::durable::explorer
