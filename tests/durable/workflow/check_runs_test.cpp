// Exported runs of C++ workflows, and their replay by check_runs().
#include "troupe/check_runs.hpp"

#include <fstream>

#include "durable/workers/journal_json.hpp"
#include "tests/durable/workflow/scripted_app.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace troupe::workflow_test {
namespace {

outcome<durable::journal_page> page_of(scripted_cluster& c, const std::string& from = {}) {
  const auto query = durable::query_of({.journal = {{{"scripted", "r"}, from}}});
  const auto read = c.sim.await(c.sim.shard_group(0).query(durable::encode(query)));
  if (!read) return raft::unexpected(read.error());
  return durable::decode_journal_page(read->data.view());
}

/// Adds the pages after `whole`, as troupectl does.
std::string export_line(scripted_cluster& c, durable::journal_page whole) {
  while (!whole.next.empty()) {
    const auto more = page_of(c, whole.next).value();
    whole.rows.insert(whole.rows.end(), more.rows.begin(), more.rows.end());
    whole.next = more.next;
  }
  const auto defined = scripted_app().definition().value();
  return durable::journal_page_json(*defined, defined->schema, {"scripted", "r"}, whole, {});
}

std::string export_line(scripted_cluster& c) {
  return export_line(c, page_of(c).value());
}

/// Each run that would get stuck, on a line.
std::string check_text(const std::string& file_text, const app& tested = scripted_app()) {
  const persistence::scratch_directory directory;
  std::ofstream(directory.path() + "/runs", std::ios::binary) << file_text;
  std::string lines;
  for (const auto& run : testing::check_runs(tested, directory.path() + "/runs")) {
    lines += run.type + '/' + run.key + ' ' + std::to_string(run.version) + ": ";
    lines += run.reason + '\n';
  }
  return lines;
}

/// Echoes the texts, and waits for the signal `go`.
script echo_and_wait(std::vector<std::string> texts, std::size_t size = 0) {
  return [texts = std::move(texts), size](workflow& w, const job&) {
    for (const auto& text : texts) w.effect(echo{text, size}).get();
    w.signal<go>().get();
    return std::string();
  };
}

}  // namespace

TEST_CASE("check_runs lists a run only if the code no longer fits its journal") {
  scripted_cluster c(echo_and_wait({"a", "b"}, 3000));
  c.send(job{});
  c.sim.run_for(1s);
  const auto line = export_line(c);
  CHECK(check_text(line).empty());

  scripted::body = echo_and_wait({"a", "c"}, 3000);
  CHECK_THAT(check_text(line), Catch::StartsWith("scripted/r 1: the code differs") &&
                                   Contains("step 2 (effect echo) now has other arguments"));
  scripted::body = [](workflow& w, const job&) { return w.effect(echo{"a", 3000}).get(); };
  CHECK_THAT(check_text(line), Contains("did not reach step 2"));
  scripted::body = [](workflow&, const job&) -> std::string { throw std::logic_error("oops"); };
  CHECK_THAT(check_text(line), Contains("the workflow threw: oops"));

  scripted::body = [](workflow& w, const job& input) {
    if (w.version() >= 2) w.effect(echo{"new"}).get();
    return echo_and_wait({"a", "b"}, 3000)(w, input);
  };
  CHECK(check_text(line, scripted_app({.version = 2})).empty());
}

TEST_CASE("check_runs lists a stuck run until its bug is fixed, and runs no step") {
  scripted_cluster c([](workflow& w, const job&) -> std::string {
    throw std::logic_error(w.effect(echo{"oops"}).get());
  });
  REQUIRE(c.start_and_end() == "stuck: the workflow threw: oops");
  const auto line = export_line(c);
  CHECK(check_text(line) == "scripted/r 1: the workflow threw: oops\n");
  scripted::body = echo_and_wait({"oops", "next"});
  int attempts = 0;
  auto fixed = app("jobs").workflows<scripted>();
  fixed.effect<echo>([&](const echo&, const attempt&) { return std::to_string(++attempts); });
  CHECK(check_text(line, fixed).empty());
  CHECK(attempts == 0);
}

