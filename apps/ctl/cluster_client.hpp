// cluster_client: asks a cluster over whichever of its endpoints answers. Sends a write again only
// when it surely did not happen. Knows nothing of commands or of what bodies mean, errors apart.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/tls/settings.hpp"
#include "raft/expected.hpp"

namespace troupe::apps {

/// How troupectl ends; --help documents them.
constexpr int exit_refused = 1;
constexpr int exit_usage = 2;
constexpr int exit_unreachable = 3;
constexpr int exit_outcome_unknown = 4;

struct failure {
  int exit_code = exit_refused;
  std::string message;
  bool may_pass = false;      ///< a node answered that nothing happened and a later try may succeed
  std::string code{};         ///< as docs/reference/errors.md has it; empty when no node gave one
  bool is_untrusted = false;  ///< the server's certificate was refused: waiting does not help
  std::string reason{};       ///< like `code`
};

struct http_request {
  std::string method;
  std::string target;  ///< path and query, percent-encoded
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers;
  /// The server takes `timeout_ms`, and is told to give up before we do: it knows whether a write
  /// that waited for a leader took place.
  bool tells_patience = false;
  bool is_sign_in = false;  ///< it changes nothing, so it may be repeated after a proxy's page
  std::function<bool(std::string_view)> on_body{};  ///< see http::client_call; only for ask()
  bool is_query = false;                            ///< it only reads, whatever its method
};

struct http_answer {
  unsigned status = 0;
  std::string body;
  std::string etag;  ///< without quotes; empty when there is none
  std::vector<std::pair<std::string, std::string>> headers{};
};

/// Empty when the answer has no such header; case does not count.
std::string header_of(const http_answer& answer, std::string_view name);

class access_files;
class release_check;

class cluster_client {
 public:
  using clock = std::chrono::steady_clock;

  /// `timeout` bounds one request with everything that is tried for it. `token`, when not empty,
  /// says to each endpoint who asks. Endpoints that begin with https:// need `tls`.
  cluster_client(std::vector<std::string> endpoints, std::chrono::milliseconds timeout,
                 std::string token = {}, actors::tls_ptr tls = {})
      : endpoints_(std::move(endpoints)),
        given_count_(endpoints_.size()),
        timeout_(timeout),
        token_(std::move(token)),
        tls_(std::move(tls)) {}

  /// An answer with status 2xx. Endpoints that cannot be reached or answer with a retriable error
  /// are passed over; after a retriable error all are asked again, until the time is up.
  raft::expected<http_answer, failure> send(const http_request& request);
  /// The answer of this endpoint, whatever its status. A write fails unless a node made the
  /// response. A read does not, because it may go to a Nacos server.
  raft::expected<http_answer, failure> ask(const std::string& endpoint,
                                           const http_request& request) const;
  /// The same for an answer that takes longer than others.
  [[nodiscard]] raft::expected<http_answer, failure> ask(const std::string& endpoint,
                                                         const http_request& request,
                                                         std::chrono::milliseconds limit) const;
  [[nodiscard]] const std::vector<std::string>& endpoints() const { return endpoints_; }
  [[nodiscard]] std::chrono::milliseconds timeout() const { return timeout_; }
  /// Each endpoint's share of the timeout, since a read moves on when one does not respond.
  [[nodiscard]] std::chrono::milliseconds read_timeout() const;
  /// Not empty, and at least as many as before once requests were sent. Additional ones do not
  /// shorten read_timeout().
  void use_endpoints(std::vector<std::string> all) { endpoints_ = std::move(all); }
  [[nodiscard]] bool has_token() const { return !token_.empty(); }
  void use_token(std::string token) {
    token_ = std::move(token);
    follows_token_file_ = false;
  }
  /// Each request then uses the present CAs, and until use_token() the present token.
  void follow(std::shared_ptr<access_files> files) {
    files_ = std::move(files);
    follows_token_file_ = true;
  }
  /// An endpoint that `releases` rejects then gets no write, and its responses are not used.
  void check_releases(std::shared_ptr<release_check> releases) { releases_ = std::move(releases); }
  /// Stops using this endpoint, unless it is the last one.
  void drop(const std::string& endpoint);

 private:
  raft::expected<http_answer, failure> try_each(const http_request& request,
                                                clock::time_point deadline);
  /// One request to one endpoint. With `tells_timeout`, see http_request::tells_patience.
  [[nodiscard]] raft::expected<http_answer, failure> exchange(const std::string& endpoint,
                                                              const http_request& request,
                                                              std::chrono::milliseconds limit,
                                                              bool tells_timeout) const;
  [[nodiscard]] std::optional<failure> check_release(const std::string& endpoint,
                                                     std::chrono::milliseconds limit) const;
  /// A write cannot move on once it is sent, and a paused node still accepts connections. So this
  /// makes the next ready endpoint the current one, or else the next one that responds.
  void choose_endpoint_for_write(clock::time_point deadline);
  [[nodiscard]] std::chrono::milliseconds patience(const http_request& request) const;
  [[nodiscard]] const actors::tls_ptr& current_tls() const;
  [[nodiscard]] http_request with_token(http_request request) const;
  /// The failure, and that groups have no leader where nodes say so: the reason that counts is not
  /// that others are down.
  [[nodiscard]] failure explained(failure failed) const;

  std::vector<std::string> endpoints_;
  std::size_t given_count_;
  std::chrono::milliseconds timeout_;
  std::string token_;
  actors::tls_ptr tls_;
  std::shared_ptr<access_files> files_;
  std::shared_ptr<release_check> releases_;
  bool follows_token_file_ = false;
  std::size_t current_ = 0;       ///< the endpoint that answered last: asked first
  clock::time_point written_at_;  ///< when that endpoint last accepted a write
};

/// What an answer that is not 2xx says, and the exit code it leads to. Also for the answers of
/// Nacos that say it with status 200, as "code".
failure failure_of(const http_request& request, const http_answer& answer);

}  // namespace troupe::apps
