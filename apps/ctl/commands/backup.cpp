// troupectl backup: into a file, or into a directory that keeps the newest; once or on a schedule.
// docs/how-to/back-up.md.
#include <algorithm>
#include <iostream>
#include <thread>

#include "actors/system_clock.hpp"
#include "apps/ctl/backup/saving.hpp"
#include "apps/ctl/backup/series.hpp"
#include "apps/ctl/discovery.hpp"
#include "apps/ctl/terminal.hpp"
#include "server/options_values.hpp"

namespace troupe::apps {
namespace {

struct backup_arguments {
  std::string path;
  std::vector<std::string> groups;  ///< empty: all
  std::size_t keep = 0;             ///< 0: `path` is a file
  std::string every;
  std::string user;
};

parsed<std::uint64_t> backup_seconds(const std::string& every) {
  constexpr std::uint64_t year = 365ULL * 86'400;
  // "--every 24" in seconds would replace a day's backups within minutes.
  if (every.find_first_not_of("0123456789. ") == std::string::npos) {
    return raft::unexpected<std::string>("needs a unit, as in 30m, 1h or 1d");
  }
  return parse_quantity(every, unit::seconds, 1, year);
}

outcome back_up_to_file(session& s, const backup_arguments& given) {
  const auto saved = save_backup(s, {given.path, given.groups, system_now_ms()});
  if (!saved) return raft::unexpected(saved.error());
  return saved->completeness;
}

[[noreturn]] void repeat_backups(const backup_series& series, std::chrono::seconds every,
                                 const std::function<outcome()>& add) {
  const auto retry = std::min(every, std::chrono::seconds{60});
  for (auto pause = retry;;) {
    // Timed from the newest file, so that restarts neither skip a backup nor evict old ones.
    std::this_thread::sleep_for(series.left_of(every));
    const auto done = add();
    std::cout.flush();
    const bool is_incomplete = !done && done.error().code == incomplete_code;
    if (!is_incomplete) pause = retry;
    if (done) continue;
    print_warning("the backup failed: " + done.error().message);
    std::this_thread::sleep_for(pause);
    // An incomplete backup costs as much as a complete one, and its cause may last.
    if (is_incomplete) pause = std::min(2 * pause, every);
  }
}

outcome back_up(session& s, const backup_arguments& given) {
  auto password = given.user.empty() ? std::string() : read_password(given.user);
  if (!password) return no_password();
  backup_series series(given.path, given.keep);
  const auto save = [&]() -> outcome {
    if (!given.user.empty()) {
      auto token = log_in_as(s, given.user, *password);
      if (!token && has_password_file()) {
        // It may have been replaced during a schedule.
        if (auto now = read_password(given.user); now && now != password) {
          password = std::move(now);
          token = log_in_as(s, given.user, *password);
        }
      }
      if (!token) return raft::unexpected(token.error());
    }
    // For each backup, because nodes join and leave during a schedule.
    auto all = s;
    discover_nodes(all.client);
    return given.keep == 0 ? back_up_to_file(all, given) : series.add(all, given.groups);
  };
  if (given.keep == 0) return save();
  if (given.path == "-") return backup_fails(exit_usage, "--keep needs a directory, not -");
  if (auto opened = series.open(); !opened) return opened;
  const auto add = [&] {
    outcome done;
    try {
      done = save();
    } catch (const nlohmann::json::exception& failed) {
      done = backup_fails(exit_refused, std::string("unexpected response: ") + failed.what());
    }
    series.note(done);
    return done;
  };
  if (given.every.empty()) return add();
  repeat_backups(series, std::chrono::seconds(*backup_seconds(given.every)), add);
}

}  // namespace

void add_backup_command(CLI::App& app, command& selected) {
  const auto [backup, given] = add_command(
      app, "backup", "back up the cluster to a file, with a consistent snapshot of each group",
      selected, back_up);
  backup->add_option("file", given->path, "output file, or - for stdout; a directory with --keep")
      ->required();
  backup->add_option("--group", given->groups, "only this group, app or kind; may be repeated")
      ->allow_extra_args(false);
  auto* keep =
      backup
          ->add_option("--keep", given->keep, "add a backup to the directory and keep the newest N")
          ->check(CLI::Range(1, 100'000));
  backup->add_option("--every", given->every, "repeat at this interval until stopped: 30m, 1h, 1d")
      ->needs(keep)
      ->check([](const std::string& text) {
        const auto seconds = backup_seconds(text);
        return seconds ? "" : seconds.error();
      });
  backup
      ->add_option("--user", given->user,
                   "log in before each backup, with the password from TROUPE_PASSWORD or stdin")
      ->envname("TROUPE_BACKUP_USER");
}

}  // namespace troupe::apps
