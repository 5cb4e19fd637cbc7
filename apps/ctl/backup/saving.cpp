#include "apps/ctl/backup/saving.hpp"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <thread>

#include "apps/ctl/backup/file.hpp"
#include "apps/ctl/backup/hashes.hpp"
#include "apps/ctl/backup/kind_batches.hpp"
#include "backup/rules/backup_contents.hpp"
#include "codec/group_level.hpp"
#include "codec/group_name.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using groups::job_outcome;
using nlohmann::json;
using std::chrono::milliseconds;
using bytes_result = raft::expected<std::string, failure>;

constexpr milliseconds look_pause{100};
/// How long to wait for a follower to catch up before reading from the leader instead.
constexpr milliseconds follower_timeout{2'000};
/// A chunk can be requested again if its response is lost.
constexpr int part_tries = 5;
/// A node gets this many times --timeout to write its export: 30 minutes by default.
constexpr int copy_timeouts = 180;
/// Elections add entries without changing data. Beyond this many, comparing is not worthwhile.
constexpr std::uint64_t idle_entries_max = 100;

class backup_run {
 public:
  backup_run(session& s, const wanted_backup& wanted)
      : session_(s), wanted_(wanted), file_(wanted.file), earlier_(read_backup(wanted.earlier)) {}

  raft::expected<saved_backup, failure> carry_out() {
    auto done = file_.open();
    if (done) done = file_.write(writer_.begin(wanted_.plan.head));
    if (done && !wanted_.earlier.empty()) check_earlier();
    for (const auto& view : wanted_.plan.views) {
      for (std::uint32_t shard = 0; done && shard < view->app.shard_count; ++shard) {
        const auto& app = view->app;
        const auto group = codec::shard_group_name(app.name, shard, app.shard_count);
        done = view->has_shard(shard) ? save_shard(group, view.get(), shard) : save_empty(group);
      }
    }
    for (const auto& group : wanted_.plan.head.groups) {
      if (done && wanted_.plan.groups.contains(group)) done = save_with_retries(group);
    }
    if (done) done = save_kinds();
    if (done) done = check_level();
    if (done) done = file_.write(writer_.end());
    if (!done) return raft::unexpected(done.error());
    line_.clear();
    const auto incomplete = warn();
    if (done = file_.keep(incomplete.empty()); !done) return raft::unexpected(done.error());
    report(incomplete);
    if (!incomplete.empty()) return saved_backup{saved_, incomplete_failure(incomplete)};
    notify_nodes();
    return saved_backup{saved_};
  }

 private:
  [[nodiscard]] outcome incomplete_failure(const std::vector<std::string>& incomplete) const {
    const auto failed = of_kinds_.groups(job_outcome::failed);
    auto why = file_.is_output() ? std::string("the backup is incomplete")
                                 : file_.name() + " was saved in place of " + wanted_.file;
    why += ": it may be missing writes to " + names_text(incomplete);
    if (!failed.empty()) why += "; the backup has all groups except " + names_text(failed);
    return raft::unexpected<failure>(
        {exit_unreachable, why + "; see troupectl doctor", false, std::string(incomplete_code)});
  }

  /// The head is already written, and must cover every state that follows it.
  outcome check_level() {
    const auto written = wanted_.plan.head.level;
    if (written >= static_cast<std::uint32_t>(codec::newest_group_level) ||
        level_to_record(list_groups_at(session_, session_.client.endpoints())) <= written) {
      return {};
    }
    return backup_fails(exit_unreachable,
                        "the feature level rose during the backup; run the command again");
  }

  /// For their metric. The backup is valid even if a node is down.
  void notify_nodes() const {
    if (!wanted_.plan.is_of_all_groups) return;
    for (const auto& endpoint : session_.client.endpoints()) {
      static_cast<void>(session_.client.ask(endpoint, {"POST", "/admin/v1/last-backup", {}, {}},
                                            session_.client.read_timeout()));
    }
  }

  void check_earlier() {
    auto found = groups_in(wanted_.earlier);
    if (!found) return print_warning(wanted_.earlier + ": " + found.error());
    if (earlier_.begin()) earlier_groups_ = *std::move(found);
  }

  /// The group's current state at the endpoint, if its hash equals that in the earlier backup.
  std::optional<saved_group> unchanged(const std::string& endpoint, std::uint64_t committed) {
    if (saved_.size() >= earlier_groups_.size()) return std::nullopt;
    auto same = earlier_groups_[saved_.size()];
    if (committed > same.group.index.value() + idle_entries_max) return std::nullopt;
    std::error_code gone;
    const auto bytes = std::filesystem::file_size(wanted_.earlier, gone);
    const auto now = content_at(session_, endpoint, same.group.name, gone ? 0 : bytes);
    if (!now || now->at("hash") != hash_text(same.hash)) return std::nullopt;
    same.group.index = raft::log_index{now->at("index").get<std::uint64_t>()};
    same.group.term = raft::term{now->at("term").get<std::uint64_t>()};
    same.is_unchanged = true;
    return same;
  }

  outcome copy_from_earlier(const saved_group& same) {
    const auto changed = backup_fails(exit_refused, wanted_.earlier + " changed while it was read");
    for (;;) {
      const auto next = earlier_.next_group();
      if (!next || !*next) return changed;
      if ((*next)->name == same.group.name) break;
    }
    saved_.push_back(same);
    auto done = file_.write(writer_.begin_group(same.group));
    while (done) {
      std::string records;
      const auto more =
          earlier_.next_records([&](const auto& r) { codec::append_record(records, r); });
      if (!more) return changed;
      if (!*more) return file_.write(writer_.end_group(same.records, same.hash));
      done = file_.write(writer_.records(records));
      show_progress();
    }
    return done;
  }

  /// The size of a group is not known before its end, so the bar counts groups.
  void show_progress() {
    line_.show(saved_.size() - 1, wanted_.plan.head.groups.size(),
               bytes_text(file_.bytes()) + ", " + saved_.back().group.name);
  }

  /// An endpoint with every entry that was committed when the backup started; preferably a
  /// follower.
  raft::expected<std::string, failure> source_of(const std::string& group,
                                                 std::uint64_t committed) {
    const auto begun = cluster_client::clock::now();
    for (;;) {
      std::string leader;
      for (const auto& endpoint : session_.client.endpoints()) {
        const auto view = ask_for_json(session_, endpoint, group_target(group));
        const bool has_all = view.is_object() && view.value("available", false) &&
                             !is_impaired(view) &&
                             view.value("applied", std::uint64_t{0}) >= committed;
        if (has_all && view.value("role", "") != "leader") {
          return endpoint;
        }
        if (has_all) {
          leader = endpoint;
        }
      }
      const auto waited = cluster_client::clock::now() - begun;
      if (!leader.empty() &&
          (waited > follower_timeout || session_.client.endpoints().size() == 1)) {
        return leader;
      }
      if (waited > session_.client.timeout()) {
        return backup_fails(
            exit_unreachable,
            group + ": no endpoint has all committed entries; see troupectl status");
      }
      std::this_thread::sleep_for(look_pause);
    }
  }

  outcome save(const std::string& group, bool& has_source) {
    const auto& planned = wanted_.plan.groups.at(group);
    if (!planned.endpoint.empty()) return transfer(group, planned.endpoint, planned.name_there);
    // A node that shows itself as the leader may have been deposed, so only a linearizable read
    // tells what is committed. Pinning the group makes one.
    auto batch = batches_.pin(std::span(&group, 1),
                              groups::patience_for_batch(session_.client.timeout(), of_others_));
    if (!batch) return raft::unexpected(batch.error());
    is_directory_current_ = is_directory_current_ && batch->is_directory_current;
    const auto& pinned = batch->groups.front();
    if (!pinned.has_state()) {
      return backup_fails(exit_unreachable,
                          group + " cannot be saved: " + std::string(groups::no_replica_warning));
    }
    codec::backup_part first;
    if (pinned.outcome == job_outcome::done && !pinned.parts.empty() &&
        codec::backup_writer().part(group, pinned.parts.front(), first)) {
      batch->view.reset();
      return save_from(group, first.group.index.value(), has_source);
    }
    has_source = true;
    auto done = save_shard(group, batch->view.get(), 0, pinned);
    if (done) of_others_.add(group, pinned.outcome, pinned.message);
    return done;
  }

  outcome save_from(const std::string& group, std::uint64_t committed, bool& has_source) {
    const auto endpoint = source_of(group, committed);
    if (!endpoint) {
      return raft::unexpected<failure>(endpoint.error());
    }
    has_source = true;
    if (const auto same = unchanged(*endpoint, committed)) return copy_from_earlier(*same);
    return transfer(group, *endpoint, group);
  }

  /// The file and the writer as they were before a group.
  struct checkpoint {
    codec::backup_writer writer;
    std::uint64_t bytes = 0;
    std::size_t groups = 0;
  };
  [[nodiscard]] checkpoint current() const { return {writer_, file_.bytes(), saved_.size()}; }
  [[nodiscard]] bool go_back_to(const checkpoint& before) {
    if (!file_.cut_to(before.bytes)) return false;
    writer_ = before.writer;
    saved_.resize(before.groups);
    return true;
  }

  /// Starts again on another endpoint if the chosen one fails.
  outcome save_with_retries(const std::string& group) {
    const auto before = current();
    for (int reads = 1;; ++reads) {
      bool has_source = false;
      auto done = save(group, has_source);
      const bool may_repeat = !done && done.error().exit_code != exit_refused && has_source &&
                              reads < groups::group_reads_max;
      if (!may_repeat || !go_back_to(before)) return done;
    }
  }

  outcome save_kinds() {
    const auto& names = wanted_.plan.head.groups;
    while (saved_.size() < names.size()) {
      const auto first = saved_.size();
      auto batch = batches_.pin(std::span(names).subspan(first),
                                groups::patience_for_batch(session_.client.timeout(), of_kinds_));
      if (!batch) return raft::unexpected(batch.error());
      is_directory_current_ = is_directory_current_ && batch->is_directory_current;
      // After a group that has to be read again, the rest of the batch is pinned again too.
      for (std::uint32_t i = 0; i < batch->groups.size() && saved_.size() == first + i; ++i) {
        auto done =
            save_of_kind(names[first + i], std::move(batch->groups[i]), batch->view.get(), i);
        if (!done) return done;
      }
    }
    return {};
  }

  outcome save_of_kind(const std::string& group, exported_group exported, app_view* view,
                       std::uint32_t shard) {
    const auto before = current();
    auto done = exported.has_state() ? save_shard(group, view, shard, exported) : outcome();
    if (!done) {
      if (!go_back_to(before)) return done;
      if (++failed_reads_ < groups::group_reads_max) return {};
      exported = {job_outcome::failed, done.error().message};
    }
    failed_reads_ = 0;
    if (!exported.has_state()) done = save_empty(group);
    saved_.back().is_of_kind = true;
    of_kinds_.add(group, exported.outcome, exported.message);
    return done;
  }

  outcome save_empty(const std::string& group) {
    saved_.push_back({{group, {}, {}}});
    const auto done = file_.write(writer_.begin_group(saved_.back().group));
    return done ? file_.write(writer_.end_group(0, 0)) : done;
  }

  outcome save_shard(const std::string& group, app_view* view, std::uint32_t shard,
                     const exported_group& exported = {}) {
    return save_parts(group, exported.id, [&](std::uint64_t number) -> bytes_result {
      if (number < exported.parts.size()) return exported.parts[number];
      if (view == nullptr) return std::string();  // reported as malformed
      view->keep();
      for (const auto& each : wanted_.plan.views) each->keep();
      auto part =
          session_.client.send({"GET", view->part_target(shard) + std::to_string(number), {}, {}});
      if (part) return std::move(part->body);
      return backup_fails(part.error().exit_code, group + ": " + part.error().message);
    });
  }

  outcome save_parts(const std::string& group, raft::group_id id,
                     const std::function<bytes_result(std::uint64_t number)>& fetch_part) {
    saved_.push_back({{group, {}, {}}});
    show_progress();
    codec::backup_part seen;
    seen.group.id = id;
    for (std::uint64_t number = 0; !seen.is_last; ++number) {
      const auto part = fetch_part(number);
      if (!part) return raft::unexpected<failure>(part.error());
      const auto frame = writer_.part(group, *part, seen);
      if (!frame) return backup_fails(exit_refused, group + ": unexpected response format");
      if (auto written = file_.write(*frame); !written) return written;
      show_progress();
    }
    saved_.back() = {seen.group, seen.records, seen.hash};
    return {};
  }

  outcome transfer(const std::string& group, const std::string& endpoint,
                   const std::string& name_there) {
    const auto copy = begin_copy(endpoint, name_there);
    if (!copy) {
      return raft::unexpected<failure>(copy.error());
    }
    const auto target = "/admin/v1/copies/" + http::percent_encode(*copy);
    auto done = save_parts(group, {}, [&](std::uint64_t number) {
      return fetch(endpoint, {"GET", target + "?part=" + std::to_string(number), {}, {}});
    });
    // If this fails, the export expires on the node.
    static_cast<void>(session_.client.ask(endpoint, {"DELETE", target, {}, {}}));
    return done;
  }

  bytes_result begin_copy(const std::string& endpoint, const std::string& group) {
    const auto answer = fetch(endpoint, {"POST", group_target(group) + "/copies", {}, {}});
    if (!answer) return raft::unexpected<failure>(answer.error());
    const auto body = json::parse(*answer, nullptr, false);
    if (!body.contains("copy")) return backup_fails(exit_refused, endpoint + ": not a Troupe node");
    return body.at("copy").get<std::string>();
  }

  /// Repeats the request while the node is busy.
  bytes_result fetch(const std::string& endpoint, const http_request& request) {
    const auto end = cluster_client::clock::now() + copy_timeouts * session_.client.timeout();
    milliseconds pause{1};
    for (int tries = 1;;) {
      auto answer = session_.client.ask(endpoint, request);
      if (answer && answer->status == 200) {
        return std::move(answer->body);
      }
      const auto why = answer ? failure_of(request, *answer) : answer.error();
      if (cluster_client::clock::now() > end) {
        return backup_fails(
            exit_unreachable,
            endpoint + " did not finish its export in time: check its disk, or increase --timeout");
      }
      if (!why.may_pass && (answer || ++tries > part_tries)) {
        return raft::unexpected<failure>(why);
      }
      // A small group is exported within milliseconds, and there may be thousands.
      pause = std::min(2 * pause, look_pause);
      std::this_thread::sleep_for(answer ? pause : look_pause);
    }
  }

  /// Returns the groups and kinds that may be missing writes.
  [[nodiscard]] std::vector<std::string> warn() const {
    std::vector<std::string> incomplete;
    for (const auto& [name, planned] : wanted_.plan.groups) {
      if (planned.warning.empty()) continue;
      print_warning(name + (planned.is_empty ? " is skipped: " : ": ") + planned.warning);
      incomplete.push_back(name);
    }
    for (const auto& line : of_others_.lines(job_outcome::warned)) print_warning(line);
    for (auto& group : of_others_.groups(job_outcome::warned)) {
      incomplete.push_back(std::move(group));
    }
    for (const auto each : {job_outcome::warned, job_outcome::failed}) {
      for (const auto& line : of_kinds_.lines(each)) print_warning(line);
      for (auto& group : of_kinds_.groups(each)) {
        const bool has_kind =
            wanted_.plan.groups.contains(std::string(codec::kind_named_by(group)));
        if (!has_kind) incomplete.push_back(std::move(group));
      }
    }
    // Only the directory knows which apps and groups of kinds exist.
    const bool needs_directory =
        (wanted_.plan.is_of_all_groups && !wanted_.plan.apps.empty()) ||
        std::ranges::any_of(wanted_.plan.head.apps, &codec::backup_app::is_kind);
    if (is_directory_current_ || !needs_directory) return incomplete;
    print_warning(std::string(groups::stale_directory_warning));
    incomplete.emplace_back(codec::directory_group_name);
    return incomplete;
  }

  void report(const std::vector<std::string>& incomplete) const {
    auto& out = file_.is_output() ? std::cerr : std::cout;
    auto summary = bytes_text(file_.bytes()) + " in " + file_.name();
    const auto same =
        std::count_if(saved_.begin(), saved_.end(), [](const auto& g) { return g.is_unchanged; });
    if (same > 0) summary += "; groups unchanged and not transferred: " + std::to_string(same);
    auto more = json::object();
    if (const auto& unregistered = wanted_.plan.head.unregistered; !unregistered.empty()) {
      summary += "; unregistered groups included: " + names_text(unregistered);
      more["unregistered"] = unregistered;
    }
    for (const auto& view : wanted_.plan.views) {
      summary += "; deliveries of " + view->app.name + " were held for " +
                 std::to_string(view->held_ms) + " ms";
      more["apps"].push_back({{"app", view->app.name},
                              {"shards", view->app.shard_count},
                              {"version", view->app.version},
                              {"held_ms", view->held_ms}});
    }
    if (std::ranges::any_of(saved_, &saved_group::is_of_kind)) {
      summary += "; kinds: " + of_kinds_.summary("saved");
      add_outcomes(of_kinds_, more);
    }
    if (!incomplete.empty()) {
      summary += "; may be incomplete: " + names_text(incomplete);
      more["incomplete"] = incomplete;
      more["file"] = file_.name();
    }
    report_groups(session_, out, saved_, file_.bytes(), summary, more);
  }

  session& session_;
  const wanted_backup& wanted_;
  codec::backup_writer writer_;
  backup_file file_;
  codec::backup_reader earlier_;
  std::vector<saved_group> earlier_groups_;
  std::vector<saved_group> saved_;
  groups::job_report of_kinds_;
  groups::job_report of_others_;
  int failed_reads_ = 0;  ///< of the next group of a kind
  bool is_directory_current_ = wanted_.plan.is_directory_current;
  kind_batches batches_{session_, wanted_.plan.endpoints, is_directory_current_};
  progress_line line_;
};

}  // namespace

raft::expected<saved_backup, failure> save_backup(session& s, const wanted_backup& wanted) {
  auto saved = backup_run(s, wanted).carry_out();
  if (saved) return saved;
  return raft::unexpected(explain_by_resharding(s, wanted.plan.apps, saved.error()));
}

}  // namespace troupe::apps
