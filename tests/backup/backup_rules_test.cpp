// The decisions of a backup and a rescue, without a cluster.
#include <catch2/catch.hpp>

#include "backup/rules/backup_contents.hpp"
#include "backup/rules/renamed_backup.hpp"
#include "backup/rules/rescue_steps.hpp"
#include "codec/group_name.hpp"

namespace troupe::groups::backup_rules_test {
namespace {

using names = std::vector<std::string>;
using raft::node_id;
using enum rescue_action;

const std::string directory(codec::directory_group_name);

backup_survey mixed_cluster() {
  return {{{"crm", 1, 0, true}, {"shop", 2, 3}, {"single", 1}, {"tenant", 0, 1}},
          {"crm", "kv", "old", "single", "tenant:a", "tenant:b"},
          {"old"},
          7};
}

codec::backup_reader::source bytes_of(std::string file) {
  return [file = std::move(file), at = std::size_t{0}](std::size_t bytes) mutable {
    auto piece = file.substr(at, bytes);
    at += piece.size();
    return piece;
  };
}

/// Each group has a note, a channel, a session and a version.
std::string backup_of(const codec::backup_head& head) {
  codec::backup_writer writer;
  auto file = writer.begin(head);
  for (const auto& group : head.groups) {
    file += writer.begin_group({group, raft::log_index{5}, raft::term{1}});
    codec::content_sum sum;
    std::string records;
    for (const codec::backup_record r : {codec::backup_record{'d', "note", group},
                                         {'o', "crokv", "x"},
                                         {'o', "ss1", "x"},
                                         {'o', "version", "2"}}) {
      sum.add(r);
      codec::append_record(records, r);
    }
    file += writer.records(records);
    file += writer.end_group(sum.records(), sum.hash());
  }
  return file + writer.end();
}

/// Nodes 1 and 2 survive, and 3 to 5 are lost.
struct survivors : rescue_facts {
  survivors() {
    surveyed = {node_id{1}, node_id{2}};
    kinds = {"tenant"};
    expected = {"kv"};
  }
  survivors& with(const std::string& group, std::uint64_t node, std::uint64_t last,
                  quorum_state quorum = quorum_state::lost) {
    rescue_view view{node_id{node},
                     quorum,
                     raft::log_index{last},
                     raft::term{1},
                     {node_id{1}, node_id{2}},
                     {node_id{3}, node_id{4}, node_id{5}},
                     "plan"};
    view.applied = view.last_index;
    replicas.push_back({group, view});
    return *this;
  }
  survivors& on_both(const std::string& group, quorum_state quorum) {
    return with(group, 1, 5, quorum).with(group, 2, 7, quorum);
  }
  survivors& healthy() {
    return on_both(directory, quorum_state::present).on_both("kv", quorum_state::present);
  }
};

rescue_view silent_node(std::uint64_t node) {
  rescue_view view;
  view.self = node_id{node};
  return view;
}

/// "GROUP on NODE"
names due_in(const rescue_step& step) {
  names all;
  for (const auto& [group, best] : step.needs.due) {
    all.push_back(group + " on " + to_string(best.self));
  }
  return all;
}

std::string exact(const char* name, std::uint64_t id) {
  return codec::exact_group_name(name, raft::group_id{id});
}

}  // namespace

TEST_CASE("a backup has the selected groups, with shards first and the groups of kinds last") {
  using row = std::tuple<names, names, names>;
  const auto [selection, groups, apps] =
      GENERATE(row{{},
                   {"shop:0", "shop:1", "crm", "kv", "old", "single", "tenant:a", "tenant:b"},
                   {"shop", "crm", "tenant"}},
               row{{"kv"}, {"kv"}, {}}, row{{"single"}, {"single"}, {}},
               row{{"crm"}, {"crm"}, {"crm"}}, row{{"shop"}, {"shop:0", "shop:1"}, {"shop"}},
               row{{"tenant"}, {"tenant:a", "tenant:b"}, {"tenant"}},
               row{{"tenant", "tenant:b"}, {"tenant:a", "tenant:b"}, {"tenant"}},
               row{{"tenant:b", "kv"}, {"kv", "tenant:b"}, {"tenant (part)"}});
  const auto head = backup_contents(mixed_cluster(), selection).value();
  CHECK(head.groups == groups);
  names listed;
  for (const auto& app : head.apps) listed.push_back(app.name + (app.is_partial ? " (part)" : ""));
  CHECK(listed == apps);
  CHECK(head.unregistered == (selection.empty() ? names{"old"} : names{}));
  CHECK(backup_contents(mixed_cluster(), {"kv", "tenant:c"}).error() ==
        "group tenant:c does not exist");
  CHECK_THAT(backup_contents(mixed_cluster(), {"shop:1"}).error(), Catch::Contains("is one shard"));
}

TEST_CASE("a backup without a leader warns unless a majority of the logs has nothing newer") {
  const auto replica = [](std::uint64_t node, std::uint64_t applied, std::uint64_t last) {
    return seen_replica{node, applied, last, last, {1, 2, 3}};
  };
  auto wrong = replica(3, 9, 9);
  wrong.is_wrong = true;
  using row = std::tuple<std::vector<seen_replica>, std::size_t, std::string>;
  for (const auto& [replicas, best, warning] :
       {row{{replica(1, 5, 5), replica(2, 7, 7)}, 1, ""},
        row{{replica(1, 5, 5)}, 0, "too few of its replicas"},
        row{{replica(1, 5, 8), replica(2, 5, 6)}, 0, "log entries 6 to 8"},
        row{{replica(1, 4, 4), replica(2, 9, 9), replica(3, 9, 12)}, 1, ""},
        row{{replica(1, 4, 4), replica(2, 9, 10), replica(3, 9, 12)}, 1, "log entries 10 to 10"},
        row{{replica(2, 9, 9), replica(3, 9, 12)}, 0, "log entries 10 to 12"},
        row{{replica(1, 7, 7), replica(2, 7, 7), wrong}, 0, ""},
        row{{replica(1, 9, 9), replica(2, 9, 9), wrong}, 0, ""},
        row{{wrong}, 0, "its replicas differ"}}) {
    const auto source = best_source(replicas);
    CHECK(source.replica == best);
    CHECK(source.warning.substr(0, warning.empty() ? std::string::npos : warning.size()) ==
          warning);
  }
}

TEST_CASE("a group without a state is left out, with a warning if it may have had one") {
  using enum group_presence;
  const seen_replica starting{.node = 1};
  const seen_replica not_founded{.node = 1, .is_impaired = true};
  const seen_replica suspended{.node = 2, .applied = 4, .is_impaired = true};
  const seen_replica in_conflict{.node = 2, .is_wrong = true, .is_impaired = true};
  const seen_replica only_in_log{.node = 2, .last_command = 3, .is_impaired = true};
  CHECK(presence_of({starting}, true) == present);
  CHECK(presence_of({not_founded, suspended}, true) == present);
  CHECK(presence_of({not_founded}, true) == absent);
  CHECK(presence_of({not_founded}, false) == lost);
  CHECK(presence_of({}, true) == absent);
  CHECK(presence_of({}, false) == lost);
  CHECK(presence_of({not_founded, in_conflict}, true) == lost);
  CHECK(presence_of({only_in_log}, true) == lost);
}

TEST_CASE("a job's report counts every group, and names only a few") {
  job_report report;
  for (int i = 0; i < 20; ++i) {
    report.add("tenant:" + std::to_string(i), job_outcome::failed, "why");
  }
  report.add("tenant:a", job_outcome::done);
  report.add("tenant:b", job_outcome::removed);
  CHECK(report.summary("saved") == "1 group saved, 1 removed meanwhile, 20 failed");
  job_report warned;
  warned.add("t:a", job_outcome::warned, "no majority");
  CHECK(warned.summary("saved") == "1 group saved, 1 of them with a warning");
  CHECK(report.lines(job_outcome::failed).front() == "tenant:0: why");
  CHECK(report.lines(job_outcome::failed).back() == "and 4 more of tenant");
  CHECK(report.groups(job_outcome::failed).size() == 20);
}

TEST_CASE("a backup records the IDs of a kind's groups only from level 8") {
  auto survey = mixed_cluster();
  CHECK_FALSE(backup_contents(survey, {}).value().has_ids);
  survey.level = 8;
  CHECK(backup_contents(survey, {}).value().has_ids);
}

TEST_CASE("a renamed group keeps its data and version, but not its sessions and channels") {
  const auto file = backup_of(backup_contents(mixed_cluster(), {}).value());
  renamed_backup renamed(bytes_of(file), "tenant:a", "tenant:copy");
  REQUIRE(renamed.begin() == "");
  codec::backup_reader reader([&](std::size_t bytes) { return renamed.read(bytes); });
  CHECK(reader.begin().value().groups == names{"tenant:copy"});
  REQUIRE(reader.next_group().value());
  names records;
  const auto keep = [&](const auto& r) { records.push_back(std::string(r.key).append(r.value)); };
  while (reader.next_records(keep).value()) continue;
  CHECK(records == names{"notetenant:a", "version2"});
  CHECK_FALSE(reader.next_group().value());

  renamed_backup cut(bytes_of(file.substr(0, file.size() - 1)), "kv", "other");
  REQUIRE(cut.begin() == "");
  while (!cut.read(100).empty()) continue;
  CHECK_THAT(cut.failure(), Catch::Contains("truncated"));

  for (const auto& [from, to, why] : {std::tuple{"tenant", "tenant:c", "is a kind"},
                                      {"tenant:a", "other:a", "must be tenant:KEY"},
                                      {"tenant:a", "tenant:a", "the same"},
                                      {"tenant:c", "tenant:d", "no group tenant:c"},
                                      {"shop:0", "shop:1", "is an app"},
                                      {"crm", "crm2", "is an app"},
                                      {"kv", "tenant:a", "another fixed group"}}) {
    CHECK_THAT(renamed_backup(bytes_of(file), from, to).begin(), Catch::Contains(why));
  }
}

TEST_CASE("a tenant of an app cannot be renamed", "[tenants]") {
  auto survey = mixed_cluster();
  survey.level = 8;
  std::ranges::find(survey.apps, "tenant", &codec::backup_app::name)->has_tenants = true;
  const auto file = backup_of(backup_contents(survey, {}).value());
  CHECK_THAT(renamed_backup(bytes_of(file), "tenant:a", "tenant:copy").begin(),
             Catch::Contains("is a tenant of an app"));
}

TEST_CASE("a rescue begins with the directory, and then takes each group by its ID") {
  survivors facts;
  facts.on_both("kv", quorum_state::lost);
  // Node 2 has missed a sign-up, and the removal of a tenant whose name is in use again.
  facts.with(exact("tenant:new", 7), 1, 3).with(exact("tenant:a", 8), 2, 9);
  facts.with(exact("tenant:a", 9), 1, 2);
  const auto first = survivors(facts).on_both(directory, quorum_state::lost);
  CHECK(due_in(next_rescue_step(first, {}, {})) == names{directory + " on 2"});

  const auto step = next_rescue_step(facts.on_both(directory, quorum_state::present), {}, {});
  CHECK(step.action == rescue);
  CHECK(due_in(step) == names{"kv on 2", exact("tenant:a", 8) + " on 2",
                              exact("tenant:a", 9) + " on 1", exact("tenant:new", 7) + " on 1"});
  CHECK(step.needs.lost == node_set{node_id{3}, node_id{4}, node_id{5}});
}

TEST_CASE("the trouble of a kind's group stops only its own rescue, and any other stops all") {
  survivors facts;
  facts.healthy()
      .on_both(exact("tenant:a", 7), quorum_state::lost)
      .with(exact("tenant:b", 8), 1, 3);
  facts.replicas.push_back({exact("tenant:b", 8), silent_node(2), "it is being loaded"});
  rescue_history history;
  auto step = next_rescue_step(facts, {}, history);
  CHECK(due_in(step) == names{exact("tenant:a", 7) + " on 2"});

  history.note(step.needs.due, {});
  for (auto& replica : facts.replicas) {
    if (replica.group == exact("tenant:a", 7)) replica.view.quorum = quorum_state::present;
  }
  CHECK(next_rescue_step(facts, {}, history).why == "tenant:a: it does not accept writes yet");
  for (auto& replica : facts.replicas) replica.view.applied = raft::log_index{9};
  CHECK(next_rescue_step(facts, {}, history).why == "tenant:b: node 2: it is being loaded");
  history.has_timed_out = true;
  step = next_rescue_step(facts, {}, history);
  CHECK(step.action == fail);
  CHECK(rescue_outcomes(facts, step.needs, history).summary("rescued") ==
        "1 group rescued, 1 failed");

  survivors fading;
  fading.on_both("kv", quorum_state::fading).on_both(exact("tenant:a", 7), quorum_state::lost);
  CHECK(next_rescue_step(fading, {}, {}).why == "kv: node 1 still has a leader");
}

TEST_CASE("a rescue does not pass over a replica or a group that it cannot see") {
  survivors facts;
  facts.healthy().replicas.push_back(
      {exact("tenant:a", 7), silent_node(2), std::string(unregistered_trouble)});
  CHECK(next_rescue_step(facts, {}, {}).action == done);  // no survivor runs it
  facts.with(exact("tenant:a", 7), 1, 3);
  CHECK_THAT(next_rescue_step(facts, {}, {}).why, Catch::Contains("has not added the kind"));

  survivors empty;
  empty.healthy()
      .with(exact("tenant:b", 8), 1, 0, quorum_state::outside)
      .expected.insert("tenant:b");
  CHECK(next_rescue_step(empty, {}, {}).why == "tenant:b: no survivor is a member with data");

  survivors earlier;  // node 2 may be about to start a replica with a longer log
  CHECK_THAT(next_rescue_step(earlier.healthy().with("tenant:c", 1, 3), {}, {}).why,
             Catch::Contains("reaches node 2"));
}

TEST_CASE("a rescue gives up no node that the operator has not named, and ends after refusals") {
  survivors facts;
  facts.healthy().on_both(exact("tenant:a", 7), quorum_state::lost);
  CHECK(next_rescue_step(facts, {node_set{node_id{3}, node_id{4}}}, {}).why ==
        "tenant:a: node 2 cannot reach node 5");
  rescue_history history;
  for (int attempts = 0; attempts < 5; ++attempts) {
    const auto step = next_rescue_step(facts, {}, history);
    REQUIRE(step.action == rescue);
    history.note(step.needs.due, {{exact("tenant:a", 7), "no"}});
  }
  CHECK(next_rescue_step(facts, {}, history).why == "tenant:a: no");
}

TEST_CASE("without placement, a rescue ends with the removal of the lost nodes") {
  survivors facts;
  rescue_history history;
  CHECK(next_rescue_step(survivors().healthy(), {}, history).action == done);
  facts.on_both(directory, quorum_state::lost).on_both("kv", quorum_state::present);
  history.note(next_rescue_step(facts, {}, history).needs.due, {});
  facts.replicas = survivors().healthy().replicas;
  for (auto& replica : facts.replicas) replica.view.applied = raft::log_index{9};
  CHECK(next_rescue_step(facts, {}, history).action == remove_nodes);
  history.has_removed = true;
  CHECK(next_rescue_step(facts, {}, history).action == done);
}

TEST_CASE("a rescue resumes placement, unless a group still needs one of the options") {
  struct row {
    bool has_unknown;
    bool has_abandoned;
    rescue_decisions decided;
    std::vector<rescue_action> after_reset;
  };
  const node_set lost{node_id{3}, node_id{4}, node_id{5}};
  for (const auto& [has_unknown, has_abandoned, decided, after_reset] :
       {row{false, false, {lost}, {remove_nodes, resume_placement, done}},
        row{true, false, {lost}, {remove_nodes, needs_adopt}},
        row{false, true, {lost}, {remove_nodes, needs_recreate}},
        row{true, true, {lost, true, false}, {remove_nodes, needs_recreate}},
        row{true, true, {lost, false, true}, {remove_nodes, needs_adopt}},
        row{true, true, {lost, true, true}, {remove_nodes, resume_placement, done}}}) {
    survivors facts;
    facts.on_both(directory, quorum_state::present).on_both("kv", quorum_state::lost);
    facts.is_placed = true;
    if (has_unknown) facts.unknown = {"tenant:unknown"};
    if (has_abandoned) facts.without_survivors["shop:0"] = lost;
    rescue_history history;
    CHECK(next_rescue_step(facts, decided, history).action == pause_placement);
    history.has_paused = true;
    CHECK(next_rescue_step(facts, decided, history).action == rescue);
    facts.replicas = survivors().healthy().replicas;
    CHECK(next_rescue_step(facts, decided, history).action == reset_placement);
    history.has_reset = true;
    const auto plan = plan_of(facts, decided, assess_rescue(facts, decided, history));
    history.settled.insert(plan.adopted.begin(), plan.adopted.end());
    history.settled.insert(plan.recreated.begin(), plan.recreated.end());
    for (const auto action : after_reset) {
      CHECK(next_rescue_step(facts, decided, history).action == action);
      (action == remove_nodes ? history.has_removed : history.has_resumed) = true;
    }
  }
}

}  // namespace troupe::groups::backup_rules_test
