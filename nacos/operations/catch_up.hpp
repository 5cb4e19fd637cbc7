// catch_up: delays a request until this node has applied all that some groups had committed when
// the request arrived. A write or a 4xx that depends on local state needs that, because a client
// takes either as final. nacos/behaviour#order-of-requests. Independent of what is decided.
//
// Thread-safe. Concurrent requests share one check. Limit: 65,536 waiting requests per thread;
// a further one fails.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "http/dialect/request_guarantees.hpp"
#include "http/wire/on_strand.hpp"
#include "nacos/operations/read_barrier.hpp"
#include "nacos/operations/refusal.hpp"

namespace troupe::http {

/// The rest of a request. It must respond through the caller that it is given.
using request_step = std::function<void(const caller&)>;

class catch_up {
 public:
  /// Clients time out after 3 s and should receive the error before that.
  static constexpr std::chrono::milliseconds usual_timeout{2'000};

  using group_names = std::vector<std::string_view>;
  struct failure {
    std::string_view group;  ///< the first one that failed; empty if too many requests wait
    error why{error_code::overloaded, {}, {}};

    /// 503, after which clients try another node.
    [[nodiscard]] refusal unavailable() const;
  };

  /// `groups` are the `group_name` constants of Nacos's processors.
  catch_up(const view_ptr& view, const group_names& groups,
           std::chrono::milliseconds timeout = usual_timeout);

  /// Continues on the strand of `call`, also after a failure.
  void attempt(const exchange_ptr& call,
               std::function<void(const std::optional<failure>&)> then) const;
  /// Continues on the caller's strand, or responds with 503.
  void require(const caller& by, request_step then) const;

 private:
  class checker;

  std::shared_ptr<checker> checker_;
  read_barrier barrier_;
};

/// 503 with this reason.
refusal not_caught_up(std::string_view reason);

/// A caller that passes its response to `intercept` instead of the client, on any thread.
caller intercepted(const caller& by, std::function<void(response)> intercept);

/// Runs `read` on the local state. If it responds with 404, it runs again after `with->require()`.
/// A request that asks for a linearizable read always catches up first.
template <class CatchUp>
void confirm_not_found(std::shared_ptr<CatchUp> with, const caller& by, const request_step& read) {
  if (asks_for_linearizable(by.call->request())) return with->require(by, read);
  read(intercepted(by, [with = std::move(with), by, read](response r) {
    r.status == 404 ? with->require(by, read) : by.call->respond(std::move(r));
  }));
}

}  // namespace troupe::http
