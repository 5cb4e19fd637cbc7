// troupectl member replace: re-adds a node that lost its data. The node may be started before or
// after the command.
#include <algorithm>
#include <iostream>
#include <map>
#include <thread>

#include "apps/ctl/group_change.hpp"
#include "apps/ctl/group_problems.hpp"
#include "apps/ctl/placement/node_changes.hpp"
#include "codec/address.hpp"
#include "codec/same_address.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

constexpr std::chrono::milliseconds poll_interval{200};
constexpr std::chrono::milliseconds response_timeout{2'000};

struct replace_arguments {
  std::uint64_t id = 0;
  std::string address;
  std::vector<std::string> ignored;
};

/// The node's status in each group.
using presences = std::map<std::string, presence>;
/// A log index per group.
using indexes = std::map<std::string, std::uint64_t>;

class replacement {
 public:
  replacement(session& s, replace_arguments given)
      : session_(s), given_(std::move(given)), node_name_("node " + std::to_string(given_.id)) {}

  outcome run() {
    // The node is removed first, so its address must not turn out to be wrong afterwards.
    if (!given_.address.empty() && !codec::split_address(given_.address)) {
      return fail(exit_usage, "the address " + given_.address + " is not HOST:PORT");
    }
    if (auto checked = check_peer_address(session_, given_.address); !checked) return checked;
    const auto groups = member_groups(session_, {});
    if (!groups) return raft::unexpected<failure>(groups.error());
    if (auto checked = check_no_unregistered(session_, given_.ignored); !checked) return checked;
    if (groups->is_placed) {
      return replace_placed_node(session_, given_.id, given_.address, given_.ignored);
    }
    groups_ = *groups;
    auto found = ask_all(groups->without_shards());
    if (!found) return raft::unexpected<failure>(found.error());
    if (is_complete(*found)) return finish(*found, "nothing to do: " + node_name_ + " is a voter");
    if (given_.address.empty()) {
      return fail(exit_usage,
                  node_name_ + " is no longer in any group: pass its address as HOST:PORT");
    }
    for (const auto& [id, address] : others_) {
      if (!codec::is_same_address(address, given_.address)) continue;
      return fail(exit_refused, given_.address + " is the address of node " + std::to_string(id) +
                                    "; give each node its own. Nothing was changed");
    }
    // Remove it from all groups first: until then, peers expect its old data directory.
    if (!is_admitted(*found)) {
      const member_changes removal{{member_op::remove, given_.id, {}, false}};
      if (auto checked = check_all_groups(session_, removal, {}); !checked) return checked;
      if (auto done = remove_from_each(*found); !done) return done;
      if (auto done = follow(removal.front(), {removal.front()}); !done) return done;
      await_removal(session_, given_.id);
    }
    if (auto done = add_to_each(*found); !done) return done;
    return wait(groups->without_shards());
  }

 private:
  static bool is_complete(const presences& found) {
    return std::all_of(found.begin(), found.end(),
                       [](const auto& each) { return each.second == presence::voting; });
  }

  static bool has_any(const presences& found, presence what) {
    return std::any_of(found.begin(), found.end(),
                       [what](const auto& each) { return each.second == what; });
  }

  /// Once one group has admitted the node, the others will too. The exception is a group in which
  /// it is still the old voter: a leader that joined later accepts it, but every node that knew its
  /// old data rejects it.
  static bool is_admitted(const presences& found) {
    const bool is_somewhere =
        has_any(found, presence::voting) || has_any(found, presence::receiving);
    return is_somewhere && !has_any(found, presence::gone);
  }

  static outcome fail(int exit_code, std::string why) {
    return raft::unexpected<failure>({exit_code, std::move(why)});
  }

  /// The node's status in each group, after appending an entry that every live member must receive.
  raft::expected<presences, failure> ask_all(const std::vector<std::string>& groups) {
    for (const auto& group : groups) {
      const auto asked =
          change_group(session_, group, {{member_op::update, given_.id, {}, false}}, {});
      if (asked || asked.error().code == "unknown_peer") continue;
      return raft::unexpected<failure>(
          {asked.error().exit_code, group + ": " + asked.error().message});
    }
    indexes newest;
    const auto begin = cluster_client::clock::now();
    for (;;) {
      auto found = poll(groups, newest);
      const bool is_clear =
          found && !has_any(*found, presence::silent) && !has_any(*found, presence::gone);
      if (is_clear || cluster_client::clock::now() > begin + response_timeout) return found;
      std::this_thread::sleep_for(poll_interval);
    }
  }

  /// `wanted`: per group, the index that the member must have reached; defaults to the leader's
  /// last index.
  raft::expected<presences, failure> poll(const std::vector<std::string>& groups, indexes& wanted) {
    presences found;
    for (const auto& group : groups) {
      const auto view = best_view(session_, group_target(group) + "/members");
      if (!view) return raft::unexpected<failure>(view.error());
      const auto& leader = view->at("leader");
      if (!leader.is_null() && leader.at("id") == given_.id) {
        found[group] = is_settled(*view) ? presence::voting : presence::receiving;
        continue;
      }
      if (view->at("role") != "leader") {
        return raft::unexpected<failure>(
            {exit_unreachable, group +
                                   ": its leader is not among the endpoints, and only the leader "
                                   "knows the status of " +
                                   node_name_});
      }
      const auto index = wanted.try_emplace(group, last_of(*view)).first->second;
      found[group] = presence_of(*view, given_.id, index);
      for (const auto& member : view->at("members")) {
        const bool is_it = member.at("id") == given_.id;
        if (is_it && given_.address.empty()) given_.address = member.at("address");
        if (!is_it) others_[member.at("id").get<std::uint64_t>()] = cell(member.at("address"));
      }
    }
    return found;
  }

  outcome remove_from_each(presences& found) {
    for (auto& [group, has] : found) {
      if (has == presence::none) continue;
      if (auto done = change(group, {member_op::remove, given_.id, {}, false}); !done) return done;
      has = presence::none;
    }
    return {};
  }

  outcome add_to_each(const presences& found) {
    bool is_somewhere = is_admitted(found);
    for (const auto& [group, has] : found) {
      // A learner is added again, which makes it a voter once it has caught up.
      if (has != presence::none && has != presence::receiving) continue;
      auto done = add_at(group, given_.address);
      if (is_somewhere && is_rejected(done)) done = add_where_known(group, done);
      if (!done) return done;
      is_somewhere = true;
    }
    return {};
  }

  static bool is_rejected(const outcome& done) {
    return !done && done.error().exit_code == exit_refused;
  }

  /// Once one group has admitted the node, it advertises its own address, and a leader that has
  /// received it rejects the address that the node was added with.
  outcome add_where_known(const std::string& group, outcome done) {
    for (const auto& endpoint : session_.client.endpoints()) {
      const auto known = address_known_at(session_, endpoint, given_.id);
      if (!known.empty()) done = add_at(group, known);
      if (!is_rejected(done)) break;
    }
    return done;
  }

  outcome add_at(const std::string& group, const std::string& address) {
    return change(group, {member_op::add, given_.id, address, true});
  }

  outcome change(const std::string& group, const member_change& wanted) {
    const auto done = change_group(session_, group, {wanted}, {});
    if (!done) return fail(done.error().exit_code, group + ": " + done.error().message);
    return {};
  }

  /// From here on, the operator only has to start the node.
  outcome wait(const std::vector<std::string>& groups) {
    const auto begin = cluster_client::clock::now();
    presences found;
    presences printed;
    // A re-added member has no entries until it responds.
    indexes first;
    for (const auto& group : groups) first[group] = 1;
    for (auto now = begin; now < begin + session_.client.timeout();
         now = cluster_client::clock::now()) {
      if (auto seen = poll(groups, first)) found = std::move(*seen);
      for (const auto& [group, has] : found) {
        const bool is_there = has == presence::receiving || has == presence::voting;
        // A node that is already running takes a moment to be admitted.
        if (!is_there && now < begin + response_timeout) continue;
        const auto [before, is_first] = printed.try_emplace(group, has);
        if (is_first || std::exchange(before->second, has) != has) print_progress(group, has);
      }
      if (!found.empty() && is_complete(found)) return finish(found, {});
      std::this_thread::sleep_for(poll_interval);
    }
    static_cast<void>(report(found, {}));
    return fail(exit_unreachable,
                node_name_ +
                    " is not yet a voter in every group. It is promoted "
                    "automatically once it has caught up; see \"troupectl member list\"");
  }

  /// Waits until the shards have `goal`, and takes `steps` in each that does not follow.
  outcome follow(const member_change& goal, const member_changes& steps) {
    if (!groups_.shards_follow) return {};
    const auto differing = await_shards(session_, {goal});
    if (!differing) return raft::unexpected<failure>(differing.error());
    for (const auto& shard : *differing) {
      for (const auto& step : steps) {
        const auto done = change_group(session_, shard, {step}, {});
        if (done || done.error().code == "unknown_group") continue;
        return fail(done.error().exit_code, shard + ": " + done.error().message);
      }
    }
    return {};
  }

  /// The node votes in the groups that were `found`, so only the shards are left.
  outcome finish(presences found, const std::string& text) {
    if (!groups_.shards_follow) return report(found, text);
    const member_change promotion{member_op::promote, given_.id, {}, false};
    auto followed = follow(promotion, {{member_op::add, given_.id, address(), false}, promotion});
    for (const auto& shard : groups_.shards) {
      found[shard] = followed ? presence::voting : presence::receiving;
      if (followed && text.empty()) print_progress(shard, presence::voting);
    }
    static_cast<void>(report(found, followed ? text : ""));
    return followed;
  }

  /// As the node advertises it, because a leader that knows that address rejects any other.
  [[nodiscard]] std::string address() const {
    for (const auto& endpoint : session_.client.endpoints()) {
      auto known = address_known_at(session_, endpoint, given_.id);
      if (!known.empty()) return known;
    }
    return given_.address;
  }

  void print_progress(const std::string& group, presence has) const {
    if (session_.output == output_format::json) return;
    std::cout << group << ": ";
    switch (has) {
      case presence::none:
      case presence::silent:
      case presence::gone:
        std::cout << "waiting for " << node_name_ << " to connect from " << given_.address
                  << ": start it with an empty data directory and --join";
        break;
      case presence::receiving:
        std::cout << node_name_ << " is receiving the data";
        break;
      case presence::voting:
        std::cout << node_name_ << " is a voter";
        break;
    }
    std::cout << std::endl;
  }

  [[nodiscard]] outcome report(const presences& found, const std::string& text) const {
    if (session_.output != output_format::json) {
      if (!text.empty()) std::cout << text << '\n';
      return {};
    }
    auto groups = json::array();
    for (const auto& [group, has] : found) {
      groups.push_back({{"group", group}, {"votes", has == presence::voting}});
    }
    std::cout << json{{"groups", groups}} << '\n';
    return {};
  }

  session& session_;
  replace_arguments given_;
  std::string node_name_;
  meant_groups groups_;
  std::map<std::uint64_t, std::string> others_;  ///< the peer addresses of the other members
};

}  // namespace

void add_replace_command(CLI::App& member, command& selected) {
  const auto given = std::make_shared<replace_arguments>();
  auto* app = member.add_subcommand(
      "replace", "re-add a node that lost its data and wait until it is a voter");
  app->add_option("id", given->id, "id of the node")
      ->required()
      ->check(CLI::Range(std::uint64_t{1}, (std::uint64_t{1} << 63U) - 1));
  app->add_option("address", given->address,
                  "its peer address, host:port (default: the previous one)");
  add_ignore_option(*app, given->ignored);
  app->callback([&selected, given] {
    selected = [given](session& s) { return replacement(s, *given).run(); };
  });
}

}  // namespace troupe::apps
