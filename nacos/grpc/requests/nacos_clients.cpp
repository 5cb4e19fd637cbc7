#include "nacos/grpc/requests/nacos_clients.hpp"

#include <algorithm>
#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <exception>
#include <map>
#include <mutex>
#include <utility>

#include "actors/links/holder_table.hpp"
#include "actors/logging.hpp"
#include "actors/system_clock.hpp"
#include "codec/address.hpp"
#include "http/access/guard.hpp"
#include "nacos/grpc/requests/client_redirects.hpp"
#include "nacos/grpc/requests/config_requests.hpp"
#include "nacos/grpc/requests/connected.hpp"
#include "nacos/grpc/requests/fuzzy_watch_requests.hpp"
#include "nacos/grpc/requests/held_listens.hpp"
#include "nacos/grpc/requests/lock_requests.hpp"
#include "nacos/grpc/requests/naming_requests.hpp"
#include "nacos/grpc/requests/session_table.hpp"
#include "nacos/grpc/requests/unary_call.hpp"
#include "nacos/grpc/wire/log_throttle.hpp"
#include "nacos/operations/server_status.hpp"

namespace troupe::grpc {

namespace {

constexpr std::size_t long_answers_made = 2;
constexpr std::size_t long_answers_max = 64;
/// Parsing a larger body takes too long for an I/O thread.
constexpr std::size_t read_here_bytes_max = 64U << 10U;
constexpr std::uint64_t session_look_ms = 1'000;
/// Python clients check their registration every 30 s.
constexpr std::uint64_t left_kept_ms = 40'000;

std::uint64_t steady_now_ms() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

http::server_options options_of(const nacos_options& o) {
  http::server_options out;
  out.node = o.node;
  out.agreed_wait = o.agreed_wait;
  out.now_ms = o.now_ms;
  return out;
}

/// Behind a proxy, only the client knows its address. It may be a host name.
const std::string& address_of(const client_link& from, const message& setup) {
  constexpr std::size_t address_bytes_max = 128;
  const auto& declared = setup.client_ip;
  const auto is_allowed = [](char c) { return c > ' ' && c <= '~' && c != ','; };
  const bool is_valid = !declared.empty() && declared.size() <= address_bytes_max &&
                        std::all_of(declared.begin(), declared.end(), is_allowed);
  return is_valid ? declared : from.remote_ip();
}

/// Returns plain text, which unary_call puts into the response type of the request.
http::response plain_refusal(const http::request&, const http::denial& why) {
  return {why.status, why.text, {}, {}};
}

}  // namespace

class nacos_clients::inside : public std::enable_shared_from_this<inside> {
 public:
  inside(boost::asio::io_context& io, const std::shared_ptr<cluster_view>& view,
         const http::nacos_parts& parts, const nacos_options& o)
      : io_(io),
        naming_(parts.naming),
        steady_ms_(o.steady_ms ? o.steady_ms : steady_now_ms),
        now_ms_(o.now_ms ? o.now_ms : system_now_ms),
        elsewhere_(o.elsewhere ? o.elsewhere : [] { return std::vector<std::string>(); }),
        sessions_(std::make_shared<session_table>(steady_ms_)),
        subscribers_(
            std::make_shared<service_subscribers>(naming_.catalogue, naming_.switches, now_ms_)),
        watchers_(std::make_shared<config_watchers>(parts.configs)),
        service_names_(std::make_shared<fuzzy_watchers>(watched_services(naming_.catalogue))),
        config_names_(std::make_shared<fuzzy_watchers>(watched_configurations(parts.configs))),
        centre_(std::make_shared<http::config_centre>(view, options_of(o), parts.configs, nullptr)),
        guard_(std::make_shared<const http::guard>(parts.access.who, plain_refusal)),
        accounts_(parts.access.accounts),
        takes_part_in_(parts.takes_part_in) {
    aside_->show_in(*parts.queues, "grpc_long_requests");
    add_naming_requests(*kinds_, view, naming_, subscribers_, options_of(o), steady_ms_);
    add_config_requests(*kinds_, centre_, watchers_);
    add_fuzzy_watch_requests(*kinds_, service_names_, config_names_);
    notify_lock_waiters_ =
        add_lock_requests(*kinds_, view, o.node, o.agreed_ms ? o.agreed_ms : now_ms_);
    (*kinds_)["ServerCheckRequest"].response_type = "ServerCheckResponse";
    for (auto& [type, kind] : *kinds_) {
      kind.tally = {parts.requests, &parts.requests->add_route("grpc", type)};
    }
  }

