// The functions of app_views for batches of groups that are not shards of an app with several.
#include <algorithm>
#include <iterator>
#include <map>
#include <thread>
#include <utility>

#include "backup/app_views.hpp"
#include "backup/cluster_survey.hpp"
#include "backup/repetition.hpp"
#include "backup/rules/backup_contents.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/planning/replica_keeper.hpp"
#include "codec/feature.hpp"
#include "codec/group_name.hpp"
#include "codec/unnamed_group.hpp"
#include "groups/group_problem.hpp"
#include "node/node_internals.hpp"

namespace troupe::durable {
namespace {

using groups::job_outcome;

/// A node adds no further part to its reply beyond this.
constexpr std::size_t first_parts_bytes_max = 1U << 20U;
constexpr std::chrono::milliseconds single_group_patience{3'000};
constexpr std::chrono::milliseconds between_reads{100};

bool is_last_part(std::string_view part) {
  codec::backup_part seen;
  return part.size() < 32 && codec::backup_writer().part({}, part, seen) && seen.is_last;
}

std::map<raft::node_id, std::vector<std::size_t>> by_holder(const group_exports& pinned) {
  std::map<raft::node_id, std::vector<std::size_t>> held;
  for (std::size_t i = 0; i < pinned.groups.size(); ++i) {
    if (!pinned.groups[i].holder.is_none()) held[pinned.groups[i].holder].push_back(i);
  }
  return held;
}

error lost_view() {
  return {error_code::no_leader, "it was restarted", {}};
}

nlohmann::json describe_replica(const group_status& replica, raft::log_index last_command) {
  const auto has = [&replica](problem_kind kind) {
    return std::ranges::count(replica.problems, kind, &group_problem::kind) > 0;
  };
  auto voters = replica.core.peers.members();
  std::erase_if(voters, [&](raft::node_id id) { return !replica.core.peers.is_voter(id); });
  const bool is_impaired =
      std::ranges::any_of(replica.problems, impairs_replica, &group_problem::kind);
  return {{"last", replica.core.last.value()},
          {"last_command", last_command.value()},
          {"voters", groups::json_of(voters)},
          {"unregistered", has(problem_kind::unregistered)},
          {"wrong", has(problem_kind::diverged) || has(problem_kind::conflict)},
          {"disputed", has(problem_kind::no_majority)},
          {"impaired", is_impaired}};
}

groups::seen_replica replica_in(raft::node_id node, const nlohmann::json& reply,
                                const std::string& id) {
  const auto shown = reply.value(id + "#", nlohmann::json::object());
  return {node.value(),
          reply.value(id, std::uint64_t{0}),
          shown.value("last", std::uint64_t{0}),
          shown.value("last_command", std::uint64_t{0}),
          shown.value("voters", std::set<std::uint64_t>{}),
          shown.value("unregistered", false),
          shown.value("wrong", false),
          shown.value("disputed", false),
          shown.value("impaired", shown.value("unregistered", false))};
}

}  // namespace

raft::expected<replicas_by_id, error> app_views::ask_for_replicas(
    const std::vector<std::uint64_t>& ids, placement::node_list* responded) const {
  replicas_by_id all;
  for (const auto& [node, reply] :
       calls_.call_all({{{"ask", "applied"}, {"view", ""}, {"ids", ids}}})) {
    if (!reply && node == calls_.self()) return raft::unexpected(reply.error());
    if (reply && responded != nullptr) responded->push_back(node);
    for (const auto id : reply ? ids : std::vector<std::uint64_t>{}) {
      const auto key = std::to_string(id);
      if (!reply->fields.contains(key) && !reply->fields.contains(key + "#")) continue;
      all[id].push_back(replica_in(node, reply->fields, key));
    }
  }
  return all;
}

raft::expected<stored_names, error> app_views::ask_for_stored() const {
  stored_names all;
  // A node of 0.6.0 reads this as a question about no replica, and lists nothing.
  const groups::call_message request{
      {{"ask", "applied"}, {"view", ""}, {"ids", nlohmann::json::array()}, {"stored", true}}};
  for (const auto& [node, reply] : calls_.call_all(request)) {
    if (!reply && node == calls_.self()) return raft::unexpected(reply.error());
    if (!reply) continue;
    all.fixed.merge(reply->fields.value("fixed", std::set<std::string>{}));
    for (const auto& [name, runs] : reply->fields.value("unknown", std::map<std::string, bool>{})) {
      all.unknown[name] |= runs;
    }
  }
  return all;
}

class app_views::batch {
 public:
  explicit batch(const app_views& views) : views_(views), parts_(views.node_->inside()) {
    result.view = std::to_string(groups::draw_group_id().value());
  }

