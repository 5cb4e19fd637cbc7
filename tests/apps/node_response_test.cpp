// How troupectl recognizes a node's result when a proxy has replaced the Server header.
#include "apps/ctl/node_response.hpp"

#include <catch2/catch.hpp>

namespace node_response_test {

using namespace troupe::apps;

TEST_CASE("the result of a comparison is recognized without the Server header") {
  const http_request request{"POST", "/admin/v1/groups/kv/compare", {}, {}};
  CHECK(is_from_node(request, {200, R"({"index":7,"equal":true,"differing":[]})", {}}));
  CHECK_FALSE(is_from_node(request, {200, R"({"status":"ok"})", {}}));
}

}  // namespace node_response_test
