#include "backup/placed_restore.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "cluster/directory/cluster_directory.hpp"
#include "codec/checksum.hpp"
#include "codec/group_name.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

constexpr const char* restore_part = "#restore";

call_result reply_with(const error& why) {
  return why.code == error_code::ok ? call_result(call_message{}) : raft::unexpected(why);
}

error error_of(const call_result& reply) {
  return reply ? error{} : reply.error();
}

error unreadable_backup(std::string why) {
  return {error_code::storage_failed, std::move(why), {}};
}

/// The node that restores the app, by the replies to `busy`.
std::optional<raft::node_id> restorer_of(const std::string& app,
                                         const std::map<raft::node_id, call_message>& replies) {
  std::optional<raft::node_id> with_share;
  bool has_coordinator = false;
  for (const auto& [id, reply] : replies) {
    const auto field = [&reply](const char* name) {
      return reply.fields.value(name, nlohmann::json());
    };
    if (field("share") == true) with_share = id;
    if (field("coordinating") != true) continue;
    has_coordinator = true;
    const auto names = field("names");  // an older release sends none
    if (names.empty() || std::find(names.begin(), names.end(), app) != names.end()) return id;
  }
  return has_coordinator ? std::nullopt : with_share;
}

}  // namespace

void check_not_being_restored(node& running, const std::string& app,
                              std::function<void(error)> done) {
  const auto judge = [app, done = std::move(done)](const auto& replies) {
    const auto id = restorer_of(app, replies);
    if (!id) return done({});
    done({error_code::change_pending,
          "node " + to_string(*id) + " is restoring a backup; start app " + app +
              " when the restore has finished",
          {}});
  };
  call_connected(running, restore_part, {{{"ask", "busy"}}}, std::chrono::seconds{1}, judge);
}

placed_restore::placed_restore(std::shared_ptr<node> running,
                               const std::shared_ptr<state_copies>& states)
    : node_(std::move(running)),
      directory_(node_->inside().cluster),
      own_share_(node_, states, states->lasting_directory() + "/share"),
      calls_(*node_, restore_part, [this](const call_message& m) { return answer(m); }) {}

void placed_restore::stop() {
  stopping_ = true;
  calls_.stop();
  own_share_.stop();
}

void placed_restore::set_groups(const std::vector<std::string>& groups) {
  const std::lock_guard lock(names_guard_);
  names_.clear();
  for (const auto& group : groups) names_.emplace(codec::app_of_shard(group));
}

std::shared_ptr<const placement::directory> placed_restore::directory() const {
  return directory_ ? directory_->snapshot() : std::make_shared<placement::directory>();
}

error placed_restore::other_restore() const {
  for (const auto& [id, reply] : calls_.call_all({{{"ask", "busy"}}})) {
    if (!reply) continue;  // like a node that is not reached
    const bool is_other = id != calls_.self() && reply->fields.at("coordinating") == true;
    if (is_other || reply->fields.at("share") == true) {
      return {error_code::change_pending,
              "node " + to_string(id) + " is restoring a backup; list all nodes in --endpoints",
              {}};
    }
  }
  return {};
}

error placed_restore::objection_to(const std::vector<std::string>& groups, bool replace) const {
  if (auto why = other_restore(); why.code != error_code::ok) return why;
  const auto state = directory();
  const auto shares = share_out(*state, groups, calls_.self());
  if (!shares) return shares.error();
  const auto reached = calls_.reached();
  for (const auto& name : groups) {
    for (const auto id : state->groups.at(state->group_ids.at(name)).desired.voters) {
      if (placement::has(reached, id)) continue;
      return {error_code::refused,
              "node " + to_string(id) + " votes in group " + name +
                  " and is down: start it, or wait until its replicas are replaced",
              {}};
    }
  }
  std::vector<pending_call> checks;
  for (const auto& [id, names] : *shares) {
    checks.push_back(
        calls_.start(id, {{{"ask", "check"}, {"groups", names}, {"replace", replace}}}));
  }
  for (auto& check : checks) {
    if (const auto reply = check.wait(); !reply) return reply.error();
  }
  return {};
}

error placed_restore::set_paused(bool is_paused) const {
  awaited<directory_result> done;
  directory_->propose(placement::set_paused{is_paused}, {}, done.taker());
  return done.wait({no_response(), std::nullopt}).why;
}

