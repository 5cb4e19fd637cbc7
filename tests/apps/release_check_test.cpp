// Which servers troupectl works with.
#include "apps/ctl/release_check.hpp"

#include <catch2/catch.hpp>

namespace release_check_test {

using namespace troupe::apps;

namespace {

http_answer state_of(const std::string& version) {
  return {200, R"({"version":"2.4.3","troupe_version":")" + version + "\"}", {}};
}

}  // namespace

TEST_CASE("only a server that reports a release before 0.6.0 is rejected") {
  release_check releases;
  for (const auto* version : {"0.1.0", "0.5.0", "0.5.12"}) {
    CHECK(releases.judge("a:1", state_of(version)).value_or(failure{0, {}}).exit_code ==
          exit_refused);
    CHECK_FALSE(releases.has_accepted("a:1"));
  }
  for (const auto* version : {"0.6.0", "0.10.0", "1.0.0", ""}) {
    CHECK_FALSE(releases.judge("a:1", state_of(version)));
    CHECK(releases.has_accepted("a:1"));
  }
  CHECK_FALSE(releases.judge("b:1", {403, "<html>Sorry</html>", {}}));
}

TEST_CASE("an endpoint that is unavailable is neither accepted nor rejected") {
  release_check releases;
  CHECK_FALSE(releases.judge("a:1", {503, "starting", {}}));
  CHECK_FALSE(releases.has_accepted("a:1"));
  CHECK_FALSE(releases.rejection_of_all());
}

TEST_CASE("a cluster is rejected as a whole only while no endpoint is accepted") {
  release_check releases;
  CHECK(releases.judge("a:1", state_of("0.5.0")));
  CHECK(releases.rejection_of_all());
  CHECK_FALSE(releases.judge("b:1", state_of("0.6.0")));
  CHECK_FALSE(releases.rejection_of_all());
}

}  // namespace release_check_test
