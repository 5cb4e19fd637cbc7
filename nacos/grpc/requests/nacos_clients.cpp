#include "nacos/grpc/requests/nacos_clients.hpp"

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <exception>
#include <map>
#include <mutex>
#include <utility>

#include "actors/logging.hpp"
#include "actors/system_clock.hpp"
#include "codec/address.hpp"
#include "http/access/guard.hpp"
#include "nacos/grpc/requests/config_requests.hpp"
#include "nacos/grpc/requests/connected.hpp"
#include "nacos/grpc/requests/held_listens.hpp"
#include "nacos/grpc/requests/lock_requests.hpp"
#include "nacos/grpc/requests/name_requests.hpp"
#include "nacos/grpc/requests/naming_requests.hpp"
#include "nacos/grpc/requests/send_off.hpp"
#include "nacos/grpc/requests/session_table.hpp"
#include "nacos/grpc/requests/unary_call.hpp"
#include "nacos/grpc/wire/seldom.hpp"
#include "nacos/http/nacos_access.hpp"
#include "nacos/http/naming/service_parameters.hpp"
#include "nacos/http/server_status.hpp"

namespace troupe::grpc {

namespace {

constexpr std::size_t long_answers_made = 2;
constexpr std::size_t long_answers_max = 64;
/// Reading more than that takes too long for a thread that serves sockets.
constexpr std::size_t read_here_bytes_max = 64U << 10U;
constexpr std::uint64_t session_look_ms = 1'000;
/// Clients in Python look every 30 s whether they are registered.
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

/// Refusals are texts here: the call puts them into the answer that belongs to the request.
http::response plain_refusal(const http::request&, const http::denial& why) {
  return http::plain_text(why.status, why.text);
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
        service_names_(std::make_shared<name_watchers>(watched_services(naming_.catalogue))),
        config_names_(std::make_shared<name_watchers>(watched_configurations(parts.configs))),
        centre_(std::make_shared<http::config_centre>(view, options_of(o), parts.configs, nullptr)),
        door_(std::make_shared<const http::guard>(parts.access.who, plain_refusal)),
        gate_(std::make_shared<const http::gate>(
            [parts, door = door_](const http::exchange_ptr& call, std::function<void()> pass) {
              const auto& r = call->request();
              if (auto closed = http::closed_to(r, parts.naming, parts.takes_part_in)) {
                call->respond(std::move(*closed));
              } else {
                door->admit(call, http::nacos_need_of(r).value_or(http::need_of(r)),
                            std::move(pass));
              }
            })) {
    aside_->show_in(*parts.queues, "grpc_long_requests");
    add_naming_requests(*kinds_, view, naming_, subscribers_, options_of(o), steady_ms_);
    add_config_requests(*kinds_, centre_, watchers_);
    add_name_requests(*kinds_, service_names_, config_names_);
    add_lock_requests(*kinds_, view, o.node, o.agreed_ms ? o.agreed_ms : now_ms_);
    (*kinds_)["ServerCheckRequest"].answer = "ServerCheckResponse";
    for (auto& [type, kind] : *kinds_) {
      kind.tally = {parts.requests, &parts.requests->add_route("grpc", type)};
    }
  }

  void watch(const std::shared_ptr<http::config_table>& configs);

  void streamed(const client_link_ptr& from, const message& m);
  void requested(const client_link_ptr& from, message m, answer done);
  void ended(const client_link_ptr& from);
  void tick();
  void leave();
  [[nodiscard]] bool have_left() const { return sessions_->size() == 0; }
  [[nodiscard]] std::shared_ptr<http::connected_clients> seen() const {
    return std::make_shared<grpc::connected>(connected::parts{
        sessions_, subscribers_, watchers_, naming_.ephemeral, leavers_, elsewhere_, steady_ms_});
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
  void give_up(const session_ptr& who);
  void withdraw(const session_ptr& who);
  void take_away(const session_ptr& who);
  void ask_to_go(const send_off::client& c);
  void warn_about_calls_without_stream(const client_link_ptr& from);
  void see_off(std::uint64_t now);
  void resume(held_listens::request held);
  void push();
  /// Null when nobody answers it.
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
  const std::shared_ptr<send_off> leavers_ = std::make_shared<send_off>();
  const std::shared_ptr<service_subscribers> subscribers_;
  const std::shared_ptr<config_watchers> watchers_;
  const std::shared_ptr<name_watchers> service_names_;
  const std::shared_ptr<name_watchers> config_names_;
  const http::config_centre_ptr centre_;
  const std::shared_ptr<const http::guard> door_;
  const std::shared_ptr<const http::gate> gate_;
  const std::shared_ptr<request_kinds> kinds_ = std::make_shared<request_kinds>();
  std::atomic<bool> push_asked_{false};
  std::atomic<std::uint64_t> looked_ms_{0};
  seldom warnings_;
  held_listens held_;
  std::atomic<bool> is_leaving_{false};
  std::mutex left_mutex_;
  std::multimap<std::uint64_t, session_ptr> left_;  ///< by when what they registered goes
  // End first: their jobs use the rest, and do not own it.
  const std::shared_ptr<naming::blocking_work> aside_ =
      std::make_shared<naming::blocking_work>(long_answers_made, long_answers_max);
  naming::blocking_work pusher_{1, 8};
};

/// Weakly: what is watched may live longer.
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
  // Nothing on the stream carries a token.
  if (!door_->lets_strangers_send(m.body.size())) {
    actors::log_warning(
        "refused {} at the gRPC port: a message on its stream has more than {} bytes",
        from->remote_ip(), http::stranger_bytes_max);
    return from->end();
  }
  if (m.type == "ConnectionSetupRequest") return begin(from, m);
  if (const auto who = sessions_->heard(from)) acknowledged(who, m);
}

void nacos_clients::inside::begin(const client_link_ptr& from, const message& m) {
  const auto body = read_body(m.body);
  if (!body) {
    actors::log_warning("{}: a client's setup cannot be read, its connection is closed",
                        from->id());
    return from->end();
  }
  if (sessions_->heard(from)) return;  // a second one changes nothing
  if (is_leaving_ || !naming_.catalogue->is_loaded()) return from->end();
  const auto& labels = field_at(*body, "labels");
  const auto who =
      sessions_->begin(from, {text_at(*body, "clientVersion"), text_at(labels, "AppName"),
                              m.client_ip, text_at(labels, "app_Vipserver-Tag"), now_ms_()});
  if (!who) {
    actors::log_warning("{}: too many clients over gRPC, its connection is closed", from->id());
    return from->end();
  }
  // Only who says what he can do understands it.
  if (field_at(*body, "abilityTable").is_null()) return;
  json_members abilities;
  abilities.json("abilityTable",
                 R"({"supportPersistentInstanceByGrpc":true,"fuzzyWatch":true,"lock":true})");
  who->push("SetupAckRequest", "internal", who->next_request(), abilities);
}

/// Clients answer with other types than they were asked with, and say "success":false beside
/// "resultCode":200.
void nacos_clients::inside::acknowledged(const session_ptr& who, const message& m) {
  const auto body = read_body(m.body);
  if (!body) return;
  const auto request = http::parse_number(text_at(*body, "requestId"), 1, UINT64_MAX);
  const auto result = text_at(*body, "resultCode");
  if (!request || !(result.empty() || result == "200")) return;
  const auto now = steady_ms_();
  if (subscribers_->acknowledged(who, *request, now)) {
    if (subscribers_->has_work(now)) push();
  } else if (!watchers_->acknowledged(who, *request, now) &&
             (service_names_->acknowledged(who, *request) ||
              config_names_->acknowledged(who, *request))) {
    push();
  }
}

void nacos_clients::inside::ended(const client_link_ptr& from) {
  if (const auto who = sessions_->end(from)) withdraw(who);
}

/// What a client registered goes with its connection, unless he was asked to leave it: then he
/// needs a while to register elsewhere.
void nacos_clients::inside::withdraw(const session_ptr& who) {
  who->end();
  held_.forget(who);
  subscribers_->forget(who);
  watchers_->forget(who);
  service_names_->forget(who);
  config_names_->forget(who);
  if (is_leaving_) return;
  if (!who->is_sent_away()) return take_away(who);
  naming_.ephemeral->leave(who->name());
  const std::lock_guard lock(left_mutex_);
  left_.emplace(steady_ms_() + left_kept_ms, who);
}

void nacos_clients::inside::take_away(const session_ptr& who) {
  if (!naming_.ephemeral->end(who->name())) return;
  boost::asio::post(io_, [self = shared_from_this(), who] { self->take_away(who); });
}

void nacos_clients::inside::give_up(const session_ptr& who) {
  actors::log_info("{} ({}) does not answer, its connection is closed", who->link()->id(),
                   who->said().version);
  ended(who->link());
  who->link()->end();
}

// ---- requests -----------------------------------------------------------------------------------

void nacos_clients::inside::requested(const client_link_ptr& from, message m, answer done) {
  if (m.type == "ServerCheckRequest") return check(from, m, std::move(done));
  const auto who = sessions_->heard(from);
  if (m.type == "HealthCheckRequest") {
    // Not 301: some clients take that for health, and stay where nobody knows them.
    // Java moves on ConnectResetRequest: a failed check beside it would make it move twice.
    const bool may_stay = who && (who->is_java() || (!who->is_sent_away() && !is_leaving_));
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
  if (door_->lets_strangers_send(m.body.size())) {
    return read_request(kind, from, who, std::move(m), std::move(done));
  }
  identify_sender(kind, from, who, std::move(m), std::move(done));
}

/// By the headers alone. What the sender may do depends on the body, and is judged after it is
/// read.
void nacos_clients::inside::identify_sender(const request_kind_ptr& kind,
                                            const client_link_ptr& from, const session_ptr& who,
                                            message m, answer done) {
  const auto call =
      std::make_shared<unary_call>(kind, from, who, m, body_json::object(), threads(), done);
  const auto held = std::make_shared<std::pair<message, answer>>(std::move(m), std::move(done));
  door_->identify(
      call, *call->form(),
      [weak = weak_from_this(), door = door_, kind, from, who, held](const std::string&) {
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
  const bool taken = aside_->post([this, kind, from, who, held] {
    try {
      perform(kind, from, who, held->first, held->second);
    } catch (const std::exception& e) {
      actors::log_error("a request over gRPC failed: {}", e.what());
    }
  });
  if (!taken) {
    kind->tally->add(http::request_outcome::overloaded, http::route_tally::clock::now());
    held->second(refused(kind->answer, nacos_error::too_much,
                         "too many long requests are being read; try again later",
                         kind->refusal(body_json::object())));
  }
}

void nacos_clients::inside::perform(const request_kind_ptr& kind, const client_link_ptr& from,
                                    const session_ptr& who, const message& m, answer done) {
  auto body = read_body(m.body);
  if (!body) {
    kind->tally->add(http::request_outcome::refused, http::route_tally::clock::now());
    return done(error_response(nacos_error::unreadable, "the request's body cannot be read"));
  }
  const auto call = std::make_shared<unary_call>(kind, from, who, m, std::move(*body), threads(),
                                                 std::move(done));
  // Whoever is asked for a password long after still needs the gate.
  (*gate_)(call, [call, kind, gate = gate_] { kind->handle(call); });
}

/// Clients that are let in ask at once: this node has to know what stands.
void nacos_clients::inside::check(const client_link_ptr& from, const message& m, answer done) {
  const auto call = std::make_shared<unary_call>(kind_of(m.type), from, nullptr, m,
                                                 body_json::object(), threads(), std::move(done));
  if (is_leaving_ || !naming_.catalogue->is_loaded()) return call->respond({503, {}, {}, {}});
  centre_->when_current(call, http::config_dialect::v1, [call, id = from->id()] {
    json_members more;
    call->succeed(more.text("connectionId", id).flag("supportAbilityNegotiation", true));
  });
}

void nacos_clients::inside::warn_about_calls_without_stream(const client_link_ptr& from) {
  if (!warnings_.passes(steady_ms_())) return;
  actors::log_warning(
      "{}: a request came over a connection without a stream, its client has to connect anew; "
      "where it happens again and again a proxy spreads requests over connections of its own: it "
      "must pass TCP on as it is",
      from->id());
}

// ---- time ---------------------------------------------------------------------------------------

void nacos_clients::inside::tick() {
  const auto now = steady_ms_();
  for (const auto& name : naming_.ephemeral->take_doubted()) sessions_->doubt(name);
  if (now - looked_ms_ >= session_look_ms) {
    looked_ms_ = now;
    for (const auto& who : sessions_->silent()) give_up(who);
  }
  see_off(now);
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
      actors::log_error("a request over gRPC failed: {}", e.what());
    }
  });
}

void nacos_clients::inside::leave() {
  is_leaving_ = true;
  const auto all = sessions_->all();
  for (const auto& who : all) who->send_away();
  // Whoever is asked to go while there is nowhere to go tries again and again, without a pause.
  if (!elsewhere_().empty()) return leavers_->add(all, {}, steady_ms_());
  for (const auto& who : all) who->link()->end();
}

void nacos_clients::inside::ask_to_go(const send_off::client& c) {
  const auto who = c.who.lock();
  if (!who) return;
  json_members to;
  if (const auto at = codec::split_address(c.to)) {
    to.text("serverIp", codec::with_brackets(at->host)).text("serverPort", at->port);
  }
  who->send_away();
  who->push("ConnectResetRequest", "internal", who->next_request(),
            to.text("connectionId", who->link()->id()));
}

void nacos_clients::inside::see_off(std::uint64_t now) {
  const auto due = leavers_->due(now);
  for (const auto& each : due.told) ask_to_go(each);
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
  for (const auto& who : forgotten) take_away(who);
}

/// However often it is asked for, one round waits.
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
  if (!taken) push_asked_ = false;  // the next tick asks again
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