  error ask_leaders(const std::vector<std::string>& names, const leader_wait& wait) {
    for (const auto& name : names) {
      if (auto why = add(name); why.code != error_code::ok) return why;
      if (wait.hopeless.contains(name)) facts_.back().may_have_leader = false;
    }
    if (auto why = pass_over_impaired(); why.code != error_code::ok) return why;
    read_commit_indexes(wait.patience);
    return {};
  }

  /// Pins each group on a replica that has all its acknowledged writes, or else on the best one.
  error pin(const std::vector<std::string>& names, const leader_wait& wait) {
    const auto patience = wait.patience;
    result.is_directory_current = groups::reaches_directory(*views_.node_) && catch_up(patience);
    if (auto why = ask_leaders(names, wait); why.code != error_code::ok) return why;
    views_.pin_on_candidates(result.view, saved_as::it_is, shards_);
    if (auto why = choose_best_replicas(); why.code != error_code::ok) return why;
    views_.pin_on_candidates(result.view, saved_as::it_is, shards_);
    for (std::size_t i = 0; i < shards_.size(); ++i) {
      result.groups[i].holder = shards_[i].holder;
      if (!is_open(i)) continue;
      result.groups[i].outcome = job_outcome::failed;
      result.groups[i].message = groups::no_replica_warning;
    }
    note_removals(patience);
    return {};
  }

  group_exports result;

 private:
  struct member_facts {
    std::string address;  ///< a name that no other group can take
    bool may_have_leader = false;
    bool is_suspect = false;    ///< this node has no healthy replica, although it should
    bool knows_commit = false;  ///< it is `held_at`
  };

  [[nodiscard]] bool is_open(std::size_t i) const {
    return shards_[i].holder.is_none() && result.groups[i].outcome != job_outcome::removed;
  }

  [[nodiscard]] bool catch_up(std::chrono::milliseconds patience) const {
    groups::awaited<error> done;
    parts_.cluster->catch_up(done.taker(), std::max(patience, single_group_patience));
    return done.wait(groups::no_response(), 2 * patience + single_group_patience).code ==
           error_code::ok;
  }

  error add(const std::string& name) {
    auto& shard = shards_.emplace_back(wanted_shard{name, {}});
    auto& facts = facts_.emplace_back(member_facts{name});
    auto& exported = result.groups.emplace_back();
    const auto local = parts_.groups->find(name);
    bool is_registered = local && !local->is_stand_in();
    facts.is_suspect =
        local ? !is_registered || !is_healthy_replica(*local) : codec::app_of_shard(name) == name;
    bool is_alone = true;
    parts_.cluster->read([&](const placement::directory& state) {
      const auto* const id = placement::lookup(state.group_ids, name);
      if (id == nullptr) return;
      const auto& record = state.groups.at(*id);
      const auto* const app = placement::lookup(state.apps, record.app);
      is_alone = *id != placement::directory_group && (app == nullptr || app->shard_count <= 1);
      is_registered |= std::ranges::any_of(state.nodes, [&](const auto& node) {
        return app ? node.second.has_app(*app) : node.second.description.supported.contains(name);
      });
      shard.id = *id;
      shard.candidates = views_.reached_among(record.possible_voters);
      // During a move, the old voters or the new ones may lead.
      facts.may_have_leader = is_registered && (has_majority(record.settled_voters) ||
                                                has_majority(record.desired.voters));
      if (!state.is_kind(record.app)) return;
      facts.address = codec::exact_group_name(name, *id);
      exported.id = *id;
    });
    if (!is_alone) return {error_code::refused, name + " cannot be saved by itself", {}};
    if (!shard.id.is_none()) return {};
    // The directory lists a group only some time after a program has added it.
    if (codec::is_valid_group_name(name)) {
      shard = {name, codec::stored_id_of(name), views_.reached_among(views_.calls_.reached())};
      facts.may_have_leader = is_registered;
    } else {
      exported.outcome = job_outcome::removed;
    }
    return {};
  }

  /// Waiting does not help a group whose replicas are all impaired, as by a suspended processor.
  error pass_over_impaired() {
    std::vector<std::uint64_t> ids;
    for (std::size_t i = 0; i < shards_.size(); ++i) {
      if (facts_[i].is_suspect && facts_[i].may_have_leader) ids.push_back(shards_[i].id.value());
    }
    if (ids.empty()) return {};
    const auto seen = views_.ask_for_replicas(ids);
    if (!seen) return seen.error();
    for (std::size_t i = 0; i < shards_.size(); ++i) {
      const auto* const replicas = placement::lookup(*seen, shards_[i].id.value());
      if (replicas != nullptr &&
          std::ranges::all_of(*replicas, &groups::seen_replica::is_impaired)) {
        facts_[i].may_have_leader = false;
      }
    }
    return {};
  }

