// What the query `steps` says about a run's end: which work is undone or kept, whose error the run
// has, and whether it can be retried.
#include <nlohmann/json.hpp>
#include <string>

#include "durable/encoding/json.hpp"
#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test::step_work {

nlohmann::json explained(scripted_cluster& c, const std::string& key = "r") {
  const durable::shard_query query = durable::actor_query{{"scripted", key}, "steps", "\x80"};
  const auto read = c.sim.await(c.sim.shard_group(0).query(durable::encode(query)));
  const auto reply = durable::decode_reply<durable::call_reply>(read.value().data.view()).value();
  const auto defined = scripted_app<scripted>().definition().value();
  const auto& type = defined->schema.actors.at("scripted").handlers.at("steps").result;
  durable::json_form form;
  form.explains_run = true;
  return nlohmann::json::parse(
      durable::value_to_json(defined->schema, type, reply.value, durable::json_output_bytes_max,
                             form)
          .value());
}

/// For each step its `work`, the step that it undoes or cleans up, or a dash.
std::string marks(scripted_cluster& c, const std::string& key = "r") {
  const auto page = explained(c, key);
  std::string all;
  for (const auto& step : page.at("steps")) {
    const auto earlier = step.value("undoes", step.value("cleans_up", 0));
    all += (earlier == 0 ? step.value("work", "-") : std::to_string(earlier)) + ' ';
  }
  return all;
}

TEST_CASE("the steps of a failed run say which work is undone and which is kept") {
  scripted_cluster c(
      [](workflow& w, const job& input) -> std::string {
        if (input.text == "ship") return w.effect(echo{"ship"}).get();
        w.effect(echo{"charge"}).undo(echo{"refund"}).get();
        w.effect(echo{"deposit"}).get();
        if (input.text == "pack") return "packed";
        w.effect(echo{"lock"}).cleanup(echo{"unlock"}).get();
        w.child<scripted>("shipping", job{"ship"}).get();
        w.child<scripted>("packing", job{"pack"}).get();
        w.detached_child<scripted>("detached", job{"ship"}).get();
        return w.effect(echo{"declined"}).get();
      },
      8);
  REQUIRE(c.start_and_end() == "failed: no funds");
  CHECK(marks(c) == "undone kept cleaned_up kept in_child kept - - 5 3 1 ");
  CHECK(marks(c, "packing") == "undone kept - 1 ");
  CHECK(marks(c, "shipping") == "- ");
  CHECK(c.steps().steps.size() == 11);
}

TEST_CASE("a step is not undone until its undo step has completed") {
  scripted_cluster c(
      [](workflow& w, const job&) {
        w.effect(echo{"deposit"}).get();
        w.effect(echo{"charge"}).undo(echo{"refund"}).get();
        return w.effect(echo{"declined"}).get();
      },
      8);
  c.down.insert("refund");
  REQUIRE_THAT(c.start_and_end(), Catch::StartsWith("stuck"));
  CHECK(marks(c) == "- undo_unfinished - - 2 ");
  REQUIRE(c.control(durable::actor_action::terminate_run).empty());
  CHECK(marks(c) == "kept undo_unfinished - - 2 ");
}

TEST_CASE("a run names the child whose error it has, and only the parent can be retried") {
  scripted_cluster c(
      [](workflow& w, const job& input) -> std::string {
        if (input.text == "child") return w.effect(echo{"declined"}).get();
        return w.child<scripted>("c", job{"child"}).get();
      },
      8);
  REQUIRE(c.start_and_end() == "failed: no funds");
  CHECK(explained(c).at("error_from") == "scripted/c");
  CHECK(explained(c).at("can_retry") == true);
  const auto child = explained(c, "c");
  CHECK(child.at("parent") == "scripted/r");
  CHECK_FALSE(child.contains("error_from"));
  CHECK_FALSE(child.contains("can_retry"));
}

TEST_CASE("a run's timer cannot be cancelled, and a cancelled run offers no retry") {
  scripted_cluster c(
      [](workflow& w, const job&) -> std::string {
        w.sleep(1h).get();
        return "done";
      },
      8);
  c.send(job{});
  CHECK_THAT(c.control(durable::actor_action::cancel_timer), Contains("would never wake"));
  c.send(workflow::cancel{});
  REQUIRE(c.end() == "failed: the run was cancelled");
  CHECK_FALSE(explained(c).contains("can_retry"));
}

}  // namespace troupe::workflow_test::step_work