  void watch(const std::shared_ptr<http::config_table>& configs);

  void streamed(const client_link_ptr& from, const message& m);
  void requested(const client_link_ptr& from, message m, answer done);
  void ended(const client_link_ptr& from);
  void tick();
  void locks_changed() const { notify_lock_waiters_(); }
  void leave();
  [[nodiscard]] bool have_left() const { return sessions_->size() == 0; }
  [[nodiscard]] std::shared_ptr<http::connected_clients> seen() const {
    return std::make_shared<grpc::connected>(connected::parts{
        sessions_, subscribers_, watchers_, naming_.ephemeral, redirects_, elsewhere_, steady_ms_});
  }

 private:
  void begin(const client_link_ptr& from, const message& m);
  void acknowledged(const session_ptr& who, const message& m);
  void check(const client_link_ptr& from, const message& m, answer done);
  void identify_sender(const request_kind_ptr& kind, const client_link_ptr& from,
                       const session_ptr& who, message m, answer done);
  void read_request(const request_kind_ptr& kind, const client_link_ptr& from,
                    const session_ptr& who, message m, answer done);
  void perform(const request_kind_ptr& kind, const client_link_ptr& from, const session_ptr& who,
               const message& m, answer done);
  void drop_unresponsive(const session_ptr& who);
  void withdraw(const session_ptr& who);
  void remove_instances(const session_ptr& who);
  void send_redirect(const client_redirects::client& c);
  void warn_about_calls_without_stream(const client_link_ptr& from);
  void advance_redirects(std::uint64_t now);
  void resume(held_listens::request held);
  void push();
  /// Null if the type has no handler.
  [[nodiscard]] request_kind_ptr kind_of(const std::string& type) const {
    const auto found = kinds_->find(type);
    return found == kinds_->end() ? nullptr : request_kind_ptr(kinds_, &found->second);
  }
  [[nodiscard]] call_threads threads() const { return {&io_, aside_}; }