  [[nodiscard]] bool has_majority(const placement::node_list& voters) const {
    return 2 * views_.reached_among(voters).size() > voters.size();
  }

  /// Leaves candidates only to the groups for which that succeeds.
  void read_commit_indexes(std::chrono::milliseconds patience) {
    std::vector<std::size_t> open;
    for (std::size_t i = 0; i < shards_.size(); ++i) {
      if (facts_[i].may_have_leader) open.push_back(i);
    }
    // A read fails at once if its leader does, although the next one is about to be elected.
    const auto end = std::chrono::steady_clock::now() + patience;
    for (auto left = patience; !open.empty() && left.count() > 0;) {
      std::map<std::size_t, groups::awaited<troupe::result>> reads;
      for (const auto i : std::exchange(open, {})) {
        parts_.backend->barrier(facts_[i].address, left, reads[i].taker());
      }
      for (auto& [i, read] : reads) {
        const auto found =
            read.wait(raft::unexpected(groups::no_response()), left + single_group_patience);
        facts_[i].knows_commit = found.has_value();
        if (found) shards_[i].held_at = found->index;
        if (!found && groups::may_pass(found.error())) open.push_back(i);
      }
      if (!open.empty()) std::this_thread::sleep_for(between_reads);
      left = std::chrono::floor<std::chrono::milliseconds>(end - std::chrono::steady_clock::now());
    }
    for (const auto i : open) result.groups[i].was_awaited_in_vain = true;
    for (std::size_t i = 0; i < shards_.size(); ++i) {
      if (!facts_[i].knows_commit) shards_[i].candidates.clear();
    }
  }

  /// Gives each group that is not pinned yet its best replica as the only candidate.
  error choose_best_replicas() {
    std::vector<std::uint64_t> ids;
    for (std::size_t i = 0; i < shards_.size(); ++i) {
      if (is_open(i)) ids.push_back(shards_[i].id.value());
    }
    if (ids.empty()) return {};
    const auto seen = views_.ask_for_replicas(ids);
    if (!seen) return seen.error();
    for (std::size_t i = 0; i < shards_.size(); ++i) {
      const auto* const replicas = placement::lookup(*seen, shards_[i].id.value());
      if (replicas != nullptr && is_open(i)) choose(i, *replicas);
    }
    return {};
  }

  void choose(std::size_t i, const std::vector<groups::seen_replica>& replicas) {
    auto source = groups::best_source(replicas);
    const auto& best = replicas[source.replica];
    auto& shard = shards_[i];
    const bool is_complete = facts_[i].knows_commit && best.applied >= shard.held_at.value() &&
                             !best.is_wrong && !best.is_disputed;
    shard.candidates = {raft::node_id{best.node}};
    shard.held_at = raft::log_index{best.applied};
    shard.may_be_impaired = true;
    if (is_complete || source.warning.empty()) return;
    result.groups[i].outcome = job_outcome::warned;
    result.groups[i].message = std::move(source.warning);
  }

  /// A removal takes a group's leader and its replicas one by one.
  void note_removals(std::chrono::milliseconds patience) {
    const auto is_in_trouble = [](const group_export& group) { return !group.message.empty(); };
    if (!result.is_directory_current || std::ranges::none_of(result.groups, is_in_trouble)) return;
    static_cast<void>(catch_up(patience));
    parts_.cluster->read([&](const placement::directory& state) {
      for (std::size_t i = 0; i < shards_.size(); ++i) {
        const bool is_of_kind = facts_[i].address != shards_[i].name;
        if (is_of_kind && is_in_trouble(result.groups[i]) &&
            !state.groups.contains(shards_[i].id)) {
          result.groups[i] = {job_outcome::removed};
        }
      }
    });
  }

