// The remedies for the problems of replicas.
#include "groups/group_problem.hpp"
#include "tests/cluster/health/surveys.hpp"

namespace troupe::health::testing {

using Catch::Contains;

TEST_CASE("a handler that hangs or crashes is named, with the command that sets its actor aside") {
  const auto kind = GENERATE(as<std::string>{}, "stuck", "suspended");
  const auto index = GENERATE(as<std::uint64_t>{}, 7, 0);
  auto seen = placed();
  seen.nodes[1].replicas["shop:0"].problems = {
      {kind, "why in handler add of actor t/k. Advice", raft::log_index{index}, raft::term{2}}};
  const std::string entry = index == 0 ? "" : " --index 7 --term 2";
  CHECK_THAT(only_finding(seen), Contains("in handler add of actor t/k") && !Contains("skip") &&
                                     Contains(": troupectl group set-aside shop:0" + entry + ";"));
}

TEST_CASE("a command that gives up a replica's data is never the first that is offered") {
  const auto kind = GENERATE(as<std::string>{}, "conflict", "no_majority", "suspended");
  auto seen = healthy();
  seen.nodes[1].replicas["a"].problems = {{kind, "why", raft::log_index{1'000'000}}};
  const auto text = diagnose(seen).findings.at(0).remedy.text;
  REQUIRE(text.find("troupectl ") != text.rfind("troupectl "));
  CHECK_THAT(text.substr(text.find("troupectl ")), Catch::StartsWith("troupectl group show a;"));
}

TEST_CASE("a group without a majority has a way out even if a node does not return") {
  auto seen = healthy();
  seen.nodes.pop_back();
  for (auto& node : seen.nodes) node.replicas["a"].problems = {{"no_majority", "why"}};
  std::string advice;
  for (const auto& found : diagnose(seen).findings) advice += found.remedy.text + '\n';
  CHECK_THAT(advice, Contains("another replica may make a majority") &&
                         Contains(": troupectl group keep a --node 1"));
}

}  // namespace troupe::health::testing
