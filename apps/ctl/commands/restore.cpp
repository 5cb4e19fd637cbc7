// troupectl restore: restores a backup, or some of its groups. The receiving node finishes alone
// after the upload (backup/restorer.hpp). docs/how-to/backup.md#restore.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <thread>

#include "apps/ctl/backup/app_lists.hpp"
#include "apps/ctl/backup/file.hpp"
#include "apps/ctl/backup/hashes.hpp"
#include "apps/ctl/terminal.hpp"
#include "backup/rules/backup_contents.hpp"
#include "backup/rules/renamed_backup.hpp"
#include "backup/rules/saved_layouts.hpp"
#include "codec/bounded_json.hpp"
#include "codec/checksum.hpp"
#include "codec/unnamed_group.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;
using std::chrono::milliseconds;

constexpr std::size_t upload_bytes = 4U << 20U;
constexpr milliseconds progress_pause{200};

struct restore_arguments {
  std::string file;
  std::vector<std::string> groups;
  bool replace = false;
  bool accounts = false;
  std::string user;
  std::string new_name;
};

struct restore_candidates {
  std::vector<std::string> endpoints;  ///< best first
  bool is_in_progress = false;         ///< the first is already restoring this backup
  failure last{};                      ///< from an endpoint that is not a candidate
};

std::string left_out_warning(const std::string& group) {
  return "group " + group +
         " is not restored, because this cluster has no processor for it. Keep the file: once the "
         "nodes register it, restore it with --group " +
         group;
}

bool has_pause(const json& app) {
  return !app.value("paused_types", json::array()).empty() ||
         app.value(json::json_pointer("/paused/operator/count"), 0) > 0;
}

class restore_run {
 public:
  restore_run(session& s, restore_arguments given) : session_(s), given_(std::move(given)) {}
  ~restore_run() {
    if (input_ > STDIN_FILENO) {
      ::close(input_);
    }
  }
  restore_run(const restore_run&) = delete;
  restore_run& operator=(const restore_run&) = delete;

  outcome run() {
    input_ = given_.file == "-" ? STDIN_FILENO : ::open(given_.file.c_str(), O_RDONLY | O_CLOEXEC);
    struct stat found {};
    if (input_ < 0 || ::fstat(input_, &found) != 0) {
      return file_fails(given_.file, "cannot be read");
    }
    if (S_ISDIR(found.st_mode)) {
      return backup_fails(exit_refused,
                          given_.file +
                              " is a directory: pass a file created by troupectl backup. A "
                              "copy of a node's data directory is not a backup");
    }
    size_ = static_cast<std::uint64_t>(found.st_size);
    if (auto named = rename(); !named) return named;
    const auto head = reader_.begin();
    if (!head) {
      return backup_fails(exit_refused, given_.file + ": " + head.error());
    }
    head_ = *head;
    if (auto why = groups::check_whole_apps(given_.groups, head_.apps); !why.empty()) {
      return backup_fails(exit_refused, std::move(why));
    }
    if (auto known = take_password(); !known) return known;
    auto state = begin(*head);
    if (!state) {
      return raft::unexpected<failure>(state.error());
    }
    const bool is_new = *state == "receiving";
    if (!is_new) {
      unsent_.reset();
    }
    if (auto read = read_all(is_new); !read) {
      return read;
    }
    if (is_new) {
      const auto taken = ask("POST", "/admin/v1/restore/commit", {});
      if (!taken) {
        return raft::unexpected<failure>(taken.error());
      }
    }
    if (auto done = *state == "done" ? outcome() : wait(); !done) {
      return done;
    }
    line_.clear();
    warn_of_other_layouts(session_, kinds_);
    is_repeated_ = *state == "done";
    std::vector<std::string> empty;
    for (const auto& each : saved_) {
      const bool is_shard = codec::app_of_shard(each.group.name) != each.group.name;
      if (is_shard && each.group.index.is_none()) empty.push_back(each.group.name);
    }
    auto verified =
        verify(is_repeated_ ? "nothing to do: this backup is already restored" : "restored");
    if (!verified || empty.empty()) return verified;
    return backup_fails(exit_unreachable,
                        "the backup is restored, but it is incomplete. These shards were saved "
                        "without data, and are restored empty: " +
                            names_text(empty));
  }