  boost::asio::io_context& io_;
  const http::naming_services naming_;
  const std::function<std::uint64_t()> steady_ms_;
  const std::function<std::uint64_t()> now_ms_;
  const std::function<std::vector<std::string>()> elsewhere_;
  const std::shared_ptr<session_table> sessions_;
  const std::shared_ptr<client_redirects> redirects_ = std::make_shared<client_redirects>();
  const std::shared_ptr<service_subscribers> subscribers_;
  const std::shared_ptr<config_watchers> watchers_;
  const std::shared_ptr<fuzzy_watchers> service_names_;
  const std::shared_ptr<fuzzy_watchers> config_names_;
  const http::config_centre_ptr centre_;
  const std::shared_ptr<const http::guard> guard_;
  const std::shared_ptr<const http::account_table> accounts_;
  const std::function<bool(const std::string&)> takes_part_in_;
  const std::shared_ptr<request_kinds> kinds_ = std::make_shared<request_kinds>();
  std::function<void()> notify_lock_waiters_;
  std::atomic<bool> push_asked_{false};
  std::atomic<std::uint64_t> looked_ms_{0};
  log_throttle warnings_;
  held_listens held_;
  std::atomic<bool> is_leaving_{false};
  std::mutex left_mutex_;
  std::multimap<std::uint64_t, session_ptr> left_;  ///< by when their instances expire
  // Declared last, so destroyed first: their jobs use the other members without owning them.
  const std::shared_ptr<actors::blocking_work> aside_ =
      std::make_shared<actors::blocking_work>(long_answers_made, long_answers_max);
  actors::blocking_work pusher_{1, 8};
};

/// Holds weak references, because the watched objects may live longer.
void nacos_clients::inside::watch(const std::shared_ptr<http::config_table>& configs) {
  naming_.catalogue->watch([weak = weak_from_this()](const naming::service_key& key) {
    const auto self = weak.lock();
    if (!self) return;
    const bool is_subscribed = self->subscribers_->changed(key);
    const bool is_watched =
        self->service_names_->changed({key.namespace_id, key.service_group, key.name});
    if (is_subscribed || is_watched) self->push();
  });
  configs->watch([weak = weak_from_this()](const http::config_table::changed_keys& keys) {
    const auto self = weak.lock();
    if (!self) return;
    self->watchers_->changed(keys);
    for (const auto& key : keys) self->config_names_->changed(watched_name(key));
    self->push();
  });
}

// ---- the stream ---------------------------------------------------------------------------------

void nacos_clients::inside::streamed(const client_link_ptr& from, const message& m) {
  // Stream messages carry no token.
  if (!guard_->lets_strangers_send(m.body.size())) {
    actors::log_warning("refused {} at the gRPC port: a stream message exceeds {} bytes",
                        from->remote_ip(), http::stranger_bytes_max);
    return from->end();
  }
  if (m.type == "ConnectionSetupRequest") return begin(from, m);
  if (const auto who = sessions_->touch(from)) acknowledged(who, m);
}

void nacos_clients::inside::begin(const client_link_ptr& from, const message& m) {
  const auto body = read_body(m.body);
  if (!body) {
    actors::log_warning("{}: cannot parse the ConnectionSetupRequest; closing the connection",
                        from->id());
    return from->end();
  }
  if (sessions_->touch(from)) return;  // a second setup is ignored
  if (is_leaving_ || !naming_.catalogue->is_loaded()) return from->end();
  const auto& labels = field_at(*body, "labels");
  const auto who = sessions_->begin(
      from, {text_at(*body, "clientVersion"), text_at(labels, "AppName"), address_of(*from, m),
             text_at(labels, "app_Vipserver-Tag"), now_ms_()});
  if (!who) {
    actors::log_warning("{}: too many gRPC clients; closing the connection", from->id());
    return from->end();
  }
  // Only clients that send an ability table understand SetupAckRequest.
  if (field_at(*body, "abilityTable").is_null()) return;
  json_members abilities;
  abilities.json("abilityTable",
                 R"({"supportPersistentInstanceByGrpc":true,"fuzzyWatch":true,"lock":true})");
  who->push("SetupAckRequest", "internal", who->next_request(), abilities);
}

/// Clients acknowledge with types that do not match the push, and send "success":false together
/// with "resultCode":200.
void nacos_clients::inside::acknowledged(const session_ptr& who, const message& m) {
  const auto body = read_body(m.body);
  if (!body) return;
  const auto request = http::parse_number(text_at(*body, "requestId"), 1, UINT64_MAX);
  const auto result = text_at(*body, "resultCode");
  if (!request || !(result.empty() || result == "200")) return;
  const auto now = steady_ms_();
  if (subscribers_->acknowledged(who, *request, now)) {
    if (subscribers_->has_work(now)) push();
  } else if (watchers_->acknowledged(who, *request, now)) {
    if (watchers_->has_work(now)) push();
  } else if (service_names_->acknowledged(who, *request) ||
             config_names_->acknowledged(who, *request)) {
    push();
  }
}

void nacos_clients::inside::ended(const client_link_ptr& from) {
  if (const auto who = sessions_->end(from)) withdraw(who);
}

/// A client's instances are removed with its connection. After a redirect they are kept for a
/// while, so that it can register at another node.
void nacos_clients::inside::withdraw(const session_ptr& who) {
  who->end();
  held_.forget(who);
  subscribers_->forget(who);
  watchers_->forget(who);
  service_names_->forget(who);
  config_names_->forget(who);
  if (is_leaving_) return;
  if (!who->is_redirected()) return remove_instances(who);
  naming_.ephemeral->leave(who->name());
  const std::lock_guard lock(left_mutex_);
  left_.emplace(steady_ms_() + left_kept_ms, who);
}

void nacos_clients::inside::remove_instances(const session_ptr& who) {
  if (!naming_.ephemeral->end(who->name())) return;
  boost::asio::post(io_, [self = shared_from_this(), who] { self->remove_instances(who); });
}

void nacos_clients::inside::drop_unresponsive(const session_ptr& who) {
  actors::log_info("{} ({}) is unresponsive; closing the connection", who->link()->id(),
                   who->info().version);
  ended(who->link());
  who->link()->end();
}

// ---- requests -----------------------------------------------------------------------------------

void nacos_clients::inside::requested(const client_link_ptr& from, message m, answer done) {
  if (m.type == "ServerCheckRequest") return check(from, m, std::move(done));
  const auto who = sessions_->touch(from);
  if (m.type == "HealthCheckRequest") {
    // Not 301: some clients treat it as healthy and stay on a node where they have no session.
    // Java reconnects on ConnectResetRequest; a failed check too would make it reconnect twice.
    const bool may_stay = who && (who->is_java() || (!who->is_redirected() && !is_leaving_));
    return done(may_stay ? succeeded("HealthCheckResponse")
                         : error_response(nacos_error::failed, "Connection is unregistered."));
  }
  if (who && held_.hold(who, m, done, steady_ms_())) return;
  const auto kind = kind_of(m.type);
  if (!kind) {
    return done(error_response(nacos_error::unknown_type, "RequestHandler Not Found"));
  }
  if (!who) {
    warn_about_calls_without_stream(from);
    kind->tally->add(http::request_outcome::refused, http::route_tally::clock::now());
    return done(error_response(nacos_error::unregistered, "Connection is unregistered."));
  }
  if (guard_->lets_strangers_send(m.body.size())) {
    return read_request(kind, from, who, std::move(m), std::move(done));
  }
  identify_sender(kind, from, who, std::move(m), std::move(done));
}

/// Authenticates by the headers alone. Authorization depends on the body and follows parsing.
void nacos_clients::inside::identify_sender(const request_kind_ptr& kind,
                                            const client_link_ptr& from, const session_ptr& who,
                                            message m, answer done) {
  const auto call =
      std::make_shared<unary_call>(kind, from, who, m, body_json::object(), threads(), done);
  const auto held = std::make_shared<std::pair<message, answer>>(std::move(m), std::move(done));
  guard_->identify(
      call, *call->form(),
      [weak = weak_from_this(), guard = guard_, kind, from, who, held](const std::string&) {
        if (const auto self = weak.lock()) {
          self->read_request(kind, from, who, std::move(held->first), std::move(held->second));
        }
      });
}

void nacos_clients::inside::read_request(const request_kind_ptr& kind, const client_link_ptr& from,
                                         const session_ptr& who, message m, answer done) {
  if (m.body.size() <= read_here_bytes_max) {
    return perform(kind, from, who, m, std::move(done));
  }
  const auto held = std::make_shared<std::pair<message, answer>>(std::move(m), std::move(done));
  const auto work = [this, kind, from, who, held] {
    try {
      perform(kind, from, who, held->first, held->second);
    } catch (const std::exception& e) {
      actors::log_error("a gRPC request failed: {}", e.what());
    }
  };
  if (!aside_->post(work, actors::tenant_hash(from->remote_ip()))) {
    kind->tally->add(http::request_outcome::overloaded, http::route_tally::clock::now());
    held->second(refused(kind->response_type, nacos_error::too_much,
                         "too many long requests are being parsed; try again later",
                         kind->refusal_fields(body_json::object())));
  }
}

void nacos_clients::inside::perform(const request_kind_ptr& kind, const client_link_ptr& from,
                                    const session_ptr& who, const message& m, answer done) {
  auto body = read_body(m.body);
  if (!body) {
    kind->tally->add(http::request_outcome::refused, http::route_tally::clock::now());
    return done(error_response(nacos_error::unreadable, "cannot parse the request body"));
  }
  const auto call = std::make_shared<unary_call>(kind, from, who, m, std::move(*body), threads(),
                                                 std::move(done));
  if (auto closed = http::closed_to(call->request(), naming_, takes_part_in_)) {
    return call->respond(std::move(*closed));
  }
  const auto handle = [call, kind, from] {
    const auto* const field = call->body().contains("namespace") ? "namespace" : "tenant";
    const auto in = text_at(call->body(), field);
    if (from->take_slot(call->user(), in)) return kind->handle(call);
    call->refuse(nacos_error::too_much, "the limit of gRPC connections is reached");
    from->end();  // so that the client tries another node
  };
  if (!guard_->is_enabled()) return handle();
  // A password check may finish after this object is gone, and still needs the guard.
  guard_->permit(
      call, kind->mode,
      [call, kind] { return kind->touched != nullptr ? kind->touched(*call) : resources(); },
      [call, handle, guard = guard_, accounts = accounts_] {
        call->who()->note_user({accounts, call->signed_in()});
        handle();
      });
}

/// Clients send requests right after this check, so it fails until the node has caught up.
void nacos_clients::inside::check(const client_link_ptr& from, const message& m, answer done) {
  const auto call = std::make_shared<unary_call>(kind_of(m.type), from, nullptr, m,
                                                 body_json::object(), threads(), std::move(done));
  if (is_leaving_ || !naming_.catalogue->is_loaded()) return call->respond({503, {}, {}, {}});
  centre_->when_current({call}, [call, id = from->id()] {
    json_members more;
    call->succeed(more.text("connectionId", id).flag("supportAbilityNegotiation", true));
  });
}

void nacos_clients::inside::warn_about_calls_without_stream(const client_link_ptr& from) {
  if (!warnings_.passes(steady_ms_())) return;
  actors::log_warning(
      "{}: received a request on a connection without a stream; the client must reconnect. If this "
      "repeats, a proxy spreads requests over its own connections: configure it for TCP "
      "pass-through",
      from->id());
}

// ---- time ---------------------------------------------------------------------------------------

void nacos_clients::inside::tick() {
  const auto now = steady_ms_();
  for (const auto& name : naming_.ephemeral->take_doubted()) sessions_->doubt(name);
  if (now - looked_ms_ >= session_look_ms) {
    looked_ms_ = now;
    for (const auto& who : sessions_->unresponsive()) drop_unresponsive(who);
  }
  advance_redirects(now);
  notify_lock_waiters_();
  for (auto& each : held_.due(now)) resume(std::move(each));
  if (subscribers_->has_work(now) || watchers_->has_work(now) || service_names_->has_work(now) ||
      config_names_->has_work(now)) {
    push();
  }
}

void nacos_clients::inside::resume(held_listens::request held) {
  boost::asio::post(io_, [self = shared_from_this(), r = std::move(held)]() mutable {
    try {
      if (r.who->has_ended()) return r.refuse();
      self->requested(r.who->link(), std::move(r.asked), std::move(r.done));
    } catch (const std::exception& e) {
      actors::log_error("a gRPC request failed: {}", e.what());
    }
  });
}

void nacos_clients::inside::leave() {
  is_leaving_ = true;
  const auto all = sessions_->all();
  for (const auto& who : all) who->mark_redirected();
  // A client that is redirected while no other node is available retries without a pause.
  if (!elsewhere_().empty()) return redirects_->add(all, {}, steady_ms_());
  for (const auto& who : all) who->link()->end();
}

void nacos_clients::inside::send_redirect(const client_redirects::client& c) {
  const auto who = c.who.lock();
  if (!who) return;
  json_members to;
  if (const auto at = codec::split_address(c.to)) {
    to.text("serverIp", codec::with_brackets(at->host)).text("serverPort", at->port);
  }
  who->mark_redirected();
  who->push("ConnectResetRequest", "internal", who->next_request(),
            to.text("connectionId", who->link()->id()));
}

void nacos_clients::inside::advance_redirects(std::uint64_t now) {
  const auto due = redirects_->due(now);
  for (const auto& each : due.redirected) send_redirect(each);
  for (const auto& each : due.ended) {
    if (const auto who = each.who.lock()) who->link()->end();
  }
  std::vector<session_ptr> forgotten;
  {
    const std::lock_guard lock(left_mutex_);
    while (!left_.empty() && left_.begin()->first <= now) {
      forgotten.push_back(std::move(left_.begin()->second));
      left_.erase(left_.begin());
    }
  }
  for (const auto& who : forgotten) remove_instances(who);
}

/// At most one round of pushes is queued, however often this is called.
void nacos_clients::inside::push() {
  if (push_asked_.exchange(true)) return;
  const bool taken = pusher_.post([this] {
    push_asked_ = false;
    const auto now = steady_ms_();
    subscribers_->work(now);
    watchers_->work(now);
    service_names_->work(now);
    config_names_->work(now);
  });
  if (!taken) push_asked_ = false;  // the next tick retries
}

// ---- nacos_clients ------------------------------------------------------------------------------

nacos_clients::nacos_clients(boost::asio::io_context& io, const std::shared_ptr<cluster_view>& view,
                             const http::nacos_parts& parts, const nacos_options& options)
    : inside_(std::make_shared<inside>(io, view, parts, options)) {
  inside_->watch(parts.configs);
}

nacos_clients::~nacos_clients() = default;

void nacos_clients::streamed(const client_link_ptr& from, message m) {
  inside_->streamed(from, m);
}

void nacos_clients::requested(const client_link_ptr& from, message m, answer done) {
  inside_->requested(from, std::move(m), std::move(done));
}

void nacos_clients::stream_ended(const client_link_ptr& from) {
  inside_->ended(from);
}

void nacos_clients::tick() {
  inside_->tick();
}

void nacos_clients::locks_changed() {
  inside_->locks_changed();
}

void nacos_clients::leave() {
  inside_->leave();
}

bool nacos_clients::have_left() const {
  return inside_->have_left();
}

std::shared_ptr<http::connected_clients> nacos_clients::connected() const {
  return inside_->seen();
}

}  // namespace troupe::grpc