TEST_CASE("check_runs replays a completed child that its parent may still undo") {
  const auto body = [](workflow& w, const job& input) {
    if (input.count == 1) return w.effect(echo{"charge"}).undo(echo{"refund"}).get();
    w.child<scripted>("r", job{"", 1}).get();
    return w.signal<note>().get().text;
  };
  scripted_cluster c(body, 8);
  REQUIRE(c.sim.call(c.sim.ref<scripted>("parent"), job{}));
  REQUIRE(c.end() == "completed: charge");
  const auto line = export_line(c);
  CHECK(check_text(line).empty());
  scripted::body = echo_and_wait({"another"});
  CHECK_THAT(check_text(line), Contains("the code differs"));
}

TEST_CASE("the pages of a C++ run are those of its first page, unless it has restarted") {
  const auto body = [](workflow& w, const job& input) -> std::string {
    echo_and_wait({"a", "b", "c"}, 600'000)(w, input);
    echo_and_wait({"d"}, 3000)(w, input);
    w.restart(input);
  };
  scripted_cluster c(body, scripted_app(), at_level(4, 1));
  c.send(job{});
  c.sim.run_for(1s);
  const auto first = page_of(c).value();
  REQUIRE(first.rows.size() == 2);
  const auto line = export_line(c);
  c.send(go{});
  c.sim.run_for(1s);
  CHECK((export_line(c, first) == line));
  CHECK(check_text(line).empty());
  c.send(go{});
  c.sim.run_for(1s);
  CHECK(page_of(c, first.next).error().code == error_code::refused);
  CHECK(page_of(c, "x").error().code == error_code::invalid_argument);
}

TEST_CASE("an export has the result that does not fit into its run's journal") {
  scripted_cluster c(echo_and_wait({"a", "b"}, 600'000), scripted_app(), at_level(3, 1));
  REQUIRE_THAT(c.start_and_end(), Catch::StartsWith("stuck"));
  REQUIRE(page_of(c).value().rows.size() == 1);
  std::size_t read = 0;
  scripted::body = [&](workflow& w, const job&) {
    for (const auto* text : {"a", "b"}) read = w.effect(echo{text, 600'000}).get().size();
    return std::string();
  };
  CHECK(check_text(export_line(c)).empty());
  CHECK(read == 600'000);
}

TEST_CASE("check_runs reads any usual encoding, and never passes over a run") {
  const std::string head = R"({"app":"jobs","type":"scripted","key":"é","version":3,)";
  const auto reason_for = [&](const std::string& rest) { return check_text(head + rest); };
  CHECK(reason_for(R"("unreadable":"torn"})") == "scripted/é 3: torn\n");
  CHECK_THAT(reason_for(R"("seed":"0","records":[]})"), Contains("worker"));
  CHECK_THAT(reason_for(R"("next":"A","stored":"","rows":[]})"), Contains("first page"));
  CHECK_THAT(reason_for(R"("stored":"AAAA","rows":[]})"), Contains("the run"));
  const auto line = head + R"("unreadable":"torn"})";
  CHECK_THAT(check_text(line, app("shop").actors<tally>()), Contains("the app jobs"));
  CHECK_THAT(check_text(line, app("jobs").actors<tally>()), Contains("no workflow scripted"));

  const std::string twice = "scripted/é 3: torn\nscripted/é 3: torn\n";
  CHECK(check_text("\xef\xbb\xbf" + line + "\r\n\r\n" + line + "\r\n") == twice);
  CHECK_THROWS_WITH(check_text(line + "\n{\xe9"),
                    Contains("runs, line 2, column 2") && Contains("save it as UTF-8"));
  CHECK_THROWS_WITH(check_text(std::string("{\0}\0", 4)), Contains("save it as UTF-8"));

  CHECK(check_text("").empty());
  CHECK_THROWS_WITH(check_text(line + '\n' + head), Contains("runs, line 2: not a run"));
  CHECK_THROWS_WITH(check_text(R"({"runs":[]})"), Contains("line 1: not a run"));
  CHECK_THROWS_WITH(testing::check_runs(scripted_app(), "/missing"), Contains("No such file"));
  CHECK_THROWS_WITH(testing::check_runs(scripted_app(), "/"), Contains("directory"));
}

}  // namespace troupe::workflow_test
