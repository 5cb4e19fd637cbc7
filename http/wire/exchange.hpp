// exchange: one HTTP request and the way to answer it. What handlers see of HTTP. Knows nothing of
// sockets, connections and who listens.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/wire/text_forms.hpp"

namespace troupe::groups {
class write_trace;
}

namespace troupe::http {

struct credential;
struct end_user_claims;
struct route_tally;

/// Views into the exchange that holds the request.
struct request {
  std::string_view method;  ///< as sent, e.g. "GET"
  std::string_view path;    ///< of the target, still percent-encoded
  std::string_view query;   ///< of the target, without '?', still percent-encoded
  std::vector<std::pair<std::string_view, std::string_view>> headers;
  std::string_view body;
  std::string_view remote;  ///< address of the other end of the connection, without port
  std::string_view base{};  ///< the context path, if it was removed from the start of `path`

  /// The first header of this name, case-insensitive.
  [[nodiscard]] std::optional<std::string_view> header(std::string_view name) const;
  /// Address of the client behind whatever proxies there are, as Nacos tells it: the first of
  /// X-Forwarded-For, then X-Real-IP, then `remote`. nacos/behaviour#requests. Good for display,
  /// not for deciding who may do what.
  [[nodiscard]] std::string_view client_address() const;
};

using form_ptr = std::shared_ptr<const parameters>;

/// The parameters of a request: of its query and, when the body is a form of either kind, of the
/// body. Null when a '%' is not followed by two hexadecimal digits. nacos/behaviour#requests.
form_ptr read_form(const request& r);

/// Like read_form(), but of query and body only the first field of each of these names, as far as
/// `bytes_max` goes. The rest is searched for them, and neither decoded nor copied.
form_ptr pick_from_form(const request& r, const std::vector<std::string_view>& names,
                        std::size_t bytes_max);

struct response {
  unsigned status = 200;
  std::string body;
  std::string content_type;  ///< no header when empty
  std::vector<std::pair<std::string, std::string>> headers;
  /// The caller has exceeded its own limit, so the metrics count no failure of the server.
  bool is_over_quota = false;
};

/// Held by the handler until it has answered. One that is dropped without an answer is answered
/// with 500, so that a lost callback cannot leave a client waiting for ever.
class exchange {
 public:
  exchange() = default;
  exchange(const exchange&) = delete;
  exchange& operator=(const exchange&) = delete;
  virtual ~exchange() = default;

  /// Valid as long as the exchange.
  [[nodiscard]] virtual const http::request& request() const = 0;
  /// From any thread. The first call counts, later ones do nothing.
  virtual void respond(response answer) = 0;
  /// Runs `work` on the connection's strand, from any thread; an exception answers 500.
  virtual void post(std::function<void()> work) = 0;
  /// For requests that wait long: `gone` is called once, on the strand, when the client hangs up or
  /// the connection is closed before the answer. To be asked for on the strand, as handlers run. A
  /// client that has sent its next request already is not watched. Without a connection: never.
  virtual void on_disconnect(std::function<void()> gone) { static_cast<void>(gone); }

  /// Whether the connection is open, and stays so after this request. On the connection's strand.
  [[nodiscard]] virtual bool is_kept_alive() const { return false; }
  /// Only then: the connection keeps `mark` until it closes, in place of the one that this returns.
  virtual std::shared_ptr<void> mark_connection(const std::shared_ptr<void>& /*mark*/) {
    return {};
  }

  /// Called on the connection's strand, between the gate and the handler. False: its tenant may not
  /// have another connection, and the request has been answered.
  [[nodiscard]] virtual bool take_slot() { return true; }

  /// Where the answer is to be counted; told before the handler runs.
  virtual void count_in(route_tally& tally) { static_cast<void>(tally); }

  /// For a write that is about to be proposed; null unless it is traced. On the connection's
  /// strand.
  [[nodiscard]] virtual groups::write_trace* trace() { return nullptr; }

  /// What read_form() says of the request. The guard and the handler share one reading, so that
  /// what was permitted is what is done. On the connection's strand.
  [[nodiscard]] virtual form_ptr form() const;

  /// Who asks, as the guard found out; empty when nobody has to say.
  [[nodiscard]] const std::string& user() const { return user_; }
  /// Before the handler runs.
  void set_user(std::string name) { user_ = std::move(name); }
  /// What the user signed in with. Null without authentication, and for an end user.
  [[nodiscard]] const std::shared_ptr<const credential>& signed_in() const { return signed_in_; }
  void set_signed_in(std::shared_ptr<const credential> with) { signed_in_ = std::move(with); }
  /// Null unless the request has the token of an end user, whose caller is then user().
  [[nodiscard]] const std::shared_ptr<const end_user_claims>& end_user() const { return end_user_; }
  void set_end_user(std::shared_ptr<const end_user_claims> claims) {
    end_user_ = std::move(claims);
  }
  /// For a route that needs no credentials: authentication is on, and the request has no token of
  /// an administrator. Its response must not name a tenant.
  [[nodiscard]] bool is_from_outsider() const { return is_from_outsider_; }
  void set_from_outsider() { is_from_outsider_ = true; }

 private:
  bool is_from_outsider_ = false;
  std::string user_;
  std::shared_ptr<const credential> signed_in_;
  std::shared_ptr<const end_user_claims> end_user_;
  /// Ends with its last reader: a request that waits long does not hold its parameters twice.
  mutable std::weak_ptr<const parameters> form_;
};

using exchange_ptr = std::shared_ptr<exchange>;

}  // namespace troupe::http
