// unary_call: one request of a client that has a session, and the way to answer it. It is an
// exchange, too: what HTTP and gRPC share reads requests and refuses them so. Knows nothing of what
// is asked.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <memory>
#include <string>
#include <string_view>

#include "actors/blocking_work.hpp"
#include "http/wire/exchange.hpp"
#include "http/wire/long_answer.hpp"
#include "http/wire/request_trace.hpp"
#include "nacos/grpc/client_link.hpp"
#include "nacos/grpc/requests/request_kinds.hpp"
#include "nacos/grpc/requests/session.hpp"

namespace troupe::grpc {

/// Where calls go on that cannot be answered at once.
struct call_threads {
  boost::asio::io_context* io = nullptr;
  /// For what takes long; not shared: a job that was its last owner would wait for itself.
  std::weak_ptr<naming::blocking_work> aside;
};

class unary_call final : public http::exchange,
                         public http::answers_aside,
                         public std::enable_shared_from_this<unary_call> {
 public:
  /// `who` is null where no session is needed.
  unary_call(request_kind_ptr kind, client_link_ptr from, session_ptr who, const message& asked,
             body_json body, call_threads threads, answer done);

  [[nodiscard]] const body_json& body() const { return body_; }
  [[nodiscard]] const session_ptr& who() const { return who_; }

  // From any thread; the first answer counts.
  void succeed(const json_members& more = {});
  void refuse(nacos_error code, std::string_view text);
  void answer_with(message m, http::request_outcome how);

  // exchange: what shared rules answer is a refusal, told as clients of gRPC understand it.
  [[nodiscard]] const http::request& request() const override { return request_; }
  [[nodiscard]] http::form_ptr form() const override { return plain_.form; }
  [[nodiscard]] groups::write_trace* trace() override {
    return trace_.of(request_, *kind_->tally, begun_);
  }
  void respond(http::response r) override;
  void post(std::function<void()> work) override;
  void post_aside(std::function<void()> work) override;

 private:
  /// An exception refuses.
  std::function<void()> caught(std::function<void()> work);

  const request_kind_ptr kind_;
  const client_link_ptr from_;
  const session_ptr who_;
  body_json body_;
  plain_request plain_;
  http::request request_;  ///< views into the members above
  const call_threads threads_;
  std::atomic<bool> answered_{false};
  answer done_;
  const http::route_tally::clock::time_point begun_ = http::route_tally::clock::now();
  http::request_trace trace_;
};

}  // namespace troupe::grpc