 private:
  /// From here on, the file appears to have only that group, under its new name.
  outcome rename() {
    if (given_.new_name.empty()) return {};
    if (given_.groups.size() != 1) {
      return backup_fails(exit_usage, "--as needs exactly one --group");
    }
    original_name_ = std::exchange(given_.groups.front(), given_.new_name);
    renamed_.emplace([this](std::size_t bytes) { return read_file(bytes); }, original_name_,
                     given_.new_name);
    const auto why = renamed_->begin();
    return why.empty() ? outcome() : backup_fails(exit_refused, given_.file + ": " + why);
  }

  [[nodiscard]] outcome unreadable(const std::string& why) const {
    const auto& cause = renamed_ && !renamed_->failure().empty() ? renamed_->failure() : why;
    return backup_fails(exit_refused, given_.file + ": " + cause + ". Nothing was changed");
  }

  outcome take_password() {
    if (given_.user.empty()) return {};
    if (given_.file == "-" && std::getenv("TROUPE_PASSWORD") == nullptr && !has_password_file()) {
      return backup_fails(exit_usage, "the backup is on stdin, so --user needs TROUPE_PASSWORD");
    }
    password_ = read_password(given_.user);
    return password_ ? outcome() : no_password();
  }

  [[nodiscard]] bool is_selected(const std::string& group) const {
    return given_.groups.empty() || std::ranges::any_of(given_.groups, [&](const auto& name) {
             return codec::selects(head_, name, group);
           });
  }

  /// A node that is already restoring comes first, because two nodes must not restore at once. An
  /// unresponsive node may be that node, restarting. Next comes the node that has restored this
  /// backup, because no other node knows that.
  [[nodiscard]] restore_candidates candidates(const std::string& backup) const {
    const auto begun = cluster_client::clock::now();
    for (;;) {
      std::vector<std::string> found;
      failure last;
      std::size_t untrusted = 0;
      bool is_repeated = false;
      for (const auto& endpoint : session_.client.endpoints()) {
        const http_request request{"GET", "/health/restore", {}, {}};
        const auto answer = session_.client.ask(endpoint, request);
        const auto shown = answer ? read_json<json>(answer->body).value : json();
        if (!shown.contains("state")) {
          last = answer ? failure_of(request, *answer) : answer.error();
          if (last.is_untrusted) ++untrusted;
          continue;
        }
        const auto& state = shown.at("state");
        if (state == "checking" || state == "restoring") {
          return {{endpoint}, shown.at("backup") == backup};
        }
        const bool has_restored =
            (state == "done" || state == "none") && shown.at("backup") == backup;
        found.insert(has_restored ? found.begin() : found.end(), endpoint);
        is_repeated = is_repeated || (has_restored && !given_.replace);
      }
      const bool all_responded = found.size() + untrusted == session_.client.endpoints().size();
      if (all_responded || cluster_client::clock::now() - begun > session_.client.timeout()) {
        // Another node would take the restored data for a client's, and advise --replace.
        if (is_repeated) found.resize(1);
        return {found, false, last};
      }
      std::this_thread::sleep_for(progress_pause);
    }
  }