  const app_views& views_;
  const node::internals& parts_;
  // By position, like `result.groups`.
  std::vector<wanted_shard> shards_;
  std::vector<member_facts> facts_;
};

raft::expected<group_exports, error> app_views::pin_groups(const std::vector<std::string>& names,
                                                           const leader_wait& wait) const {
  batch all(*this);
  auto why = all.pin(names, wait);
  if (why.code == error_code::ok) return std::move(all.result);
  drop(all.result.view);
  return raft::unexpected(std::move(why));
}

std::set<std::string> app_views::await_leaders(const std::vector<std::string>& names,
                                               const leader_wait& wait) const {
  batch all(*this);
  static_cast<void>(all.ask_leaders(names, wait));  // pin_groups() reports such an error
  std::set<std::string> in_vain;
  for (std::size_t i = 0; i < all.result.groups.size(); ++i) {
    if (all.result.groups[i].was_awaited_in_vain) in_vain.insert(names[i]);
  }
  return in_vain;
}

error app_views::fetch_first_parts(group_exports& pinned) const {
  bool is_complete = true;
  for (const auto& [holder, numbers] : by_holder(pinned)) {
    const groups::call_message request{
        {{"ask", "first_parts"}, {"view", pinned.view}, {"shards", numbers}}};
    const auto reply = calls_.start(holder, request).wait();
    if (!reply) return reply.error();
    pinned.uses_channels |= reply->fields.contains("uses_channels");
    std::size_t at = 0;
    for (const auto i : numbers) {
      auto& parts = pinned.groups[i].parts;
      for (const std::size_t size : reply->fields.at(std::to_string(i))) {
        parts.push_back(reply->bytes.substr(std::exchange(at, at + size), size));
      }
      is_complete = is_complete && !parts.empty() && is_last_part(parts.back());
    }
  }
  if (is_complete) drop(std::exchange(pinned.view, {}));
  return {};
}

raft::expected<group_exports, error> app_views::export_groups(
    const std::vector<std::string>& names, std::chrono::milliseconds patience) const {
  auto pinned = pin_groups(names, {patience});
  if (!pinned) return pinned;
  auto why = fetch_first_parts(*pinned);
  if (why.code == error_code::ok) return pinned;
  drop(pinned->view);
  return raft::unexpected(std::move(why));
}

error app_views::fetch_channels_from(raft::node_id holder, const std::string& view,
                                     std::vector<std::size_t> shards,
                                     std::vector<actors::saved_channels>& saved) const {
  for (std::string from; !shards.empty();) {
    const groups::call_message request{
        {{"ask", "channel_pages"}, {"view", view}, {"shards", shards}}, from};
    const auto reply = calls_.start(holder, request).wait();
    if (!reply) return reply.error();
    std::size_t at = 0;
    std::size_t complete = 0;
    for (const std::size_t size : reply->fields.at("sizes")) {
      auto page = codec::decode_channel_page(
          std::string_view(reply->bytes).substr(std::exchange(at, at + size), size));
      if (!page) return {error_code::refused, "a page of channels is malformed", {}};
      auto& group = saved.at(shards.at(complete));
      group.summary = page->summary;
      std::ranges::move((*page).outgoing, std::back_inserter(group.outgoing));
      std::ranges::move((*page).incoming, std::back_inserter(group.incoming));
      from = page->next;
      if (from.empty()) ++complete;
    }
    shards.erase(shards.begin(), shards.begin() + static_cast<std::ptrdiff_t>(complete));
  }
  return {};
}

raft::expected<std::vector<actors::saved_channels>, error> app_views::fetch_channels(
    const std::vector<std::string>& names, const group_exports& pinned) const {
  std::vector<actors::saved_channels> saved(names.size());
  for (const auto& [holder, numbers] : by_holder(pinned)) {
    for (const auto i : numbers) {
      const auto id = pinned.groups[i].id;
      saved[i] = {names[i], codec::tenant_id_of(id.is_none() ? codec::stored_id_of(names[i]) : id)};
    }
    auto why = fetch_channels_from(holder, pinned.view, numbers, saved);
    if (why.code != error_code::ok) return raft::unexpected(std::move(why));
  }
  std::erase_if(saved, [](const auto& each) { return each.group.empty(); });
  return saved;
}

bool cluster_uses_channels(node& on) {
  if (!codec::supports(groups::agreed_level(on), codec::feature::channels)) return false;
  groups::awaited<std::map<raft::node_id, groups::call_message>> asked;
  groups::call_connected(on, views_part, {{{"ask", "uses_channels"}, {"view", ""}}},
                         single_group_patience, asked.taker());
  return std::ranges::any_of(asked.wait({}), [](const auto& reply) {
    return reply.second.fields.value("uses_channels", false);
  });
}

raft::expected<std::vector<std::string>, error> app_views::choose_best(
    std::vector<wanted_shard>& shards) const {
  std::vector<std::uint64_t> ids;
  ids.reserve(shards.size());
  for (const auto& shard : shards) ids.push_back(shard.id.value());
  const auto seen = ask_for_replicas(ids);
  if (!seen) return raft::unexpected(seen.error());
  std::vector<std::string> warnings;
  for (auto& shard : shards) {
    auto& warning = warnings.emplace_back(groups::no_replica_warning);
    shard.candidates.clear();
    const auto* const replicas = placement::lookup(*seen, shard.id.value());
    if (replicas == nullptr) continue;
    const auto source = groups::best_source(*replicas);
    const auto& best = (*replicas)[source.replica];
    if (best.applied == 0) continue;
    shard.candidates = {raft::node_id{best.node}};
    shard.held_at = raft::log_index{best.applied};
    shard.may_be_impaired = true;
    warning = source.warning;
  }
  return warnings;
}

// ---- on the nodes that hold the groups
// -----------------------------------------------------------

groups::call_result app_views::first_parts(const std::string& view, const nlohmann::json& shards) {
  groups::call_message reply;
  for (const auto i : shards.get<std::vector<std::uint32_t>>()) {
    auto& sizes = reply.fields[std::to_string(i)] = nlohmann::json::array();
    const auto pinned = local_.find(view, i);
    if (!pinned) return raft::unexpected(lost_view());
    if (pinned->uses_channels()) reply.fields["uses_channels"] = true;
    for (bool is_last = false; !is_last && reply.bytes.size() < first_parts_bytes_max;) {
      const auto part = pinned->part(sizes.size());
      // The caller gets the error, or a part that is too large for this reply, when it asks itself.
      if (!part || part->size() > 2 * codec::backup_frame_bytes) break;
      is_last = is_last_part(*part);
      sizes.push_back(part->size());
      reply.bytes += *part;
    }
  }
  return reply;
}

groups::call_result app_views::channel_pages(const std::string& view, const nlohmann::json& shards,
                                             std::string from) {
  groups::call_message reply;
  auto& sizes = reply.fields["sizes"] = nlohmann::json::array();
  for (auto next = shards.begin();
       next != shards.end() && reply.bytes.size() < first_parts_bytes_max;) {
    const auto pinned = local_.find(view, next->get<std::uint32_t>());
    if (!pinned) return raft::unexpected(lost_view());
    const auto page = pinned->channel_rows(from);
    const auto bytes = codec::encode_channel_page(page);
    sizes.push_back(bytes.size());
    reply.bytes += bytes;
    from = page.next;
    if (from.empty()) ++next;
  }
  return reply;
}

groups::call_result app_views::describe_channel_use() const {
  const auto& parts = node_->inside();
  const bool is_used = std::ranges::any_of(parts.groups->all(), [&](const auto& entry) {
    const auto state = parts.states->pin(entry->id());
    return state && uses_channels(*state);
  });
  return groups::call_message{{{"uses_channels", is_used}}};
}

groups::call_result app_views::describe_stored() const {
  const auto& parts = node_->inside();
  std::set<std::string> fixed;
  for (const auto& group : parts.stored->unregistered()) {
    if (group.stored.app.empty()) fixed.insert(group.stored.name);
  }
  for (const auto& entry : parts.groups->all()) {
    if (entry->is_shard() || entry->is_stand_in()) continue;
    if (entry->id() == placement::directory_group) continue;
    // One that is still being introduced has no data.
    if (parts.facts->nodes->founding_of(entry->id()).is_founded) fixed.insert(entry->name());
  }
  groups::call_message reply{{{"fixed", fixed}}};
  if (!parts.replicas) return reply;
  for (const auto& replica : parts.replicas->unaccounted()) {
    if (replica.is_group_known) continue;
    reply.fields["unknown"][replica.name] = parts.groups->find(replica.id) != nullptr;
  }
  return reply;
}

groups::call_result app_views::describe_replicas(const nlohmann::json& ids) const {
  std::vector<raft::group_id> asked;
  for (const auto id : ids.get<std::set<std::uint64_t>>()) asked.emplace_back(id);
  groups::call_message reply;
  // The logs come first: each write that was acknowledged before is in a majority of them.
  for (const auto& [id, status] : groups::local_statuses(*node_, asked)) {
    reply.fields[to_string(id) + "#"] = describe_replica(status, status.core.last);
  }
  for (const auto& group : node_->inside().stored->unregistered()) {
    if (!std::ranges::binary_search(asked, group.id)) continue;
    reply.fields[to_string(group.id) + "#"] = describe_replica(group.stored, group.last_command);
  }
  for (const auto id : asked) {
    const auto state = node_->inside().states->pin(id);
    if (state) reply.fields[to_string(id)] = state->point.index.value();
  }
  return reply;
}

}  // namespace troupe::durable
