#include "nacos/grpc/requests/unary_call.hpp"

#include <boost/asio/post.hpp>
#include <exception>
#include <utility>

#include "actors/client_loops.hpp"
#include "actors/links/holder_table.hpp"
#include "actors/logging.hpp"

namespace troupe::grpc {

namespace {

constexpr std::string_view starting_text = "Server is starting,please try later.";

/// All other headers, including the server identity header, are ignored.
constexpr std::string_view known_headers[] = {"accessToken", "Authorization", "traceparent"};
constexpr std::string_view credential_names[] = {"username", "password"};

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
      threads_{&actors::current_loop(*threads.io), std::move(threads.aside)},
      done_(std::move(done)) {
  const auto add_header = [this](const std::string& name, const std::string& value) {
    for (const auto known : known_headers) {
      if (http::equal_ignoring_case(name, known)) {
        request_.headers.emplace_back(known, texts_.emplace_front(value));
      }
    }
    for (const auto known : credential_names) {
      if (http::equal_ignoring_case(name, known)) credentials_->add(std::string(known), value);
    }
  };
  for (const auto& [name, value] : asked.headers) add_header(name, value);
  // Nacos also reads headers from the body, with lower precedence.
  for (const auto& each : field_at(body_, "headers").items()) {
    if (each.value().is_string()) add_header(each.key(), each.value().get<std::string>());
  }
  request_.method = kind_->mode == http::access_mode::read ? "GET" : "POST";
  request_.path = kind_->path;
  request_.remote = from_->remote_ip();
  // Operations read the declared address as they read that of an HTTP client behind a proxy.
  if (who_) request_.headers.emplace_back("X-Real-IP", who_->info().ip);
}

std::optional<std::string_view> unary_call::find(const body_json& object, const char* key) {
  const auto& value = field_at(object, key);
  if (value.is_null()) return std::nullopt;
  if (value.is_string()) return value.get_ref<const std::string&>();
  return texts_.emplace_front(text_at(object, key));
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
  answer_with(succeeded(kind_->response_type, more), http::request_outcome::ok);
}

void unary_call::refuse(nacos_error code, std::string_view text) {
  answer_with(refused(kind_->response_type, code, text, kind_->refusal_fields(body_)),
              outcome_of(code));
}

void unary_call::respond(http::response r) {
  if (r.status < 300) return succeed();
  // Another node can serve the request, or this one a little later.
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
  const auto tenant = actors::tenant_hash(user().empty() ? from_->remote_ip() : user());
  if (aside && aside->post(caught(std::move(work)), tenant)) return;
  refuse(nacos_error::too_much, "too many long responses are in progress; try again later");
}

}  // namespace troupe::grpc