  /// Offers the backup to the first node that responds, and returns that node's restore state.
  raft::expected<std::string, failure> begin(const codec::backup_head& head) {
    auto groups = json::array();
    for (const auto& group : head.groups) {
      if (is_selected(group)) {
        groups.push_back(group);
      }
    }
    const auto is_saved = [&head](const std::string& name) {
      return std::ranges::any_of(head.groups,
                                 [&](const auto& g) { return codec::selects(head, name, g); });
    };
    const auto missing = std::ranges::find_if_not(given_.groups, is_saved);
    if (missing != given_.groups.end()) {
      return backup_fails(exit_refused, given_.file + " does not contain every group given with " +
                                            "--group: it is missing " + *missing);
    }
    if (groups.empty()) {
      return backup_fails(exit_refused, given_.file + " contains no group");
    }
    // The creation time distinguishes two backups.
    const auto selection = groups.dump() + original_name_ + (given_.accounts ? " accounts" : "");
    backup_ = hash_text(codec::checksum64(codec::backup_writer().begin(head), selection));
    // The cluster that was backed up ran without them, so this one may, too.
    if (given_.groups.empty()) optional_ = head.unregistered;
    json body{{"backup", backup_},     {"groups", std::move(groups)}, {"replace", given_.replace},
              {"optional", optional_}, {"level", head.level},         {"reshard", true}};
    if (given_.accounts) body["accounts"] = true;
    for (const auto& app : head.apps) {
      const bool has_named_group =
          std::ranges::count(given_.groups, app.name, codec::app_of_shard) > 0;
      if (!is_selected(app.name) && !has_named_group) continue;
      (app.is_kind() ? kinds_ : apps_).push_back(app);
      body["apps"].push_back({{"name", app.name},
                              {"shards", app.shard_count},
                              {"version", app.version},
                              {"workers", app.has_workers}});
      body["apps"].back().update(groups::describe_layout(app));
    }
    const auto wanted = body.dump();
    auto [endpoints, is_in_progress, last] = candidates(backup_);
    // Waiting needs no token, and no token is valid on every node while their accounts differ.
    if (is_in_progress) {
      endpoint_ = endpoints.front();
      return std::string("restoring");
    }
    if (password_) {
      const auto token = log_in_as(session_, given_.user, *password_);
      if (!token) return raft::unexpected(token.error());
    }
    for (const auto& endpoint : endpoints) {
      endpoint_ = endpoint;
      const auto answer = ask("POST", "/admin/v1/restore?allows_failures=1", wanted);
      if (answer) {
        left_out_ = answer->value("left_out", std::vector<std::string>{});
        return answer->at("state").get<std::string>();
      }
      last = answer.error();
      if (last.exit_code == exit_refused) {
        break;
      }
    }
    // Whatever the outcome was, it is safe to start again.
    last.exit_code = last.exit_code == exit_refused ? exit_refused : exit_unreachable;
    return raft::unexpected<failure>(last);
  }

  raft::expected<json, failure> ask(const char* method, const std::string& target,
                                    std::string body) const {
    const http_request request{
        method, target, std::move(body), {{"Content-Type", "application/octet-stream"}}};
    const auto answer = session_.client.ask(endpoint_, request);
    if (!answer) {
      return raft::unexpected<failure>(answer.error());
    }
    auto parsed = json::parse(answer->body, nullptr, false);
    if (answer->status != 200 || !parsed.is_object()) {
      return raft::unexpected<failure>(failure_of(request, *answer));
    }
    return parsed;
  }

  /// Reads the whole backup, and uploads it if `is_wanted`.
  outcome read_all(bool is_wanted) {
    for (;;) {
      const auto group = reader_.next_group();
      if (!group) return unreadable(group.error());
      if (!*group) {
        return is_wanted ? upload(0) : outcome();
      }
      for (bool has_more = true; has_more;) {
        const auto more = reader_.next_records([](const auto&) {});
        if (!more) return unreadable(more.error());
        has_more = *more;
        if (auto sent = is_wanted ? upload(upload_bytes) : outcome(); !sent) {
          return sent;
        }
        line_.show(read_, size_, bytes_text(read_) + ", " + (*group)->name);
      }
      const saved_group saved{**group, reader_.sum().records(), reader_.sum().hash(), false,
                              codec::is_of_kind(head_.apps, (*group)->name)};
      if (is_selected(saved.group.name) && !saved.was_removed()) saved_.push_back(saved);
    }
  }

  /// Uploads buffered bytes until fewer than `kept_below` remain.
  outcome upload(std::size_t kept_below) {
    while (!unsent_->empty() && unsent_->size() >= kept_below) {
      const auto piece = unsent_->substr(0, upload_bytes);
      const auto taken =
          ask("PUT", "/admin/v1/restore/backup?offset=" + std::to_string(sent_), piece);
      if (!taken) {
        auto why = taken.error();
        why.message += ". Nothing was changed; run the command again";
        why.exit_code = exit_unreachable;
        return raft::unexpected<failure>(why);
      }
      sent_ += piece.size();
      unsent_->erase(0, piece.size());
    }
    return {};
  }

