#include "http/admin/erasure_routes.hpp"

#include "backup/node_erasure.hpp"
#include "http/wire/error_answer.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {
namespace {

response describe_erasure(const groups::erasure_progress& now) {
  return json_answer({{"id", now.id}, {"running", now.is_running}, {"failure", now.failure}});
}

response begin_erasure(groups::node_erasure& erasure, std::string_view query_text) {
  parameters query;
  if (!query.add_form(query_text)) return invalid_argument("the query string is malformed");
  const auto wait_ms = parse_number(query.find("wait_ms").value_or("300000"), 1'000, 86'400'000);
  if (!wait_ms) return invalid_argument("wait_ms: must be from 1000 to 86400000");
  const auto phase = query.find("phase");
  if (phase != "prepare" && phase != "rewrite") {
    return invalid_argument("phase: must be prepare or rewrite");
  }
  const auto begun = erasure.begin({phase == "rewrite", std::chrono::milliseconds(*wait_ms)});
  return begun ? describe_erasure(*begun)
               : answer_of({error_code::refused, "another erasure is still running", {}});
}

}  // namespace

std::function<void()> add_erasure_routes(router& routes, const std::shared_ptr<node>& running) {
  const auto erasure = std::make_shared<groups::node_erasure>(running);
  /// POST /admin/v1/erasure
  /// Starts the step `phase=prepare` or `phase=rewrite` on this node, and returns its status.
  /// `wait_ms` defaults to 300,000. It fails with `refused` while another step runs.
  routes.add("POST", "/admin/v1/erasure", [erasure](const exchange_ptr& call, const auto&) {
    call->respond(begin_erasure(*erasure, call->request().query));
  });
  /// GET /admin/v1/erasure
  /// Returns the status of this node's last step, as in
  /// `{"id":1798761600000,"running":false,"failure":""}`. The `id` is 0 after a restart.
  routes.add("GET", "/admin/v1/erasure", [erasure](const exchange_ptr& call, const auto&) {
    call->respond(describe_erasure(erasure->progress()));
  });
  return [erasure] { erasure->stop(); };
}

}  // namespace troupe::http
