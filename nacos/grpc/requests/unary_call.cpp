#include "nacos/grpc/requests/unary_call.hpp"

#include <boost/asio/post.hpp>
#include <exception>
#include <utility>

#include "actors/logging.hpp"

namespace troupe::grpc {

namespace {

constexpr std::string_view starting_text = "Server is starting,please try later.";

/// What a client may say of itself. Others, such as that by which servers know each other, mean
/// nothing here.
constexpr std::string_view headers_heard[] = {"accessToken", "Authorization", "traceparent"};
constexpr std::string_view parameters_heard[] = {"username", "password"};

http::request_outcome outcome_of(nacos_error code) {
  if (code == nacos_error::forbidden) return http::request_outcome::denied;
  if (code == nacos_error::too_much) return http::request_outcome::overloaded;
  return code == nacos_error::failed ? http::request_outcome::failed
                                     : http::request_outcome::refused;
}

}  // namespace

unary_call::unary_call(request_kind_ptr kind, client_link_ptr from, session_ptr who,
                       const message& asked, body_json body, call_threads threads, answer done)
    : kind_(std::move(kind)),
      from_(std::move(from)),
      who_(std::move(who)),
      body_(std::move(body)),
      plain_(kind_->read ? kind_->read(body_) : plain_request{}),
      threads_(std::move(threads)),
      done_(std::move(done)) {
  for (const auto& [name, value] : asked.headers) {
    for (const auto heard : headers_heard) {
      if (http::equal_ignoring_case(name, heard)) plain_.headers.emplace_back(heard, value);
    }
    for (const auto heard : parameters_heard) {
      if (http::equal_ignoring_case(name, heard)) plain_.form->add(std::string(heard), value);
    }
  }
  // The same for all that a client asks: else what it reads would differ from what it waits for.
  if (who_ && !who_->info().tag.empty()) {
    plain_.headers.emplace_back("Vipserver-Tag", who_->info().tag);
  }
  request_.method = kind_->method;
  request_.path = kind_->path;
  request_.remote = from_->remote_ip();
  for (const auto& [name, value] : plain_.headers) request_.headers.emplace_back(name, value);
}

void unary_call::answer_with(message m, http::request_outcome how) {
  if (answered_.exchange(true)) return;
  kind_->tally->add(how, begun_);
  if (trace_.has_begun()) {
    trace_.answered(http::request_outcome_names[static_cast<std::size_t>(how)]);
  }
  done_(std::move(m));
}

void unary_call::succeed(const json_members& more) {
  answer_with(succeeded(kind_->answer, more), http::request_outcome::ok);
}

void unary_call::refuse(nacos_error code, std::string_view text) {
  answer_with(
      refused(kind_->answer, code, text, kind_->refusal ? kind_->refusal(body_) : json_members{}),
      outcome_of(code));
}

void unary_call::respond(http::response r) {
  if (r.status < 300) return succeed();
  // This node cannot say it, another one can, or this one a little later.
  if (r.status == 503) {
    return answer_with(error_response(nacos_error::starting, starting_text),
                       http::request_outcome::unavailable);
  }
  const auto code = r.status == 403   ? nacos_error::forbidden
                    : r.status == 429 ? nacos_error::too_much
                    : r.status < 500  ? nacos_error::invalid
                                      : nacos_error::failed;
  refuse(code, r.body);
}

std::function<void()> unary_call::caught(std::function<void()> work) {
  return [self = shared_from_this(), work = std::move(work)] {
    try {
      work();
    } catch (const std::exception& e) {
      actors::log_error("a gRPC request failed: {}", e.what());
      self->refuse(nacos_error::failed, "the server failed on this request");
    }
  };
}

void unary_call::post(std::function<void()> work) {
  boost::asio::post(*threads_.io, caught(std::move(work)));
}

void unary_call::post_aside(std::function<void()> work) {
  const auto aside = threads_.aside.lock();
  if (aside && aside->post(caught(std::move(work)))) return;
  refuse(nacos_error::too_much, "too many long responses are in progress; try again later");
}

}  // namespace troupe::grpc
