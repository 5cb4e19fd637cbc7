// The types that public functions take and return, named with public headers only.
#include <catch2/catch.hpp>
#include <future>

#include "tests/persistence/scratch_directory.hpp"
#include "troupe/node.hpp"
#include "troupe/status.hpp"
#include "troupe/tls.hpp"

namespace public_types_test {

using namespace troupe;

TEST_CASE("options, status and membership changes need no internal namespace") {
  const persistence::scratch_directory scratch;
  node_options options;
  options.id = raft::node_id{1};
  options.members[options.id] = "127.0.0.1:0";
  options.data_directory = scratch.path();
  options.client_memory = std::make_shared<node_options::memory_budget>(1U << 20U);
  options.check_client = [](const node_options::credentials&, const std::string&,
                            const std::function<void(error)>& done) { done({}); };
  std::promise<node_status> reported;
  std::promise<error> changed;
  const auto opened = node::open(options);
  REQUIRE(opened);

  (*opened)->status([&](node_status s) { reported.set_value(std::move(s)); });
  const std::vector<group_status::queue_fill> queues = reported.get_future().get().queues;
  CHECK_FALSE(queues.empty());

  const node::member_change added{node::change_kind::add_learner, raft::node_id{2}, "127.0.0.1:1"};
  const node::membership_request wanted{node::joint_transition::automatic, {added}};
  (*opened)->change_members("absent", wanted, [&](error e) { changed.set_value(std::move(e)); });
  CHECK(changed.get_future().get().code == error_code::unknown_group);
}

TEST_CASE("TLS settings and their failure need no internal namespace") {
  const persistence::scratch_directory scratch;
  const tls_context::settings_type settings{.authority = scratch.path() + "/absent.pem",
                                            .mode = tls_context::mode_type::all};
  const auto loaded = tls_context::load(settings);
  REQUIRE_FALSE(loaded);
  const tls_context::failure_type& why = loaded.error();
  CHECK_THAT(why.message, Catch::Contains("absent.pem"));
}

}  // namespace public_types_test
