// troupectl group pin, unpin, skip, set-aside and keep:
// docs/how-to/troubleshoot.md#faulty-processors.
#include <cstdint>
#include <string>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/placement/placed_groups.hpp"

namespace troupe::apps {
namespace {

struct control_arguments {
  std::string group;
  std::uint32_t version = 0;
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  std::uint64_t node = 0;
  bool is_forced = false;
};

raft::expected<nlohmann::json, failure> send_control(session& s, const std::string& group,
                                                     const char* action,
                                                     const nlohmann::json& body) {
  return send_for_json(s, {"POST",
                           group_target(group) + "/" + action,
                           body.dump(),
                           {{"Content-Type", "application/json"}}});
}

outcome post_control(session& s, const std::string& group, const char* action,
                     const nlohmann::json& body, const std::string& done) {
  const auto answer = send_control(s, group, action, body);
  if (!answer) return raft::unexpected<failure>(answer.error());
  return report(s, *answer, "group " + group + ": " + done);
}

/// The name of an app with several shards, or of a kind, stands for all its groups.
outcome post_to_all(session& s, const std::string& name, const char* action,
                    const nlohmann::json& body, const std::string& done) {
  auto posted = post_control(s, name, action, body, done);
  if (posted || posted.error().code != "unknown_group") return posted;
  const auto placement = read_placement(s);
  if (placement.is_null()) return posted;
  nlohmann::json accepted;
  for (const auto& shard : placement.at("groups")) {
    if (shard.at("app") != name) continue;
    const auto answer = send_control(s, shard.at("name"), action, body);
    if (!answer && answer.error().code == "unknown_group") continue;  // removed meanwhile
    if (!answer) {
      auto failed = answer.error();
      failed.message = cell(shard.at("name")) + ": " + failed.message + ". Repeat the command";
      return raft::unexpected(std::move(failed));
    }
    accepted = *answer;
  }
  return accepted.is_null() ? posted : report(s, accepted, "app " + name + ": " + done);
}

outcome pin_version(session& s, const control_arguments& a) {
  const auto done = a.version == 0
                        ? "not pinned; the highest version that all nodes support becomes active. "
                          "In a worker app, the next new version does, and older workers exit"
                        : "no version above " + std::to_string(a.version) + " becomes active";
  return post_to_all(s, a.group, "pin", {{"version", a.version}}, done);
}

outcome reset_group_time(session& s, const control_arguments& a) {
  return post_to_all(s, a.group, "reset-time", nlohmann::json::object(), "the time is reset");
}

outcome skip_entry(session& s, const control_arguments& a) {
  nlohmann::json body{{"index", a.index}, {"term", a.term}};
  if (a.is_forced) body["force"] = true;
  return post_control(s, a.group, "skip", body,
                      "continues past entry " + std::to_string(a.index) +
                          "\nit is skipped unless a replica had applied it; in that case the "
                          "suspended replicas are rebuilt");
}

outcome set_aside(session& s, const control_arguments& a) {
  nlohmann::json body{{"force", a.is_forced}};
  if (a.index == 0) {
    return post_control(s, a.group, "set-aside", body,
                        "the actor's queries are rejected until it is resumed");
  }
  body.update({{"index", a.index}, {"term", a.term}});
  return post_control(s, a.group, "set-aside", body,
                      "continues past entry " + std::to_string(a.index) +
                          "\nunless a replica had applied it, the actor is paused; see: troupectl "
                          "app paused " +
                          a.group.substr(0, a.group.find(':')));
}

outcome keep_replica(session& s, const control_arguments& a) {
  return post_control(s, a.group, "keep", {{"node", a.node}},
                      "the other replicas are rebuilt from node " + std::to_string(a.node));
}

}  // namespace

void add_control_commands(CLI::App& group, command& selected) {
  const auto add = [&](const char* name, const char* help,
                       outcome (*run)(session&, const control_arguments&)) {
    auto added = add_command(group, name, help, selected, run);
    added.first->add_option("group", added.second->group, "name of the group")->required();
    return added;
  };
  const auto [pin, pinned] =
      add("pin", "prevent a group, or all shards of an app, from activating a newer version",
          pin_version);
  pin->add_option("version", pinned->version, "the highest version that may become active")
      ->required()
      ->check(CLI::Range(std::uint32_t{1}, UINT32_MAX));
  add("unpin", "allow a group or app to activate newer versions again", pin_version);
  add("reset-time", "set a timed group, or all groups of a kind, back to cluster time",
      reset_group_time);
  pin->footer("A pin holds a whole app, so one tenant cannot stay on another version.");

  const auto [skip, skipped] = add(
      "skip", "discard a command that crashes or runs out of memory, on every replica", skip_entry);
  skip->add_option("--index", skipped->index, "log index of the entry, as shown by doctor")
      ->required();
  skip->add_option("--term", skipped->term, "term of the entry, as shown by doctor")->required();
  const auto* const force_help =
      "do not wait for a lost node; this may undo writes that it acknowledged";
  skip->add_flag("--force", skipped->is_forced, force_help);
  skip->footer(
      "First stops every replica at the entry. If one has applied it, nothing is\n"
      "skipped, and the others are rebuilt from it. The command is rejected while a\n"
      "node that may have applied it is down; for a command that ran out of memory,\n"
      "that is any node. The others then make no further attempt until you repeat it\n"
      "or restart them.\n\n"
      "In an app, one entry may run up to 256 handlers, and all of them fail. Calls\n"
      "get an error, and messages, timers and effect results become dead letters.\n"
      "Retry only the harmless ones: the faulty one would crash the nodes again.");

  const auto [aside, at] =
      add("set-aside", "pause the actor whose handler hangs or crashes, and resume its shard",
          set_aside);
  auto* index = aside->add_option("--index", at->index,
                                  "log index of the entry, as shown by doctor; none for a query");
  auto* term = aside->add_option("--term", at->term, "term of the entry, as shown by doctor");
  index->check(CLI::PositiveNumber)->needs(term);
  term->needs(index);
  aside->add_flag("--force", at->is_forced, force_help);
  aside->footer(
      "First stops every replica at the entry, as skip does. A replica that is far\n"
      "behind may hang or crash there once more, and doctor then prints the command\n"
      "again. It also does if another actor has the same fault. An actor's migrate\n"
      "counts as part of the handler that follows it.\n\n"
      "Without --index, the running nodes reject the queries of the actor whose query\n"
      "hangs. A node does that by itself after two crashes in them, and reports\n"
      "faulty_query until its program changes or you run \"actor resume\".");

  const auto [keep, kept] =
      add("keep", "resolve diverged replicas: keep one and discard the others", keep_replica);
  keep->add_option("--node", kept->node, "id of the node whose replica is kept")->required();
}

}  // namespace troupe::apps
