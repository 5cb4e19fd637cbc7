#include "backup/placed_restore.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "backup/directory_calls.hpp"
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

call_message check_request(const std::string& origin) {
  return {{{"ask", "check"}, {"replace", origin.empty()}, {"origin", origin}}};
}

error unreadable_backup(std::string why) {
  return {error_code::storage_failed, std::move(why), {}};
}

/// Whether the share's groups may fail, and have waited long enough for their node. They would
/// otherwise keep the hold, and so prevent the repair of every other group of the restore.
bool is_abandoned(const placement::directory& state, raft::node_id id, const wanted_restore& share,
                  std::uint64_t now_ms) {
  const auto* const record = placement::lookup(state.nodes, id);
  const bool is_gone = record == nullptr || record->is_given_up() || state.is_lost(*record, now_ms);
  return is_gone && share.allows_failures;
}

std::optional<restore_plan> given_up(raft::node_id id, const wanted_restore& share) {
  restore_plan ended;
  for (const auto& group : share.groups) {
    ended.failed[group] = "node " + to_string(id) +
                          " was lost while it restored the group, which may have either state. "
                          "Repeat the restore, which says whether the group needs a rescue";
  }
  return ended;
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
    const auto names = field("names");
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

error placed_restore::other_restore(bool counts_shares) const {
  for (const auto& [id, reply] : calls_.call_all({{{"ask", "busy"}}})) {
    if (!reply) continue;  // like a node that is not reached
    const bool is_other = id != calls_.self() && reply->fields.at("coordinating") == true;
    if (is_other || (counts_shares && reply->fields.at("share") == true)) {
      return {error_code::change_pending,
              "node " + to_string(id) + " is restoring a backup; list all nodes in --endpoints",
              {}};
    }
  }
  return {};
}

error placed_restore::objection_to(const std::vector<std::string>& groups,
                                   const std::string& origin,
                                   const std::set<std::string>& independent,
                                   std::map<std::string, std::string>& failed) const {
  if (auto why = other_restore(); why.code != error_code::ok) return why;
  const auto state = directory();
  const auto reached = calls_.reached();
  const auto is_reached = [&](const auto& node) { return placement::has(reached, node.first); };
  if (!independent.empty() && !std::ranges::all_of(state->nodes, is_reached)) {
    // The directory may name other voters by now, and wait forever for the group to follow.
    auto ask = check_request({});
    ask.fields["may_be_stranded"] = independent;
    for (const auto& [id, reply] : calls_.call_all(ask)) {
      if (!reply || !reply->fields.contains("stranded")) continue;
      failed.merge(reply->fields.at("stranded").get<std::map<std::string, std::string>>());
    }
  }
  error down;
  std::vector<std::string> with_majority;
  for (const auto& name : groups) {
    const auto* const id = placement::lookup(state->group_ids, name);
    if (id == nullptr && state->is_kind(std::string(codec::kind_named_by(name)))) continue;
    if (id == nullptr) return {error_code::unknown_group, "the directory has no group " + name, {}};
    const auto& group = state->groups.at(*id);
    for (const auto voter : group.desired.voters) {
      if (placement::has(reached, voter) || independent.contains(name)) continue;
      down = {error_code::refused,
              "node " + to_string(voter) + " votes in group " + name +
                  " and is down: start it, or wait until its replicas are replaced",
              {}};
    }
    if (failed.contains(name)) continue;
    if (has_majority_among(group.desired.voters, reached)) {
      with_majority.push_back(name);
    } else {
      failed[name] = missing_voter({{name, {}, group.desired.voters}}, reached);
    }
  }
  // A group whose only voter is down gets no new replicas, so that advice comes first.
  const bool is_down = down.code != error_code::ok;
  auto why = objection_to_data(with_majority, is_down ? std::string() : origin);
  return why.code != error_code::ok ? why : down;
}

error placed_restore::objection_to_data(const std::vector<std::string>& groups,
                                        const std::string& origin) const {
  return ask_voters(groups, check_request(origin));
}

error placed_restore::check_restored(const std::vector<std::string>& groups,
                                     const std::string& origin) const {
  return ask_voters(groups, {{{"ask", "restored"}, {"origin", origin}}});
}

error placed_restore::check_current(const restore_plan& plan) const {
  auto at = nlohmann::json::object();
  for (const auto& group : plan.groups) at[group.name] = group.at.value();
  return ask_voters(names_in(plan),
                    {{{"ask", "current"}, {"at", at}, {"records", plan.has_records}}});
}

error placed_restore::ask_voters(const std::vector<std::string>& groups,
                                 call_message request) const {
  const auto state = directory();
  const auto reached = calls_.reached();
  restore_shares shares;
  for (const auto& name : groups) {
    const auto* const id = placement::lookup(state->group_ids, name);
    if (id == nullptr) continue;
    shares[restoring_node(state->groups.at(*id), calls_.self(), reached)].push_back(name);
  }
  std::vector<pending_call> checks;
  for (const auto& [id, names] : shares) {
    request.fields["groups"] = names;
    checks.push_back(calls_.start(id, request));
  }
  for (auto& check : checks) {
    if (const auto reply = check.wait(); !reply) return reply.error();
  }
  return {};
}

std::optional<placement::command> placed_restore::missing_hold(
    const restore_plan& plan, const placement::directory& state) const {
  if (plan.groups.empty()) return std::nullopt;
  if (plan.hold == 0) {
    if (state.mode == placement::placement_mode::paused) return std::nullopt;
    return placement::set_paused{true};
  }
  placement::group_hold wanted{calls_.self(), {}, plan.hold};
  for (const auto& group : plan.groups) {
    const auto* id = placement::lookup(plan.ids, group.name);
    if (id == nullptr) id = placement::lookup(state.group_ids, group.name);
    if (id != nullptr) wanted.groups.push_back(*id);
  }
  std::ranges::sort(wanted.groups);
  if (wanted.groups.empty() || state.hold == wanted) return std::nullopt;
  return placement::hold_groups{std::move(wanted)};
}

raft::expected<restore_steps::progress, error> placed_restore::advance(restore_plan& plan,
                                                                       const std::string& file) {
  const auto current = current_directory(*node_);
  if (!current) return raft::unexpected(current.error());
  const auto& state = **current;
  restore_steps::progress out;
  if (const auto hold = missing_hold(plan, state)) {
    if (auto why = change_directory(*node_, *hold); why.code != error_code::ok) {
      return raft::unexpected(std::move(why));
    }
    return out;
  }
  const auto shares = share_out(state, plan, calls_.self());
  if (!shares) return raft::unexpected(shares.error());
  std::vector<restore_plan> done;
  for (const auto& [id, groups] : *shares) {
    // An operator's move changes the shares, and then each of the changed ones is restored again.
    const auto name = codec::checksum64(plan.attempt, nlohmann::json(groups).dump());
    wanted_restore share{std::to_string(name), groups, true};
    share.allows_failures = plan.allows_failures;
    share.hold = plan.hold;
    share.origin = plan.origin;
    share.replaces_accounts = plan.replaces_accounts;
    share.freezes = plan.freezes;
    for (const auto& group : groups) {
      if (const auto found = plan.ids.find(group); found != plan.ids.end()) {
        share.ids.insert(*found);
      }
    }
    auto its = advance_share(id, share, state, file, out);
    if (!its && is_abandoned(state, id, share, directory_->now_ms())) its = given_up(id, share);
    if (!its && out.obstacle.empty()) out.obstacle = its.error().message;
    if (its && *its) done.push_back(**std::move(its));
  }
  if (done.size() < shares->size()) return out;
  error why;
  if (plan.hold != 0) {
    why = change_directory(*node_, placement::hold_groups{{calls_.self(), {}, plan.hold}});
  }
  if (plan.resumes_placement) why = change_directory(*node_, placement::set_paused{false});
  if (why.code != error_code::ok) return raft::unexpected(std::move(why));
  plan.groups.clear();
  for (auto& share : done) {
    plan.groups.insert(plan.groups.end(), share.groups.begin(), share.groups.end());
    plan.failed.merge(share.failed);
    plan.warned.merge(share.warned);
    if (!share.with_kept_accounts.empty()) plan.with_kept_accounts = share.with_kept_accounts;
  }
  out.is_done = true;
  return out;
}

raft::expected<std::optional<restore_plan>, error> placed_restore::advance_share(
    raft::node_id node, const wanted_restore& share, const placement::directory& state,
    const std::string& file, restore_steps::progress& out) const {
  const auto reply = calls_.start(node, {{{"ask", "progress"}, {"backup", share.backup}}}).wait();
  if (!reply) return raft::unexpected(reply.error());
  if (!reply->bytes.empty()) {
    auto restored = decode_plan(reply->bytes);
    if (!restored) return raft::unexpected(unreadable_backup(restored.error()));
    out.restored += restored->groups.size();
    return std::optional(*std::move(restored));
  }
  if (reply->fields.at("busy") == true) {
    out.restored += reply->fields.value("restored", std::size_t{0});
    if (out.obstacle.empty()) out.obstacle = reply->fields.value("obstacle", "");
    return std::optional<restore_plan>{};
  }
  for (const auto& name : share.groups) {
    const auto* const id = placement::lookup(state.group_ids, name);
    if (id == nullptr || state.groups.at(*id).is_converged) continue;
    if (share.ids.contains(name) && share.ids.at(name) != *id) continue;  // a later group
    return raft::unexpected(error{error_code::change_pending, name + " is being moved", {}});
  }
  auto why = send(node, share, file);
  if (why.code == error_code::ok && !reply->fields.at("failure").empty()) {
    why = unreadable_backup(reply->fields.at("failure")[0].get<std::string>());
  }
  if (why.code != error_code::ok) return raft::unexpected(std::move(why));
  return std::optional<restore_plan>{};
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
  auto ids = nlohmann::json::object();
  for (const auto& [name, id] : share.ids) ids[name] = id.value();
  auto why = ask({{"ask", "begin"},
                  {"backup", share.backup},
                  {"groups", share.groups},
                  {"ids", std::move(ids)},
                  {"hold", share.hold},
                  {"origin", share.origin},
                  {"accounts", share.replaces_accounts},
                  {"freezes", share.freezes},
                  {"allows_failures", share.allows_failures}});
  std::uint64_t offset = 0;
  std::string unsent;
  const auto upload = [&](std::string_view bytes,
                          std::size_t kept_below = codec::backup_frame_bytes) {
    unsent += bytes;
    std::string_view rest = unsent;
    while (why.code == error_code::ok && rest.size() >= kept_below) {
      const auto piece = rest.substr(0, 2 * codec::backup_frame_bytes);
      why = ask({{"ask", "take"}, {"offset", offset}}, std::string(piece));
      offset += piece.size();
      rest.remove_prefix(piece.size());
    }
    unsent.erase(0, unsent.size() - rest.size());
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
  upload(writer.end(), 1);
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
  if (ask == "restored") {
    return reply_with(own_share_.check_restored(groups, fields.at("origin").get<std::string>()));
  }
  if (ask == "current") {
    restore_plan own;
    own.has_records = fields.at("records").get<bool>();
    for (const auto& name : groups) {
      if (!node_->inside().groups->find(name)) {
        return reply_with({error_code::no_leader, "it does not run group " + name + " yet", {}});
      }
      const raft::log_index at{fields.at("at").at(name).get<std::uint64_t>()};
      own.groups.push_back({name, at, {}});
    }
    return reply_with(own_share_.check_current(own));
  }
  if (ask == "check" && fields.contains("may_be_stranded")) {
    const auto names = fields.at("may_be_stranded").get<std::vector<std::string>>();
    call_message reply;
    reply.fields["stranded"] = own_share_.stranded_among(names, true);
    return reply;
  }
  if (ask == "check") {
    const auto state = directory();
    for (const auto& name : groups) {
      const auto entry = node_->inside().groups->find(name);
      // A kind's group may have just been created or removed.
      if (entry ? !entry->is_stand_in() : state->is_kind(std::string(codec::kind_named_by(name)))) {
        continue;
      }
      return reply_with({error_code::no_leader, "it does not run group " + name + " yet", {}});
    }
    // A node of 0.6.0 sends no origin.
    const auto origin = fields.at("replace") == true ? "" : fields.value("origin", "unknown");
    return reply_with(own_share_.objection_to(groups, origin));
  }
  const auto backup = fields.at("backup").get<std::string>();
  if (ask == "begin") {
    wanted_restore share{backup, groups, true};
    share.allows_failures = fields.value("allows_failures", false);
    share.hold = fields.value("hold", std::uint64_t{0});
    share.origin = fields.value("origin", "");
    share.replaces_accounts = fields.value("accounts", false);
    share.freezes = fields.value("freezes", false);
    for (const auto& [name, id] : fields.value("ids", std::map<std::string, std::uint64_t>{})) {
      share.ids.emplace(name, id);
    }
    const auto begun = own_share_.begin(std::move(share));
    return reply_with(begun ? error{} : begun.error());
  }
  // In this order, so that a restore that ends meanwhile is not taken for one that never began.
  const auto now = own_share_.progress();
  const auto last = now.is_busy() ? std::nullopt : own_share_.last_plan();
  auto failure = nlohmann::json::array();
  if (now.state == restore_state::failed && now.backup == backup) failure.push_back(now.why);
  return call_message{{{"busy", now.is_busy()},
                       {"failure", std::move(failure)},
                       {"restored", now.restored},
                       {"obstacle", now.is_busy() ? now.why : std::string()}},
                      last && last->backup == backup ? encode_plan(*last) : std::string()};
}

}  // namespace troupe::groups
