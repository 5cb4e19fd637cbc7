// unary_call: one gRPC request and its response. It implements http::exchange, through which the
// access guard reads credentials and operations continue and refuse. Independent of request types.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <forward_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/blocking_work.hpp"
#include "http/wire/exchange.hpp"
#include "http/wire/long_answer.hpp"
#include "http/wire/request_trace.hpp"
#include "nacos/grpc/client_link.hpp"
#include "nacos/grpc/requests/request_kinds.hpp"
#include "nacos/grpc/requests/session.hpp"
#include "nacos/operations/refusal.hpp"

namespace troupe::grpc {

/// Where a call continues if it cannot complete immediately.
struct call_threads {
  boost::asio::io_context* io = nullptr;  ///< unless the call began on one of its client loops
  /// For slow work. Weak, because a job that was its last owner would wait for itself.
  std::weak_ptr<actors::blocking_work> aside;
};

/// A violated parameter limit, with the prefix that Nacos adds over gRPC.
inline raft::unexpected<http::refusal> over_limit(const http::refusal& why) {
  return raft::unexpected(http::invalid("Param check invalid:" + why.text));
}

class unary_call final : public http::exchange,
                         public http::answers_aside,
                         public std::enable_shared_from_this<unary_call> {
 public:
  /// `who` is null if no session is needed.
  unary_call(request_kind_ptr kind, client_link_ptr from, session_ptr who, const message& asked,
             body_json body, call_threads threads, answer done);

  [[nodiscard]] const body_json& body() const { return body_; }
  [[nodiscard]] const session_ptr& who() const { return who_; }
  /// A field of the body, or of an object in it, as text that is valid as long as the call. Unset
  /// if the field is absent. One thread at a time.
  std::optional<std::string_view> find(const body_json& object, const char* key);
  std::string_view text(const body_json& object, const char* key) {
    return find(object, key).value_or("");
  }

  // Thread-safe; only the first response is sent.
  void succeed(const json_members& more = {});
  void refuse(nacos_error code, std::string_view text);
  void refuse(const http::refusal& why) { respond(http::refusal_text(why)); }
  void answer_with(message m, http::request_outcome how);

  // exchange. respond() takes a plain-text error and converts its status to a gRPC error code.
  [[nodiscard]] const http::request& request() const override { return request_; }
  /// Holds only the username and password.
  [[nodiscard]] http::form_ptr form() const override { return credentials_; }
  [[nodiscard]] groups::write_trace* trace() override {
    return trace_.of(request_, *kind_->tally, begun_);
  }
  void respond(http::response r) override;
  void post(std::function<void()> work) override;
  void post_aside(std::function<void()> work) override;

 private:
  /// Wraps `work` so that an exception rejects the request.
  std::function<void()> caught(std::function<void()> work);

  const request_kind_ptr kind_;
  const client_link_ptr from_;
  const session_ptr who_;
  const body_json body_;
  std::forward_list<std::string> texts_;  ///< header values, and fields that were not JSON strings
  const std::shared_ptr<http::parameters> credentials_ = std::make_shared<http::parameters>();
  http::request request_;  ///< views into the members above
  const call_threads threads_;
  std::atomic<bool> answered_{false};
  answer done_;
  const http::route_tally::clock::time_point begun_ = http::route_tally::clock::now();
  http::request_trace trace_;
};

}  // namespace troupe::grpc
