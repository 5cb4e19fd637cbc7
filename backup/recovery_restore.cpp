// troupe::restore() and troupe::start_app(): pass a file to the node's restorer, and wait for it.
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <thread>
#include <utility>

#include "backup/directory_calls.hpp"
#include "backup/group_calls.hpp"
#include "backup/recovery_call.hpp"
#include "backup/rules/job_report.hpp"
#include "backup/rules/renamed_backup.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/placement/directory/tenant_apps.hpp"
#include "codec/checksum.hpp"
#include "codec/group_name.hpp"
#include "durable/protocol.hpp"
#include "node/node_internals.hpp"
#include "persistence/durable_file.hpp"
#include "troupe/recovery.hpp"

namespace troupe::groups {
namespace {

/// For a cluster that has just started, or is electing a leader.
constexpr std::chrono::milliseconds restore_step_timeout{30'000};

raft::unexpected<error> invalid_restore(std::string why) {
  return raft::unexpected(error{error_code::invalid_argument, std::move(why), {}});
}

/// The bytes to upload.
class restored_file {
 public:
  restored_file(const std::string& file, const restore_options& options)
      : file_(file), bytes_(bytes_of_file(file)) {
    if (options.as.empty() || options.only.size() != 1) return;
    renamed_.emplace(bytes_, options.only.front(), options.as);
    objection_ = renamed_->begin();
  }

  std::string read(std::size_t bytes) { return renamed_ ? renamed_->read(bytes) : bytes_(bytes); }
  /// Empty unless the group cannot be renamed. The restorer finds any other damage.
  [[nodiscard]] std::string failure() const {
    const auto& why = objection_.empty() && renamed_ ? renamed_->failure() : objection_;
    return why.empty() ? why : file_ + ": " + why;
  }

 private:
  const std::string file_;
  codec::backup_reader::source bytes_;
  std::optional<renamed_backup> renamed_;
  std::string objection_;
};

raft::expected<wanted_restore, error> wanted_from(const std::string& file,
                                                  restore_options options) {
  if (::access(file.c_str(), R_OK) != 0) {
    return invalid_restore(persistence::system_failure("read", file).message());
  }
  if (!options.as.empty() && options.only.size() != 1) {
    return invalid_restore("as: needs exactly one group in `only`");
  }
  restored_file in(file, options);
  if (auto why = in.failure(); !why.empty()) return invalid_restore(std::move(why));
  const auto head = codec::backup_reader([&](std::size_t bytes) { return in.read(bytes); }).begin();
  if (!head) return invalid_restore(file + ": " + head.error());
  const auto original =
      options.as.empty() ? std::string() : std::exchange(options.only[0], options.as);
  wanted_restore wanted{{}, {}, options.replace, {}, {}, head->level, true, true};
  std::set<std::string> used;
  std::set<std::string_view> prefixes;
  auto identity = codec::checksum64(original, codec::backup_writer().begin(*head));
  for (const auto& group : head->groups) {
    bool is_selected = options.only.empty();
    for (const auto& name : options.only) {
      if (!codec::selects(*head, name, group)) continue;
      is_selected = true;
      used.insert(name);
    }
    if (!is_selected) continue;
    wanted.groups.push_back(group);
    prefixes.insert(codec::app_of_shard(group));
    identity = codec::checksum64(std::to_string(identity), group);
  }
  for (const auto& name : options.only) {
    if (used.contains(name)) continue;
    return invalid_restore(
        (file + " has no group, whole app or kind named '").append(name).append("'"));
  }
  for (const auto& app : head->apps) {
    // A kind without groups still has its replicas and zones.
    if (prefixes.contains(app.name) || (options.only.empty() && app.is_kind())) {
      wanted.apps.push_back(app);
    }
  }
  if (options.only.empty()) wanted.optional = head->unregistered;
  wanted.replaces_accounts = options.accounts;
  if (options.accounts) identity = codec::checksum64(std::to_string(identity), "accounts");
  wanted.backup = std::to_string(identity);
  return wanted;
}

error upload_file(restored_file in, restorer& to) {
  for (std::uint64_t offset = 0;;) {
    const auto piece = in.read(codec::backup_frame_bytes);
    if (auto why = in.failure(); !why.empty()) return {error_code::invalid_argument, why, {}};
    if (piece.empty()) return to.commit();  // the restorer finds a file that was cut short
    if (auto why = to.take(offset, piece); why.code != error_code::ok) return why;
    offset += piece.size();
  }
}

error failures_of(const restorer& done) {
  const auto plan = done.last_plan();
  if (!plan || plan->failed.empty()) return {};
  job_report report;
  for (const auto& group : plan->groups) report.add(group.name, job_outcome::done);
  for (const auto& [group, cause] : plan->failed) report.add(group, job_outcome::failed, cause);
  auto text = report.summary("restored");
  for (const auto& line : report.lines(job_outcome::failed)) text.append("; ").append(line);
  return {error_code::no_leader, std::move(text), {}};
}

error await_restore(node& on, const restorer& running, const std::string& backup,
                    std::chrono::milliseconds timeout) {
  const auto begun = std::chrono::steady_clock::now();
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{20})) {
    const auto now = running.progress();
    if (now.backup != backup) return {error_code::change_pending, "another restore has begun", {}};
    if (now.state == restore_state::done) return failures_of(running);
    if (!now.is_busy()) return {error_code::refused, "not restored: " + now.why, {}};
    auto why = with_services(on, [](const auto& /*still_running*/) { return error{}; });
    if (why.code != error_code::ok) return why;
    const auto waited = std::chrono::steady_clock::now() - begun;
    if (std::chrono::ceil<std::chrono::milliseconds>(waited) <= timeout) continue;
    return {error_code::change_pending,
            "the restore goes on" + (now.why.empty() ? "" : "; it waits: " + now.why),
            {}};
  }
}

/// A restore leaves out the groups of a kind that the directory does not have yet.
error check_kinds_exist(node& on, const wanted_restore& wanted) {
  const auto state = current_directory(on);
  if (!state) return state.error();
  for (const auto& app : wanted.apps) {
    if (!app.is_kind() || (*state)->apps.contains(app.name)) continue;
    if (!on.inside().apps->find(app.name)) continue;
    return {error_code::no_leader, "kind " + app.name + " waits to be created", {}};
  }
  return {};
}

/// An incomplete backup may have shards of which no replica was left. Shards come first in the
/// file.
error check_no_empty_shards(const std::string& file, const wanted_restore& wanted) {
  auto reader = read_backup_file(file);
  const auto head = reader.begin();
  std::string empty;
  for (std::size_t i = 0; head && i < head->groups.size(); ++i) {
    const auto& name = head->groups[i];
    if (codec::app_of_shard(name) == name || codec::is_of_kind(head->apps, name)) break;
    const auto saved = reader.next_group();
    if (!saved || !*saved) break;
    if (!(*saved)->index.is_none() || std::ranges::count(wanted.groups, name) == 0) continue;
    empty.append(empty.empty() ? "" : ", ").append(name);
  }
  if (empty.empty()) return {};
  return {error_code::refused,
          "the backup is restored, but it is incomplete. These shards were saved without data, and "
          "are restored empty: " +
              empty,
          {}};
}

/// One tenant's trouble does not keep the others stopped.
error start_tenants(node& on, const placement::directory& state, const std::string& app) {
  const raft::bytes command(durable::encode(durable::start_command{}));
  std::vector<group_request> starts;
  for (const auto& [id, group] : state.groups) {
    if (group.app == app) starts.push_back({codec::exact_group_name(group.name, id), command});
  }
  const auto replies = call_each(on, request_kind::command, starts, {}, [] { return false; });
  for (const auto& reply : replies) {
    if (!reply && reply.error().code != error_code::unknown_group) return reply.error();
  }
  return {};
}

error start_shards(node& on, const std::string& app) {
  const auto state = current_directory(on);
  if (!state) return state.error();
  const auto* const record = placement::lookup((*state)->apps, app);
  if (record == nullptr || (record->is_kind() && !placement::has_tenants(**state, app))) {
    return {error_code::unknown_group, "there is no app '" + app + "'", {}};
  }
  awaited<error> checked;
  check_not_being_restored(on, app, checked.taker());
  if (auto why = checked.wait(no_response()); why.code != error_code::ok) return why;
  if (record->is_kind()) return start_tenants(on, **state, app);
  for (std::uint32_t i = 0; i < record->shard_count; ++i) {
    const auto shard = on.group(codec::shard_group_name(app, i, record->shard_count));
    const auto reply = shard.propose(durable::encode(durable::start_command{})).get();
    if (!reply) return reply.error();
  }
  return {};
}

}  // namespace
}  // namespace troupe::groups

