#include "apps/ctl/cluster_client.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/error.hpp>
#include <boost/beast/core/string.hpp>
#include <nlohmann/json.hpp>
#include <optional>

#include "actors/tls/channel.hpp"
#include "apps/ctl/access_files.hpp"
#include "apps/ctl/endpoints.hpp"
#include "apps/ctl/node_response.hpp"
#include "apps/ctl/release_check.hpp"
#include "codec/bounded_json.hpp"
#include "codec/status_texts.hpp"
#include "http/dialect/nacos_texts.hpp"
#include "http/wire/client_call.hpp"

namespace troupe::apps {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using std::chrono::milliseconds;

constexpr milliseconds connect_timeout{2'000};
constexpr milliseconds pause_between_rounds{100};
constexpr milliseconds readiness_timeout{1'000};
/// For an answer, after the server has given up.
constexpr milliseconds on_the_way{150};
constexpr milliseconds server_patience_max{60'000};
constexpr std::uint64_t body_bytes_max = 64U << 20U;

bool is_write(const http_request& request) {
  return request.method != "GET" && !request.is_query;
}

bool may_change_data(const http_request& request) {
  return is_write(request) && !request.is_sign_in;
}

/// A proxy returns these while its nodes are down.
bool is_gateway_error(const http_answer& answer) {
  return answer.status >= 502 && answer.status <= 504;
}

/// A proxy may have forwarded the request before it made its page, whatever the status says.
failure not_from_node(const std::string& endpoint, const http_request& request,
                      const http_answer& answer) {
  const auto message = endpoint + ": the response with status " + std::to_string(answer.status) +
                       " is not from a Troupe node";
  if (may_change_data(request)) {
    return {exit_outcome_unknown, message + ", so the write may or may not have been applied"};
  }
  return {exit_unreachable, message + "; check --endpoints and any proxy",
          is_gateway_error(answer)};
}

std::string unquoted(const std::string& text) {
  return text.size() >= 2 && text.front() == '"' ? text.substr(1, text.size() - 2) : text;
}

/// To a tenth: "5 s", "0.3 s".
std::string seconds_text(milliseconds time) {
  const auto tenths = std::max<milliseconds::rep>((time.count() + 50) / 100, 1);
  return std::to_string(tenths / 10) + (tenths % 10 == 0 ? "" : '.' + std::to_string(tenths % 10)) +
         " s";
}

raft::expected<http_answer, failure> attempt(const std::string& endpoint,
                                             const actors::tls_ptr& tls,
                                             const http_request& request, milliseconds timeout) {
  const bool has_tls = endpoint.starts_with(tls_scheme);
  if (has_tls && !tls) {
    return raft::unexpected<failure>({exit_usage, endpoint + ": no trusted CA is configured"});
  }
  http::client_call call{.address = endpoint.substr(has_tls ? tls_scheme.size() : 0),
                         .tls = has_tls ? tls : nullptr,
                         .method = request.method,
                         .target = request.target,
                         .headers = request.headers,
                         .body = request.body,
                         .answer_bytes_max = body_bytes_max,
                         .connect_timeout = std::min(timeout, connect_timeout),
                         .transfer_timeout = timeout,
                         .on_body = request.on_body};
  call.headers.emplace_back("User-Agent", "troupectl");
  asio::io_context context;
  actors::name_lookup names(context, {});
  http::call_outcome came;
  http::make_call(context, names, std::move(call), [&came](auto c) { came = std::move(c); });
  context.run();
  if (came.failure) {
    // From the first byte on, a write may have happened.
    const int code = came.was_sent && is_write(request) ? exit_outcome_unknown : exit_unreachable;
    // The negative failures of TLS are those of verification.
    const bool is_untrusted = actors::is_tls_failure(came.failure) && came.failure.value() < 0;
    if (came.failure == beast::error::timeout) {
      came.why = came.was_sent
                     ? "no response within " + seconds_text(timeout)
                     : "no connection within " + seconds_text(std::min(timeout, connect_timeout));
    }
    return raft::unexpected<failure>(
        {.exit_code = code, .message = endpoint + ": " + came.why, .is_untrusted = is_untrusted});
  }
  http_answer answer{came.status, std::move(came.body), {}, std::move(came.headers)};
  answer.etag = unquoted(header_of(answer, "ETag"));
  if (may_change_data(request) && !is_from_node(request, answer)) {
    return raft::unexpected(not_from_node(endpoint, request, answer));
  }
  return answer;
}

/// Nacos paths answer in plain text.
bool is_retriable_text(const http_answer& answer) {
  return answer.status == 503 || answer.body.find(http::no_leader_node_mark) != std::string::npos;
}

/// Long enough not to press nodes that hold an election.
void pause() {
  asio::io_context context;
  asio::steady_timer(context, pause_between_rounds).wait();
}

bool succeeded(const http_answer& answer) {
  return answer.status / 100 == 2;
}

std::string text_in(const nlohmann::json& object, const char* name) {
  const auto at = object.find(name);
  return at != object.end() && at->is_string() ? at->get<std::string>() : std::string();
}

/// "kv, strings and 5 more", of the reasons why a node is not ready.
std::string leaderless_groups(const nlohmann::json& reasons) {
  constexpr std::string_view without = codec::no_leader_mark;
  constexpr std::size_t named_max = 3;
  std::string groups;
  std::size_t count = 0;
  for (const auto& reason : reasons) {
    auto text = reason.is_string() ? reason.get<std::string>() : std::string();
    if (!text.ends_with(without) || ++count > named_max) continue;
    text.resize(text.size() - without.size());
    groups += (groups.empty() ? "" : ", ") + text;
  }
  return count > named_max ? groups + " and " + std::to_string(count - named_max) + " more"
                           : groups;
}

/// Nacos says "caused: REASON;" where it says more than REASON.
std::string reason_in(std::string text) {
  constexpr std::string_view before = "caused: ";
  while (text.ends_with('\n')) text.pop_back();
  if (!text.starts_with(before)) return text;
  text.erase(0, before.size());
  if (text.ends_with(';')) text.pop_back();
  return text;
}

std::string reason_of(const http_answer& answer, const nlohmann::json& error) {
  if (!error.is_object()) {
    return "status " + std::to_string(answer.status) + ": " + reason_in(answer.body);
  }
  const auto said = text_in(error, "message");
  const auto code = text_in(error, "code");
  if (!code.empty()) return code + ": " + said;
  // Nacos: "data" has the reason where "message" is that of the code.
  const auto data = text_in(error, "data");
  return reason_in(data.empty() ? said : data);
}

/// Status 403 stands both for an unknown user and for a missing permission.
std::string message_of(const http_answer& answer, const nlohmann::json& error) {
  constexpr unsigned forbidden = 403;
  auto reason = reason_of(answer, error);
  if (answer.status != forbidden) return reason;
  if (reason.ends_with('!')) reason.pop_back();
  const bool is_signed_in = reason.find("authorization failed") != std::string::npos ||
                            reason.find("lacks the permission") != std::string::npos;
  return reason + (is_signed_in ? "; an administrator can grant it with troupectl permission grant "
                                  "or role grant"
                                : "; see troupectl login");
}

http_request with_patience(http_request request, milliseconds limit) {
  const auto wait = std::clamp(limit - on_the_way, milliseconds{1}, server_patience_max);
  request.target += request.target.find('?') == std::string::npos ? '?' : '&';
  request.target += "timeout_ms=" + std::to_string(wait.count());
  return request;
}

}  // namespace

std::string header_of(const http_answer& answer, std::string_view name) {
  for (const auto& [known, value] : answer.headers) {
    if (beast::iequals({known.data(), known.size()}, {name.data(), name.size()})) return value;
  }
  return {};
}

failure failure_of(const http_request& request, const http_answer& answer) {
  const auto error = read_json<nlohmann::json>(answer.body).value;
  const bool by_default =
      is_retriable_text(answer) || (is_gateway_error(answer) && !is_write(request));
  const bool retriable = error.is_object() ? error.value("retriable", by_default) : by_default;
  const auto message = message_of(answer, error);
  const auto code = error.is_object() ? text_in(error, "code") : std::string();
  const auto reason = error.is_object() ? text_in(error, "reason") : std::string();
  if (retriable) return {exit_unreachable, message, true, code, false, reason};
  // 501: the path does not exist, so nothing was done.
  const bool unknown = is_write(request) && answer.status >= 500 && answer.status != 501;
  return {unknown ? exit_outcome_unknown : exit_refused, message, false, code, false, reason};
}

milliseconds cluster_client::patience(const http_request& request) const {
  // A read may be asked of another endpoint when one stays silent; a write may not.
  return is_write(request) ? timeout_ : read_timeout();
}

milliseconds cluster_client::read_timeout() const {
  const auto shares = static_cast<int>(std::min(given_count_, endpoints_.size()));
  return std::max(milliseconds{1}, timeout_ / shares);
}

raft::expected<http_answer, failure> cluster_client::ask(const std::string& endpoint,
                                                         const http_request& request) const {
  return ask(endpoint, request, patience(request));
}

raft::expected<http_answer, failure> cluster_client::ask(const std::string& endpoint,
                                                         const http_request& request,
                                                         milliseconds limit) const {
  return exchange(endpoint, request, limit, false);
}

std::optional<failure> cluster_client::check_release(const std::string& endpoint,
                                                     milliseconds limit) const {
  if (!releases_ || releases_->has_accepted(endpoint)) return std::nullopt;
  const auto answer = attempt(endpoint, current_tls(), release_check::request(),
                              std::clamp(limit / 2, milliseconds{1}, connect_timeout));
  return answer ? releases_->judge(endpoint, *answer) : std::nullopt;
}

raft::expected<http_answer, failure> cluster_client::exchange(const std::string& endpoint,
                                                              const http_request& request,
                                                              milliseconds limit,
                                                              bool tells_timeout) const {
  if (is_write(request)) {
    const auto begun = clock::now();
    if (auto rejection = check_release(endpoint, limit))
      return raft::unexpected(*std::move(rejection));
    limit =
        std::max(limit - std::chrono::floor<milliseconds>(clock::now() - begun), milliseconds{1});
  }
  auto sent = with_token(request);
  if (tells_timeout) sent = with_patience(std::move(sent), limit);
  auto answer = attempt(endpoint, current_tls(), sent, limit);
  // A read changes nothing. So it goes first, and an endpoint that is down is waited for only once.
  if (answer && !is_write(request)) {
    if (auto rejection = check_release(endpoint, limit))
      return raft::unexpected(*std::move(rejection));
  }
  return answer;
}

void cluster_client::drop(const std::string& endpoint) {
  auto others = endpoints_;
  std::erase(others, endpoint);
  if (!others.empty()) endpoints_ = std::move(others);
  current_ = 0;
}

const actors::tls_ptr& cluster_client::current_tls() const {
  if (files_) files_->reload_authority();
  return tls_;
}

http_request cluster_client::with_token(http_request request) const {
  const auto token = follows_token_file_ ? files_->current_token() : token_;
  if (!token.empty()) request.headers.emplace_back("Authorization", "Bearer " + token);
  return request;
}

void cluster_client::choose_endpoint_for_write(clock::time_point deadline) {
  const auto count = endpoints_.size();
  if (count == 1 || clock::now() < written_at_ + readiness_timeout) return;
  // At least half of the time remains for the write.
  const auto left = std::chrono::duration_cast<milliseconds>(deadline - clock::now());
  const auto limit =
      std::clamp(left / static_cast<int>(2 * count), milliseconds{1}, readiness_timeout);
  std::optional<std::size_t> best;
  for (std::size_t i = 0; i < count; ++i) {
    const auto at = (current_ + i) % count;
    const auto state =
        attempt(endpoints_[at], current_tls(), {"GET", "/health/ready", {}, {}}, limit);
    // A proxy may reject this route, which says nothing against its nodes.
    const bool is_ready = state && state->status < 500;
    if (is_ready || (state && !best)) best = at;
    if (is_ready) break;
  }
  current_ = best.value_or(current_);
}

raft::expected<http_answer, failure> cluster_client::try_each(const http_request& request,
                                                              clock::time_point deadline) {
  failure last;
  for (std::size_t tried = 0; tried < endpoints_.size(); ++tried) {
    if (is_write(request)) {
      // A write that is sent too late for a response would have an unknown outcome.
      if (last.may_pass && clock::now() + on_the_way >= deadline) break;
      choose_endpoint_for_write(deadline);
    }
    const auto left = std::chrono::duration_cast<milliseconds>(deadline - clock::now());
    const auto limit = std::clamp(left, milliseconds{1}, patience(request));
    auto answer = exchange(endpoints_[current_], request, limit, request.tells_patience);
    if (answer && !is_from_node(request, *answer)) {
      answer = raft::unexpected(not_from_node(endpoints_[current_], request, *answer));
    }
    if (answer && request.is_query && answer->status == 204) {
      answer = raft::unexpected(failure{exit_unreachable,
                                        "the state has not passed the index in --after", true,
                                        "read_timed_out"});
    }
    if (answer && succeeded(*answer)) {
      if (is_write(request)) written_at_ = clock::now();
      return answer;
    }
    written_at_ = {};
    auto failed = answer ? failure_of(request, *answer) : std::move(answer).error();
    if (failed.exit_code != exit_unreachable) return raft::unexpected<failure>(failed);
    // What a node says tells more than that another is silent.
    if (!last.may_pass) last = std::move(failed);
    current_ = (current_ + 1) % endpoints_.size();
  }
  return raft::unexpected<failure>(last);
}

failure cluster_client::explained(failure failed) const {
  const bool is_told = !failed.code.empty() || failed.exit_code == exit_refused;
  if (is_told) return failed;
  // A write that may have happened is nothing for the others to hear of, not even so.
  const bool is_unsure = failed.exit_code == exit_outcome_unknown;
  const auto asked = is_unsure ? std::vector{endpoints_[current_]} : endpoints_;
  for (const auto& endpoint : asked) {
    const auto ready =
        attempt(endpoint, tls_, with_token({"GET", "/health/ready", {}, {}}), readiness_timeout);
    if (!ready) continue;
    const auto state = read_json<nlohmann::json>(ready->body).value;
    if (!state.is_object() || !state.contains("reasons")) continue;
    const auto groups = leaderless_groups(state.at("reasons"));
    if (groups.empty()) continue;
    failed.message =
        "no leader for " + groups + ", reported by " + endpoint + " (" + failed.message + ")";
    return failed;
  }
  return failed;
}

raft::expected<http_answer, failure> cluster_client::send(const http_request& request) {
  const auto deadline = clock::now() + timeout_;
  for (;;) {
    auto answer = try_each(request, deadline);
    if (answer) return answer;
    if (!answer.error().may_pass) return raft::unexpected<failure>(explained(answer.error()));
    // What is sent too late to be answered has an unknown outcome.
    const bool needs_time = request.tells_patience || may_change_data(request);
    const auto needed = needs_time ? 2 * on_the_way : milliseconds{0};
    if (clock::now() + pause_between_rounds + needed >= deadline) {
      return raft::unexpected<failure>(explained(answer.error()));
    }
    pause();
  }
}

}  // namespace troupe::apps
