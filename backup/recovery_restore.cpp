// troupe::restore() and troupe::start_app(): pass a file to the node's restorer, and wait for it.
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <thread>

#include "backup/directory_calls.hpp"
#include "backup/recovery_call.hpp"
#include "cluster/directory/app_table.hpp"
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

raft::expected<wanted_restore, error> wanted_from(const std::string& file,
                                                  const restore_options& options) {
  const auto invalid = [](std::string why) {
    return raft::unexpected(error{error_code::invalid_argument, std::move(why), {}});
  };
  if (::access(file.c_str(), R_OK) != 0) {
    return invalid(persistence::system_failure("read", file).message());
  }
  const auto head = read_backup_file(file).begin();
  if (!head) return invalid(file + ": " + head.error());
  wanted_restore wanted{{}, {}, options.replace, {}, {}, head->level, true};
  std::set<std::string> used;
  std::set<std::string_view> prefixes;
  auto identity = codec::checksum64(std::string_view{}, codec::backup_writer().begin(*head));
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
    return invalid((file + " has no group, whole app or kind named '").append(name).append("'"));
  }
  for (const auto& app : head->apps) {
    if (prefixes.contains(app.name)) wanted.apps.push_back(app);
  }
  if (options.only.empty()) wanted.optional = head->unregistered;
  wanted.backup = std::to_string(identity);
  return wanted;
}

error upload_file(const std::string& file, restorer& to) {
  std::ifstream in(file, std::ios::binary);
  std::string piece(codec::backup_frame_bytes, '\0');
  for (std::uint64_t offset = 0;;) {
    in.read(piece.data(), static_cast<std::streamsize>(piece.size()));
    const auto bytes = static_cast<std::size_t>(in.gcount());
    if (bytes == 0) return to.commit();  // the restorer finds a file that was cut short
    auto why = to.take(offset, std::string_view(piece).substr(0, bytes));
    if (why.code != error_code::ok) return why;
    offset += bytes;
  }
}

error await_restore(node& on, const restorer& running, const std::string& backup,
                    std::chrono::milliseconds timeout) {
  const auto begun = std::chrono::steady_clock::now();
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{20})) {
    const auto now = running.progress();
    if (now.backup != backup) return {error_code::change_pending, "another restore has begun", {}};
    if (now.state == restore_state::done) return {};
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

error start_shards(node& on, const std::string& app) {
  const auto state = current_directory(on);
  if (!state) return state.error();
  const auto* const record = placement::lookup((*state)->apps, app);
  if (record == nullptr || record->is_kind()) {
    return {error_code::unknown_group, "there is no app '" + app + "'", {}};
  }
  awaited<error> checked;
  check_not_being_restored(on, app, checked.taker());
  if (auto why = checked.wait(no_response()); why.code != error_code::ok) return why;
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
      auto obstacle = check_recovery_nodes(on, services);
      if (obstacle.code == error_code::ok) obstacle = groups::check_kinds_exist(on, *wanted);
      if (obstacle.code != error_code::ok) return obstacle;
      const auto begun = services.restorer->begin(*wanted);
      if (begun) state = begun->state;
      return begun ? error{} : begun.error();
    });
    if (state == groups::restore_state::receiving) {
      why = groups::upload_file(file, *services.restorer);
    }
    if (why.code != error_code::ok || state == groups::restore_state::done) return why;
    return groups::await_restore(on, *services.restorer, wanted->backup, options.timeout);
  });
}

error start_app(node& on, const std::string& app) {
  return groups::with_services(on, [&](const auto& /*services*/) {
    return groups::repeat_for(groups::restore_step_timeout,
                              [&] { return groups::start_shards(on, app); });
  });
}

}  // namespace troupe
