// blocking_route: a route whose handler waits for other nodes, and so runs on a thread of its own.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/blocking_work.hpp"
#include "http/wire/error_answer.hpp"
#include "http/wire/router.hpp"

namespace troupe::http {

/// Copies, because the connection may close while the handler runs.
struct blocking_request {
  std::string captured;
  std::string query;
  std::string body;
};

/// Responds with overloaded if `work` rejects the job.
inline handler blocking_route(std::shared_ptr<actors::blocking_work> work,
                              std::function<response(const blocking_request&)> handle) {
  return [work = std::move(work), handle = std::move(handle)](const exchange_ptr& call,
                                                              std::string captured) {
    const auto& sent = call->request();
    blocking_request r{std::move(captured), std::string(sent.query), std::string(sent.body)};
    const bool is_taken = work->post([call, handle, r = std::move(r)] {
      try {
        call->respond(handle(r));
      } catch (const std::exception& failed) {
        call->respond(answer_of({error_code::refused, failed.what(), {}}));
      }
    });
    if (!is_taken) {
      call->respond(answer_of({error_code::overloaded, "the node is busy or stopping", {}}));
    }
  };
}

}  // namespace troupe::http