  /// From here on, the node continues on its own.
  outcome wait() {
    auto last_response = cluster_client::clock::now();
    std::string last_obstacle;
    for (;;) {
      const auto shown = ask_for_json(session_, endpoint_, "/health/restore");
      const auto now = cluster_client::clock::now();
      if (shown.is_object()) {
        last_response = now;
        const auto state = shown.at("state").get<std::string>();
        if (state == "done") {
          return {};
        }
        if (state == "none") {
          return backup_fails(exit_unreachable, endpoint_ +
                                                    " was restarted before it had accepted the "
                                                    "backup, so no group has its data. Run the "
                                                    "command again");
        }
        if (state != "checking" && state != "restoring") {
          return backup_fails(exit_refused, "not restored: " + cell(shown.at("message")));
        }
        const bool is_creating = state == "checking" && shown.contains("created");
        const auto& count = shown.at(is_creating ? "created" : "restored");
        line_.show(
            count, shown.at("groups"),
            cell(count) + " of " + cell(shown.at("groups")) +
                (is_creating ? " groups created" : " groups restored on all nodes, " + state));
        // The node retries by itself, possibly for long.
        const auto obstacle = shown.value("message", "");
        if (!obstacle.empty() && obstacle != last_obstacle) print_warning("waiting: " + obstacle);
        last_obstacle = obstacle;
      } else if (now - last_response > session_.client.timeout()) {
        return backup_fails(exit_outcome_unknown,
                            endpoint_ +
                                " stopped responding. It resumes the restore when it runs again; "
                                "repeat the command to wait for it. If it is permanently lost, "
                                "repeat the command with the other nodes");
      }
      std::this_thread::sleep_for(progress_pause);
    }
  }

  /// The accounts may now be those of the backup. A wrong password is not repeated.
  void log_in_again() {
    if (!password_) return;
    const auto token = log_in_as(session_, given_.user, *password_);
    if (!token && token.error().exit_code == exit_refused) password_.reset();
  }

  outcome verify(std::string summary) {
    const auto check = verify_restored(
        session_,
        {backup_, endpoint_, saved_, read_, !optional_.empty() || has_placeholder() || has_kinds()},
        [this] { log_in_again(); });
    if (!check.left_out.empty()) left_out_ = check.left_out;
    if (!check.failed.empty()) summary = "partly restored";
    summary += check.verified ? "; every endpoint has these hashes" : "; not verified";
    auto more = json::object();
    if (check.verified && !check.written.empty()) {
      summary += ", apart from later writes to " + names_text(check.written);
      if (is_repeated_) summary += ", which --replace would discard";
      more["written_since"] = check.written;
    }
    std::set<std::string> left_out;  // an app once, for all its shards
    const std::set<std::string_view> skipped(left_out_.begin(), left_out_.end());
    const std::set<std::string_view> optional(optional_.begin(), optional_.end());
    const auto outcomes = outcomes_of_kinds(check, skipped, optional);
    const bool shows_outcomes = has_kinds();
    std::erase_if(saved_, [&](const auto& each) { return skipped.contains(each.group.name); });
    std::erase_if(left_out_, [&](const auto& group) {  // removed during the restore
      return codec::is_of_kind(head_.apps, group) && !optional.contains(group);
    });
    for (const auto& group : left_out_) left_out.emplace(codec::app_of_shard(group));
    for (const auto& name : left_out) print_warning(left_out_warning(name));
    if (!left_out_.empty()) {
      summary += "; not restored: " + names_text({left_out.begin(), left_out.end()});
      more["not_restored"] = left_out_;
    }
    if (check.has_kept_accounts) {
      summary +=
          "; the accounts are newer than the backup's and were kept, so nacos_config has "
          "another hash. --accounts takes them back too";
      more["kept_accounts"] = true;
    } else if (!is_repeated_ && has_accounts()) {
      print_warning(
          "all tokens have ended for each account that the restore added, removed or gave another "
          "password. Sign in again, and create new tokens for the services that are missing from: "
          "troupectl token list");
    }
    for (const auto& app : apps_) {
      if (left_out.contains(app.name) || has_shard_of(check.new_shards, app.name)) continue;
      const auto stopped = stopped_text(app.name);
      if (!stopped.empty()) summary.append("; ").append(app.name).append(stopped);
    }
    for (const auto& kind : kinds_) {
      if (!kind.has_tenants || left_out.contains(kind.name)) continue;
      const auto stopped = stopped_text(kind.name);
      if (!stopped.empty()) summary.append("; a tenant of ").append(kind.name).append(stopped);
    }
    // A pause that was kept is a write, also to an app that the backup's head does not list.
    const bool may_be_paused = !apps_.empty() || !check.written.empty();
    for (const auto& app : may_be_paused ? listed_apps() : json::array()) {
      const auto name = app.value("name", "");
      const auto is_restored = [&](const auto& each) {
        return codec::app_of_shard(each.group.name) == name;
      };
      if (has_pause(app) && std::ranges::any_of(saved_, is_restored)) {
        summary += "; " + name + " has pauses, which troupectl app list shows";
      }
    }
    report_new_shards(check.new_shards, summary, more);
    if (shows_outcomes) {
      summary += "; kinds: " + outcomes.summary("restored");
      add_outcomes(outcomes, more);
    }
    for (const auto each : {groups::job_outcome::warned, groups::job_outcome::failed}) {
      for (const auto& line : outcomes.lines(each)) print_warning(line);
    }
    report_groups(session_, std::cout, saved_, sent_, summary, more);
    if (check.failed.empty()) return check.verified;
    return backup_fails(
        exit_unreachable,
        "not restored: " + names_text(outcomes.groups(groups::job_outcome::failed)) +
            ". Remove the cause, and repeat the command" +
            (given_.replace ? ". That replaces the other groups again, unless you select the "
                              "failed ones with --group"
                            : ""));
  }