raft::expected<std::vector<restored_group>, error> placed_restore::advance(
    const restore_plan& plan, const std::string& file) {
  awaited<error> caught_up;
  directory_->catch_up(caught_up.taker());
  if (auto why = caught_up.wait(no_response()); why.code != error_code::ok) {
    return raft::unexpected(std::move(why));
  }
  const auto state = directory();
  std::vector<restored_group> done;
  if (state->mode != placement::placement_mode::paused && !plan.groups.empty()) {
    if (auto why = set_paused(true); why.code != error_code::ok) return raft::unexpected(why);
    return done;
  }
  const auto names = names_in(plan);
  const auto shares = share_out(*state, names, calls_.self());
  if (!shares) return raft::unexpected(shares.error());
  for (const auto& name : names) {
    if (state->groups.at(state->group_ids.at(name)).is_converged) continue;
    return raft::unexpected(error{error_code::change_pending, name + " is being moved", {}});
  }
  std::string obstacle;
  for (const auto& [id, groups] : *shares) {
    // An operator's move changes the shares, and then each of the changed ones is restored again.
    const auto name = codec::checksum64(plan.attempt, nlohmann::json(groups).dump());
    const wanted_restore share{std::to_string(name), groups, true};
    const auto reply = calls_.start(id, {{{"ask", "progress"}, {"backup", share.backup}}}).wait();
    if (!reply) return raft::unexpected(reply.error());
    if (!reply->bytes.empty()) {
      const auto restored = decode_plan(reply->bytes);
      if (!restored) return raft::unexpected(unreadable_backup(restored.error()));
      done.insert(done.end(), restored->groups.begin(), restored->groups.end());
    } else if (reply->fields.at("busy") == false) {
      if (auto why = send(id, share, file); why.code != error_code::ok) {
        return raft::unexpected(why);
      }
      if (reply->fields.at("failure").empty()) continue;
      return raft::unexpected(unreadable_backup(reply->fields.at("failure")[0].get<std::string>()));
    } else if (obstacle.empty()) {
      obstacle = reply->fields.value("obstacle", "");
    }
  }
  if (!obstacle.empty()) {
    return raft::unexpected(error{error_code::change_pending, std::move(obstacle), {}});
  }
  if (done.size() == plan.groups.size() && plan.resumes_placement) {
    if (auto why = set_paused(false); why.code != error_code::ok) return raft::unexpected(why);
  }
  return done;
}

/// Uploads a backup that has only the share's groups.
error placed_restore::send(raft::node_id to, const wanted_restore& share,
                           const std::string& file) const {
  const auto names = by_saved_name(share.groups);
  auto reader = read_backup_file(file);
  auto head = reader.begin();
  if (!head) return unreadable_backup(head.error());
  std::erase_if(head->groups, [&](const auto& saved) { return !names.contains(saved); });
  const auto ask = [&](nlohmann::json fields, std::string bytes = {}) {
    if (stopping_) return error{error_code::shutting_down, "the node is stopping", {}};
    return error_of(calls_.start(to, {std::move(fields), std::move(bytes)}).wait());
  };
  auto why = ask({{"ask", "begin"}, {"backup", share.backup}, {"groups", share.groups}});
  std::uint64_t offset = 0;
  const auto upload = [&](std::string_view bytes) {
    while (why.code == error_code::ok && !bytes.empty()) {
      const auto piece = bytes.substr(0, 2 * codec::backup_frame_bytes);
      why = ask({{"ask", "take"}, {"offset", offset}}, std::string(piece));
      offset += piece.size();
      bytes.remove_prefix(piece.size());
    }
  };
  codec::backup_writer writer;
  upload(writer.begin(*head));
  for (auto next = head->groups.begin(); next != head->groups.end();) {
    const auto saved = reader.next_group();
    if (!saved) return unreadable_backup(saved.error());
    if ((*saved)->name != *next) continue;
    ++next;
    upload(writer.begin_group(**saved));
    for (bool has_more = true; has_more;) {
      if (why.code != error_code::ok) return why;
      std::string records;
      const auto more = reader.next_records([&](const auto& r) { append_record(records, r); });
      if (!more) return unreadable_backup(more.error());
      has_more = *more;
      upload(has_more ? writer.records(records)
                      : writer.end_group(reader.sum().records(), reader.sum().hash()));
    }
  }
  upload(writer.end());
  return why.code == error_code::ok ? ask({{"ask", "commit"}}) : why;
}

call_result placed_restore::answer(const call_message& request) {
  const auto& fields = request.fields;
  const auto& ask = fields.at("ask");
  if (ask == "take") {
    return reply_with(own_share_.take(fields.at("offset").get<std::uint64_t>(), request.bytes));
  }
  if (ask == "commit") return reply_with(own_share_.commit());
  if (ask == "busy") {
    call_message reply{
        {{"coordinating", is_coordinating_.load()}, {"share", own_share_.progress().is_busy()}}};
    const std::lock_guard lock(names_guard_);
    reply.fields["names"] = names_;
    return reply;
  }
  const auto groups = fields.value("groups", std::vector<std::string>{});
  if (ask == "check") {
    for (const auto& name : groups) {
      if (const auto entry = node_->inside().groups->find(name); entry && !entry->is_stand_in()) {
        continue;
      }
      return reply_with({error_code::refused, "it does not run group " + name + " yet", {}});
    }
    return reply_with(own_share_.objection_to(groups, fields.at("replace") == true));
  }
  const auto backup = fields.at("backup").get<std::string>();
  if (ask == "begin") {
    const auto begun = own_share_.begin({backup, groups, true});
    return reply_with(begun ? error{} : begun.error());
  }
  // In this order, so that a restore that ends meanwhile is not taken for one that never began.
  const auto now = own_share_.progress();
  const auto last = own_share_.last_plan();
  auto failure = nlohmann::json::array();
  if (now.state == restore_state::failed && now.backup == backup) failure.push_back(now.why);
  return call_message{{{"busy", now.is_busy()},
                       {"failure", std::move(failure)},
                       {"obstacle", now.is_busy() ? now.why : std::string()}},
                      last && last->backup == backup ? encode_plan(*last) : std::string()};
}

}  // namespace troupe::groups