namespace troupe {

error restore(node& on, const std::string& file, const restore_options& options) {
  return groups::with_services(on, [&](const groups::backup_services& services) -> error {
    const auto wanted = groups::wanted_from(file, options);
    if (!wanted || wanted->groups.empty()) return wanted ? error{} : wanted.error();
    auto state = groups::restore_state::none;
    const auto timeout = std::min(options.timeout, groups::restore_step_timeout);
    auto why = groups::repeat_for(timeout, [&] {
      auto obstacle = check_recovery_nodes(services);
      if (obstacle.code == error_code::ok) obstacle = groups::check_kinds_exist(on, *wanted);
      if (obstacle.code != error_code::ok) return obstacle;
      const auto begun = services.restorer->begin(*wanted);
      if (begun) state = begun->state;
      return begun ? error{} : begun.error();
    });
    if (state == groups::restore_state::receiving) {
      why = groups::upload_file({file, options}, *services.restorer);
    }
    if (why.code == error_code::ok && state != groups::restore_state::done) {
      why = groups::await_restore(on, *services.restorer, wanted->backup, options.timeout);
    }
    return why.code == error_code::ok ? groups::check_no_empty_shards(file, *wanted) : why;
  });
}

error start_app(node& on, const std::string& app) {
  return groups::with_services(on, [&](const auto& /*services*/) {
    return groups::repeat_for(groups::restore_step_timeout,
                              [&] { return groups::start_shards(on, app); });
  });
}

}  // namespace troupe
