// troupectl backup: into a file, or into a directory that keeps the newest; once or on a schedule.
// docs/how-to/backup.md#back-up.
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
  backup->footer(
      "One node reads the groups and sends them. If it fails, the command continues on\n"
      "another after the last complete group or app, or starts over if groups send\n"
      "each other messages. On stdout it fails instead if it would have to take back\n"
      "what it has written.\n\n"
      "Exit code 3 with FILE.incomplete: a group had no majority or no healthy\n"
      "replica, so its best replica was saved; or a group of a kind is missing; or two\n"
      "groups still disagreed about their messages. If a shard had no leader until\n"
      "--timeout, each shard of its app was saved at a moment of its own, and one\n"
      "without any data as empty. JSON output lists the groups under \"incomplete\" and\n"
      "\"failed\".\n\n"
      "The command fails while an app's restore is unfinished, or if the directory\n"
      "does not know a running shard; see rescue --adopt. A group that is created or\n"
      "removed meanwhile may be left out. With --group, only messages among the\n"
      "selected groups are consistent, and a single shard cannot be selected.\n\n"
      "--keep verifies the older files, and counts only complete ones with the same\n"
      "groups. A full backup also replaces those from before a group was added. It\n"
      "never deletes renamed or corrupt files, those of another cluster name, those\n"
      "with an app that was since removed or resharded, or those in which a group's\n"
      "index is higher than it is now. So a cluster that was started empty by mistake\n"
      "does not push out the old backups until it has had as many writes.\n\n"
      "--every counts from the newest complete file, and retries a failure within a\n"
      "minute.");
}

}  // namespace troupe::apps
