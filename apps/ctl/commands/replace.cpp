// troupectl member replace: gives a node that lost its data its place back, whichever is there
// first, the command or the node.
#include <algorithm>
#include <iostream>
#include <map>
#include <thread>

#include "apps/ctl/group_change.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

constexpr std::chrono::milliseconds pause_between_looks{200};
constexpr std::chrono::milliseconds time_to_answer{2'000};

struct replace_arguments {
  std::uint64_t id = 0;
  std::string address;
};

/// What each group has of the node.
using presences = std::map<std::string, presence>;
/// An entry of each group's log.
using indexes = std::map<std::string, std::uint64_t>;

class replacement {
 public:
  replacement(session& s, replace_arguments given)
      : session_(s), given_(std::move(given)), who_("node " + std::to_string(given_.id)) {}

  outcome carry_out() {
    const auto groups = groups_meant(session_, {});
    if (!groups) return raft::unexpected<failure>(groups.error());
    auto found = ask_all(*groups);
    if (!found) return raft::unexpected<failure>(found.error());
    if (is_complete(*found)) return report(*found, "nothing to do: " + who_ + " votes");
    if (given_.address.empty()) {
      return refuse(exit_usage, "no group has " + who_ + " any more: say where it is, HOST:PORT");
    }
    // Out of all groups first: until then its old data directory is the one that counts.
    if (!is_let_in(*found)) {
      const member_changes removal{{member_op::remove, given_.id, {}, false}};
      if (auto checked = check_all_groups(session_, removal, {}); !checked) return checked;
      if (auto done = remove_from_each(*found); !done) return done;
      await_removal(session_, given_.id);
    }
    if (auto done = add_to_each(*found); !done) return done;
    return wait(*groups);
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

  /// Where one group has it, the others will. Not where it is a voter from before: a leader that
  /// joined since takes it, and all who knew its old data refuse it.
  static bool is_let_in(const presences& found) {
    const bool is_somewhere =
        has_any(found, presence::voting) || has_any(found, presence::receiving);
    return is_somewhere && !has_any(found, presence::gone);
  }

  static outcome refuse(int exit_code, std::string why) {
    return raft::unexpected<failure>({exit_code, std::move(why)});
  }

  /// What each group has of the node after an entry that everybody who is there has to take.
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
      auto found = look(groups, newest);
      const bool is_clear =
          found && !has_any(*found, presence::silent) && !has_any(*found, presence::gone);
      if (is_clear || cluster_client::clock::now() > begin + time_to_answer) return found;
      std::this_thread::sleep_for(pause_between_looks);
    }
  }

  /// `wanted`: the entry that a group's member has to have; its leader's last one where none is
  /// named yet.
  raft::expected<presences, failure> look(const std::vector<std::string>& groups, indexes& wanted) {
    presences found;
    for (const auto& group : groups) {
      const auto view = best_view(session_, group_target(group) + "/members");
      if (!view) return raft::unexpected<failure>(view.error());
      const auto& leader = view->at("leader");
      if (!leader.is_null() && leader.at("id") == given_.id) {
        found[group] = presence::voting;
        continue;
      }
      if (view->at("role") != "leader") {
        return raft::unexpected<failure>(
            {exit_unreachable, group + ": its leader, who alone knows whether " + who_ +
                                   " is there, is not among the endpoints"});
      }
      const auto index = wanted.try_emplace(group, last_of(*view)).first->second;
      found[group] = presence_of(*view, given_.id, index);
      for (const auto& member : view->at("members")) {
        const bool is_it = member.at("id") == given_.id;
        if (is_it && given_.address.empty()) given_.address = member.at("address");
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
    bool is_somewhere = is_let_in(found);
    for (const auto& [group, has] : found) {
      // A learner is added again, which makes it a voter once it has caught up.
      if (has != presence::none && has != presence::receiving) continue;
      auto done = add_at(group, given_.address);
      if (is_somewhere && is_refused(done)) done = add_where_known(group, done);
      if (!done) return done;
      is_somewhere = true;
    }
    return {};
  }

  static bool is_refused(const outcome& done) {
    return !done && done.error().exit_code == exit_refused;
  }

  /// Once one group has let the node in it says itself where it is, and a leader that has heard
  /// that refuses the address that it was added with.
  outcome add_where_known(const std::string& group, outcome done) {
    for (const auto& endpoint : session_.client.endpoints()) {
      const auto known = address_known_at(session_, endpoint, given_.id);
      if (!known.empty()) done = add_at(group, known);
      if (!is_refused(done)) break;
    }
    return done;
  }

  outcome add_at(const std::string& group, const std::string& address) {
    return change(group, {member_op::add, given_.id, address, true});
  }

  outcome change(const std::string& group, const member_change& wanted) {
    const auto done = change_group(session_, group, {wanted}, {});
    if (!done) return refuse(done.error().exit_code, group + ": " + done.error().message);
    return {};
  }

  /// Nothing is left to be done for the operator but to start the node.
  outcome wait(const std::vector<std::string>& groups) {
    const auto begin = cluster_client::clock::now();
    presences found;
    presences told;
    // Whoever was added anew has nothing until it answers.
    indexes first;
    for (const auto& group : groups) first[group] = 1;
    for (auto now = begin; now < begin + session_.client.timeout();
         now = cluster_client::clock::now()) {
      if (auto seen = look(groups, first)) found = std::move(*seen);
      for (const auto& [group, has] : found) {
        const bool is_there = has == presence::receiving || has == presence::voting;
        // One that runs already takes a moment to be let in.
        if (!is_there && now < begin + time_to_answer) continue;
        const auto [before, is_first] = told.try_emplace(group, has);
        if (is_first || std::exchange(before->second, has) != has) tell(group, has);
      }
      if (!found.empty() && is_complete(found)) return report(found, {});
      std::this_thread::sleep_for(pause_between_looks);
    }
    static_cast<void>(report(found, {}));
    return refuse(exit_unreachable, who_ +
                                        " does not vote everywhere yet. It will by itself, as "
                                        "soon as it has caught up; \"troupectl member list\" "
                                        "shows how far it is");
  }

  void tell(const std::string& group, presence has) const {
    if (session_.output == output_format::json) return;
    std::cout << group << ": ";
    switch (has) {
      case presence::none:
      case presence::silent:
      case presence::gone:
        std::cout << "waits for " << who_ << " to connect from " << given_.address
                  << ": start it with an empty data directory and --join";
        break;
      case presence::receiving:
        std::cout << who_ << " receives the data";
        break;
      case presence::voting:
        std::cout << who_ << " votes";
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
  std::string who_;
};

}  // namespace

void add_replace_command(CLI::App& member, command& selected) {
  const auto given = std::make_shared<replace_arguments>();
  auto* app = member.add_subcommand(
      "replace", "gives a node that lost its data its place back, and waits until it votes");
  app->add_option("id", given->id, "id of the node")
      ->required()
      ->check(CLI::Range(std::uint64_t{1}, (std::uint64_t{1} << 63U) - 1));
  app->add_option("address", given->address,
                  "where peers reach it, host:port (default: where it was)");
  app->callback([&selected, given] {
    selected = [given](session& s) { return replacement(s, *given).carry_out(); };
  });
}

}  // namespace troupe::apps