  [[nodiscard]] bool has_kinds() const {
    return std::ranges::any_of(saved_, &saved_group::is_of_kind);
  }

  [[nodiscard]] groups::job_report outcomes_of_kinds(
      const restore_check& check, const std::set<std::string_view>& skipped,
      const std::set<std::string_view>& optional) const {
    groups::job_report report;
    for (const auto& each : saved_) {
      const auto& name = each.group.name;
      if (!each.is_of_kind || (skipped.contains(name) && optional.contains(name))) continue;
      if (check.failed.contains(name)) {
        report.add(name, groups::job_outcome::failed, check.failed.at(name));
      } else if (check.warned.contains(name)) {
        report.add(name, groups::job_outcome::warned,
                   "a voter was down, and gets the restored state when it returns");
      } else {
        report.add(name, skipped.contains(name) ? groups::job_outcome::removed
                                                : groups::job_outcome::done);
      }
    }
    return report;
  }

  const json& listed_apps() {
    if (!listed_apps_) {
      const auto listed = ask("GET", "/admin/v1/apps", {});
      listed_apps_ = listed ? listed->value("apps", json::array()) : json::array();
    }
    return *listed_apps_;
  }

  /// Follows the app's name. Empty if the app runs: it may have been started meanwhile, and a
  /// single shard keeps running if it replaces the app that it was saved from.
  [[nodiscard]] std::string stopped_text(const std::string& app) {
    const auto until = " stopped until: troupectl app start " + app;
    for (const auto& each : listed_apps()) {
      if (each.value("name", "") != app) continue;
      if (each.value("stopped", false) || each.value("stopped_tenants", 0U) != 0) {
        return " is" + until;
      }
      // With a problem, such as a shard without a leader, the report may be outdated.
      if (each.value("problem", json()).is_null()) return {};
    }
    return " may be" + until;
  }

  /// Shows them in place of the saved shards of their apps.
  void report_new_shards(const std::vector<saved_group>& shards, std::string& summary, json& more) {
    std::map<std::string, std::size_t> counts;
    for (const auto& shard : shards) ++counts[std::string(codec::app_of_shard(shard.group.name))];
    for (const auto& [app, count] : counts) {
      const auto saved_count = std::erase_if(saved_, [&name = app](const auto& each) {
        return codec::app_of_shard(each.group.name) == name;
      });
      summary += "; the shard count of " + app + " changed from " + std::to_string(saved_count) +
                 " to " + std::to_string(count);
      const auto stopped = stopped_text(app);
      if (!stopped.empty()) summary += ", and it" + stopped;
      more["resharded"].push_back({{"app", app}, {"from", saved_count}, {"to", count}});
    }
    saved_.insert(saved_.end(), shards.begin(), shards.end());
  }

  /// Whether the accounts were restored, into a cluster that needs credentials.
  [[nodiscard]] bool has_accounts() const {
    return session_.client.has_token() && std::ranges::any_of(saved_, [](const auto& each) {
             return each.group.name == "nacos_config";
           });
  }

  [[nodiscard]] bool has_placeholder() const {
    return std::any_of(saved_.begin(), saved_.end(), [](const auto& each) {
      return each.group.name.starts_with(codec::unnamed_prefix);
    });
  }

