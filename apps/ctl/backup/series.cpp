#include "apps/ctl/backup/series.hpp"

#include <fcntl.h>
#include <fnmatch.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>
#include <fstream>
#include <functional>
#include <iterator>
#include <set>

#include "actors/system_clock.hpp"
#include "apps/ctl/backup/retention.hpp"
#include "apps/ctl/backup/saving.hpp"
#include "backup/rules/backup_contents.hpp"

namespace troupe::apps {
namespace {

/// Backups are ordered by number, because the clock may go backwards.
std::string name_in_series(std::uint64_t number, std::uint64_t made_ms) {
  constexpr std::size_t digits_min = 6;
  const auto seconds = static_cast<std::time_t>(made_ms / 1'000);
  std::tm utc{};
  std::array<char, 64> rest{};
  std::strftime(rest.data(), rest.size(), "-%Y%m%dT%H%M%SZ.backup", ::gmtime_r(&seconds, &utc));
  const auto digits = std::to_string(number);
  return std::string(digits_min - std::min(digits_min, digits.size()), '0') + digits + rest.data();
}

/// Names the files that were saved without --group, which their content does not tell.
constexpr std::string_view full_list_name = ".full";

std::set<std::string> read_full_list(const std::filesystem::path& directory) {
  std::ifstream in(directory / full_list_name);
  return {std::istream_iterator<std::string>(in), std::istream_iterator<std::string>()};
}

/// Needs no sync: a lost name can only keep a file from being deleted.
void write_full_list(const std::filesystem::path& directory, const std::set<std::string>& names) {
  const auto path = directory / full_list_name;
  ::unlink(path.c_str());
  std::ofstream out(path);
  for (const auto& name : names) out << name << '\n';
  if (!out.flush()) print_warning(path.string() + " cannot be written");
}

bool has_selection(const std::string& path, const std::vector<std::string>& selection) {
  const auto head = read_backup(path).begin();
  return head && std::ranges::all_of(selection, [&](const auto& name) {
           return std::ranges::count(head->groups, name, codec::app_of_shard) > 0;
         });
}

bool is_incomplete(const std::string& path) {
  return path.ends_with(groups::incomplete_ending);
}

/// So that a long outage does not fill the disk: of the incomplete backups since the last complete
/// one, only those stay that have something which the newest is missing.
void delete_superseded(const std::vector<std::pair<std::uint64_t, std::string>>& old,
                       const std::vector<saved_group>& now) {
  for (const auto& [number, path] : old) {
    if (!is_incomplete(path)) return;
    const auto then = groups_in(path);
    if (then && has_all_of(now, *then)) ::unlink(path.c_str());
  }
}

}  // namespace

raft::expected<backup_series::numbered, failure> backup_series::files(
    std::string_view ending) const {
  const auto pattern = "-????????T??????Z.backup" + std::string(ending);
  numbered found;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(directory_, failed), end; !failed && at != end;
       at.increment(failed)) {
    const auto name = at->path().filename().string();
    std::uint32_t number = 0;
    const auto [rest, why] = std::from_chars(name.data(), name.data() + name.size(), number);
    std::error_code gone;
    if (why == std::errc{} && ::fnmatch(pattern.c_str(), rest, 0) == 0 &&
        is_regular_file(at->symlink_status(gone))) {
      found.emplace_back(number, at->path().string());
    }
  }
  if (failed) {
    return backup_fails(exit_refused, directory_.string() + " cannot be read: " + failed.message());
  }
  std::sort(found.rbegin(), found.rend());
  return found;
}

raft::expected<backup_series::numbered, failure> backup_series::all_files() const {
  auto all = files();
  const auto incomplete = all ? files(groups::incomplete_ending) : all;
  if (!incomplete) return raft::unexpected(incomplete.error());
  (*all).insert(all->end(), incomplete->begin(), incomplete->end());
  std::ranges::sort(*all, std::greater{});
  return all;
}

outcome backup_series::open() {
  std::error_code failed;
  std::filesystem::create_directories(directory_, failed);
  if (failed) {
    return backup_fails(exit_refused, "the directory " + directory_.string() +
                                          " cannot be created: " + failed.message());
  }
  if (auto opened = lock_.open(directory_, O_RDONLY | O_DIRECTORY); !opened) return opened;
  if (::access(directory_.c_str(), W_OK) != 0) return file_fails(directory_, "cannot be written");
  const auto left = files(unfinished_ending);
  if (!left) return raft::unexpected(left.error());
  for (const auto& [number, path] : *left) {
    // On NFS the lock of a directory does not reach other machines; that of a file does.
    locked_path file;
    if (file.open(path, O_WRONLY | O_NOFOLLOW)) ::unlink(path.c_str());
  }
  return {};
}

outcome backup_series::add(session& s, const std::vector<std::string>& groups) {
  auto old = all_files();
  if (!old) return raft::unexpected(old.error());
  const auto made_ms = system_now_ms();
  const auto name = name_in_series(old->empty() ? 1 : old->front().first + 1, made_ms);
  const auto listed = groups.empty() ? read_full_list(directory_) : std::set<std::string>();
  const auto earlier = std::ranges::find_if(*old, [&](const auto& file) {
    return groups.empty() ? listed.contains(std::filesystem::path(file.second).filename().string())
                          : has_selection(file.second, groups);
  });
  const auto saved = save_backup(
      s, {directory_ / name, groups, made_ms, earlier == old->end() ? "" : earlier->second});
  if (!saved) return raft::unexpected(saved.error());
  const auto& head = saved->head;
  std::set<std::string> in_series;
  std::erase_if(*old, [&](const auto& file) {
    const auto its = read_backup(file.second).begin();
    if (!its || its->cluster != head.cluster) return true;
    const auto its_name = std::filesystem::path(file.second).filename().string();
    const bool has_same_groups = lasting_names(*its) == lasting_names(head);
    if (!has_same_groups && !listed.contains(its_name)) return true;
    in_series.insert(its_name);
    if (covers(lasting_names(head), lasting_names(*its))) return false;
    print_warning(file.second +
                  " is not deleted: it has a removed group, or another shard count. Delete it "
                  "yourself if you have removed or resharded an app");
    return true;
  });
  in_series.insert(saved->completeness ? name : name + std::string(groups::incomplete_ending));
  if (groups.empty()) write_full_list(directory_, in_series);
  if (!saved->completeness) {
    delete_superseded(*old, saved->groups);
    return saved->completeness;
  }
  return old->size() < keep_ ? outcome() : thin_out(*old, saved->groups);
}

outcome backup_series::thin_out(const numbered& old, const std::vector<saved_group>& now) const {
  std::size_t sound = 1;
  for (const auto& [number, path] : old) {
    const auto then = groups_in(path);
    if (!then) print_warning(path + " is neither counted nor deleted: " + then.error());
    if (!then) continue;
    // An incomplete one stays for as long as a complete one in its place would.
    if (is_incomplete(path) ? sound < keep_ : ++sound <= keep_) continue;
    if (is_ahead(*then, now)) {
      print_warning(path +
                    " is not deleted: it is ahead of the cluster, which may have lost data, unless "
                    "you have resharded an app, used a group's name again, or removed all of its "
                    "groups of a kind");
    } else if (::unlink(path.c_str()) != 0) {
      return file_fails(path, "cannot be deleted");
    }
  }
  return {};
}

void backup_series::note(const outcome& last) const {
  const auto path = directory_ / "FAILED";
  ::unlink(path.c_str());
  if (last) return;
  std::ofstream out(path);
  // The message may name a tenant.
  std::error_code failed;
  std::filesystem::permissions(path, std::filesystem::perms::others_all,
                               std::filesystem::perm_options::remove, failed);
  if (!failed) out << last.error().message << '\n';
}

std::chrono::milliseconds backup_series::left_of(std::chrono::milliseconds interval) const {
  using std::chrono::milliseconds;
  const auto all = files();
  if (!all || all->empty()) return {};
  const auto head = read_backup(all->front().second).begin();
  if (!head) return {};
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto age = std::chrono::duration_cast<milliseconds>(now) - milliseconds(head->made_ms);
  return age < milliseconds{} || age > interval ? milliseconds{} : interval - age;
}

}  // namespace troupe::apps
