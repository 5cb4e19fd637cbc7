// troupe_simulate_cluster: see README.md.
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <csignal>
#include <cstdio>
#include <string_view>

#include "tests/cluster/simulation/advice.hpp"
#include "tests/cluster/simulation/incidents.hpp"
#include "tests/cluster/simulation/tenants.hpp"
#include "tests/cluster/simulation/transfers.hpp"
#include "tests/cluster/simulation/workers.hpp"

namespace troupe::simulated {
namespace {

struct arguments {
  std::uint64_t first = 1;
  std::uint64_t last = 1;
  const incident* only = nullptr;
  bool runs_twice = false;
  bool is_verbose = false;
};

std::string replay_line;  ///< of the seed that is running

void on_abort(int signal) {
  static_cast<void>(!::write(STDERR_FILENO, replay_line.data(), replay_line.size()));
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

bool read_seed(std::string_view text, std::uint64_t& seed) {
  const auto* const begin = std::to_address(text.begin());
  const auto [end, failed] = std::from_chars(begin, begin + text.size(), seed);
  return failed == std::errc() && end == begin + text.size();
}

std::optional<arguments> read_arguments(const std::vector<std::string_view>& words) {
  arguments read;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const auto value = i + 1 < words.size() ? words[i + 1] : std::string_view{};
    if (words[i] == "--twice") {
      read.runs_twice = true;
    } else if (words[i] == "--verbose") {
      read.is_verbose = true;
    } else if (words[i] == "--seeds") {
      const auto dots = value.find("..");
      const auto last = dots == std::string_view::npos ? value : value.substr(dots + 2);
      if (!read_seed(value.substr(0, dots), read.first) || !read_seed(last, read.last)) return {};
      ++i;
    } else {
      const auto found = std::ranges::find(incidents(), value, &incident::name);
      if (words[i++] != "--only" || found == incidents().end()) return {};
      read.only = &*found;
    }
  }
  return read.first <= read.last ? std::optional(read) : std::nullopt;
}

/// Returns the run's digest. `story` gets the names of its incidents.
std::uint64_t run_seed(std::uint64_t seed, const arguments& wanted, std::string& story) {
  cluster c(seed, wanted.is_verbose);
  const auto draw = [&]() -> const incident& {
    return wanted.only != nullptr ? *wanted.only : incidents()[c.w.below(drawn_incident_count())];
  };
  const auto& first = draw();
  const auto& second = draw();
  const bool has_fleet =
      first.fleet == fleet_need::any ? c.w.below(4) == 0 : first.fleet == fleet_need::with;
  const bool has_second = wanted.only == nullptr && c.w.below(4) == 0 &&
                          second.fleet != (has_fleet ? fleet_need::without : fleet_need::with) &&
                          !(first.excludes_placement && second.needs_placement) &&
                          !(first.needs_placement && second.excludes_placement);
  const auto either = [&](auto need) { return first.*need || (has_second && second.*need); };
  c.wanted.has_tenants = either(&incident::needs_tenants) || c.w.below(3) == 0;
  if (c.wanted.has_tenants && seed % 2 == 0) {
    c.writes.now = [&c] { return time_point(floor<std::chrono::milliseconds>(c.w.wall())); };
  }
  c.wanted.has_banks = wanted.only == nullptr ? seed % 7 == 1 : wanted.only == &banks_incident();
  c.w.has_lease_reads = either(&incident::needs_leases);
  const bool may_place = !either(&incident::excludes_placement);
  c.found(either(&incident::needs_placement) || (may_place && c.w.below(4) != 0), has_fleet);
  if (!has_fleet && c.w.below(4) == 0) register_workers(c, "jobs", c.members);
  if (c.wanted.has_tenants) create_tenant(c, "tenant:c", c.members);
  if (c.wanted.has_banks) start_transfers(c);
  // The first incident may strike while the shards are still moving to their places.
  c.w.pass(c.w.up_to(4 * timeout));
  const auto* last = c.wanted.has_banks && wanted.only == nullptr ? &banks_incident() : nullptr;
  for (const auto* each : {&first, has_second ? &second : nullptr, last}) {
    if (each == nullptr) continue;
    story.append(" ").append(each->name);
    c.w.note("incident: " + std::string(each->name));
    each->happen(c);
    recover(c);
  }
  verify_transfers(c);
  c.verify_writes();
  verify_deadlines_and_followers(c);
  verify_removals(c);
  return c.w.digest();
}

int simulate(const arguments& wanted) {
  std::uint64_t failed = 0;
  for (auto seed = wanted.first; seed <= wanted.last; ++seed) {
    replay_line = "  replay: troupe_simulate_cluster --verbose --seeds " + std::to_string(seed) +
                  (wanted.only == nullptr ? "" : " --only " + std::string(wanted.only->name)) +
                  "\n";
    std::string story;
    try {
      const auto digest = run_seed(seed, wanted, story);
      require(!wanted.runs_twice || run_seed(seed, wanted, story) == digest, "two runs differ");
    } catch (const std::exception& e) {
      ++failed;
      std::printf("seed %s,%s: %s\n%s", std::to_string(seed).c_str(), story.c_str(), e.what(),
                  replay_line.c_str());
      std::fflush(stdout);
    }
  }
  std::printf("%s seeds, %s failed\n", std::to_string(wanted.last - wanted.first + 1).c_str(),
              std::to_string(failed).c_str());
  return failed == 0 ? 0 : 1;
}

}  // namespace
}  // namespace troupe::simulated

int main(int count,
         char** words) {  // NOLINT(bugprone-exception-escape): only allocations can throw
  using namespace troupe::simulated;
  const auto wanted = read_arguments({words + 1, words + count});
  if (!wanted) {
    std::puts("troupe_simulate_cluster [--seeds A..B] [--only INCIDENT] [--twice] [--verbose]");
    for (const auto& each : incidents()) std::printf("  %s\n", std::string(each.name).c_str());
    return 2;
  }
  for (const int signal : {SIGABRT, SIGSEGV}) std::signal(signal, on_abort);
  return simulate(*wanted);
}