  std::string read_file(std::size_t bytes) {
    std::string piece(bytes, '\0');
    ssize_t got = 0;
    do {
      got = ::read(input_, piece.data(), piece.size());
    } while (got < 0 && errno == EINTR);
    piece.resize(got > 0 ? static_cast<std::size_t>(got) : 0);
    read_ += piece.size();
    return piece;
  }

  std::string read_some(std::size_t bytes) {
    auto piece = renamed_ ? renamed_->read(bytes) : read_file(bytes);
    if (unsent_) {
      unsent_->append(piece);
    }
    return piece;
  }

  session& session_;
  restore_arguments given_;
  std::optional<std::string> password_;
  int input_ = -1;
  codec::backup_reader reader_{[this](std::size_t bytes) { return read_some(bytes); }};
  std::optional<groups::renamed_backup> renamed_;
  std::string original_name_;  ///< of the renamed group
  codec::backup_head head_;
  std::string endpoint_;                               ///< of the node that receives the backup
  std::optional<std::string> unsent_ = std::string();  ///< none: the node already has the backup
  std::uint64_t size_ = 0;                             ///< 0 for a pipe
  std::uint64_t read_ = 0;
  std::uint64_t sent_ = 0;
  std::vector<saved_group> saved_;
  std::string backup_;                    ///< identifies the backup and the chosen groups
  std::vector<codec::backup_app> apps_;   ///< the selected ones
  std::vector<codec::backup_app> kinds_;  ///< likewise
  std::vector<std::string> optional_;     ///< groups that the cluster need not have
  std::vector<std::string> left_out_;     ///< those of them that it does not have
  bool is_repeated_ = false;              ///< an earlier command has restored this backup
  std::optional<json> listed_apps_;       ///< after the restore
  progress_line line_;
};

}  // namespace

void add_restore_command(CLI::App& app, command& selected) {
  const auto given = std::make_shared<restore_arguments>();
  auto* restore = app.add_subcommand("restore", "restore a backup, or some of its groups");
  restore->add_option("file", given->file, "backup file, or - for stdin")->required();
  restore->add_option("--group", given->groups, "only this group, app or kind; may be repeated")
      ->allow_extra_args(false);
  restore->add_option("--as", given->new_name,
                      "restore the one --group under this name, beside the original");
  restore->add_flag("--replace", given->replace,
                    "overwrite groups that already have data; that data is lost");
  restore->add_flag("--accounts", given->accounts,
                    "also take newer accounts back; that revives ended passwords and users");
  restore->add_option("--user", given->user,
                      "log in as this user, and again after the accounts are restored");
  restore->footer(
      "Nothing changes if the file is corrupt or from a higher feature level, the\n"
      "cluster lacks a processor or a sharded app's saved version, a voter of a fixed\n"
      "group or a shard is down, or a kind's data would leave its saved zones. For the\n"
      "last, choose other zones with \"placement kind\". A group that was unregistered\n"
      "when it was saved, and still is, is skipped.\n\n"
      "Placement must not be paused if the command has to register a worker app, or to\n"
      "remove another tenant's group of the same name. A worker app and a C++ app\n"
      "cannot replace each other. A backup that was made while an app changed its\n"
      "version cannot get another shard count.\n\n"
      "Commands wait while their group is replaced, and messages between groups until\n"
      "the restore ends.\n\n"
      "A group of a kind needs only a majority of its voters, and can fail alone, with\n"
      "exit code 3. That also happens if a client creates it meanwhile, or without\n"
      "--replace writes to it. Use --replace if a new tenant of an app handles start\n"
      "messages, or if a tenant that exchanged messages has been created again.\n"
      "Without it, an empty group gets the data but remains another tenant, so a later\n"
      "--replace revokes its permissions again.\n\n"
      "--as makes a new group of the same kind, without sessions and waiting messages,\n"
      "or fills another fixed group. With --accounts, an account keeps its tokens\n"
      "unless it is added or removed, or its password changes.\n\n"
      "Exit code 4: the data was not verified. Repeat the command, which without\n"
      "--replace only compares. If a replica still has another hash, repeat it with\n"
      "--replace.");
  restore->callback([&selected, given] {
    selected = [given](session& s) { return restore_run(s, *given).run(); };
  });
}

}  // namespace troupe::apps
