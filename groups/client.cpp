#include "troupe/client.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "actors/deadline.hpp"
#include "actors/io_scheduler.hpp"
#include "actors/links/peer_link.hpp"
#include "actors/own_thread.hpp"
#include "actors/result.hpp"
#include "actors/ticker.hpp"
#include "codec/catalog.hpp"
#include "codec/frame.hpp"
#include "codec/group_name.hpp"
#include "groups/address.hpp"
#include "groups/requests/client_router.hpp"
#include "groups/requests/timed_backend.hpp"

namespace troupe {

using groups::clock;

namespace {

constexpr std::chrono::milliseconds pause_between_removals{100};

std::chrono::milliseconds time_until(clock::time_point deadline) {
  return std::chrono::milliseconds{milliseconds_left(clock::now(), deadline)};
}

/// From the response to `find`, whose error quotes a group that is being removed. Empty if none.
std::string_view exact_name_of(const result& found, std::string_view group) {
  return found ? found->data.view() : codec::exact_name_quoted_in(found.error().message, group);
}

/// Sends every request to the router. Outlives the client: then requests fail.
class remote_backend : public groups::timed_backend,
                       public std::enable_shared_from_this<remote_backend> {
 public:
  explicit remote_backend(groups::client_router_actor router) : router_(std::move(router)) {}

  void propose(const std::string& group, raft::bytes command, const propose_options& options,
               completion done) override {
    codec::request r;
    r.kind =
        options.in_session ? codec::request_kind::propose_session : codec::request_kind::propose;
    codec::address_to(r, group);
    r.expected_term = options.expected_term;
    r.data = std::move(command);
    ask(std::move(r), options.timeout, std::move(done));
  }

  void query(const std::string& group, raft::bytes request, const query_options& options,
             completion done) override {
    codec::request r;
    const bool local = options.consistency == consistency::local;
    r.kind = local ? codec::request_kind::query_local : codec::request_kind::query;
    codec::address_to(r, group);
    r.data = std::move(request);
    r.after = options.after;
    if (!r.after || codec::kind_named_by(group).empty()) {
      return ask(std::move(r), options.timeout, std::move(done));
    }
    // A node that fails does not say which group it had, and the index is only for that one.
    const auto deadline = deadline_after(clock::now(), options.timeout);
    auto ask_found = [self = shared_from_this(), r = std::move(r), deadline,
                      done = std::move(done)](const result& found) mutable {
      if (!found && is_retriable(found.error().code)) return done(found);
      const auto exact = exact_name_of(found, r.group);
      // Without a name, the node says why it rejects the query.
      if (!exact.empty()) codec::address_to(r, exact);
      self->ask(std::move(r), time_until(deadline), std::move(done));
    };
    ask_catalog({codec::catalog_action::find, group}, options.timeout, std::move(ask_found));
  }

  void ask_catalog(const codec::catalog_request& request, std::chrono::milliseconds timeout,
                   completion done) {
    codec::request r;
    const bool reads = !codec::is_change(request.action);
    r.kind = reads ? codec::request_kind::query : codec::request_kind::propose;
    r.group = codec::catalog_name;
    r.data = raft::bytes(codec::encode_catalog_request(request));
    ask(std::move(r), timeout, std::move(done));
  }

  /// Finds the group's ID first, so that no attempt can reach a later group of that name.
  void remove(const std::string& group, clock::time_point deadline, completion done) {
    if (codec::kind_named_by(group).empty()) {
      return try_removal(group, deadline, std::nullopt, std::move(done));
    }
    auto remove_found = [self = shared_from_this(), group, deadline,
                         done = std::move(done)](const result& found) {
      auto name = exact_name_of(found, group);
      // The removal says which permission it needs.
      if (!found && found.error().code == error_code::refused) name = group;
      if (name.empty()) return done(found);
      self->try_removal(std::string(name), deadline, std::nullopt, done);
    };
    ask_catalog({codec::catalog_action::find, group}, time_until(deadline),
                std::move(remove_found));
  }

  /// `doubt` is the error of an earlier attempt, which may have removed the group.
  void try_removal(const std::string& group, clock::time_point deadline, std::optional<error> doubt,
                   completion done) {
    auto conclude = [self = shared_from_this(), group, deadline, doubt = std::move(doubt),
                     done = std::move(done)](const result& r) {
      if (r || (doubt && r.error().code == error_code::unknown_group)) return done(response{});
      auto why = r.error();
      if (why.code != error_code::outcome_unknown) {
        return done(raft::unexpected(doubt.value_or(why)));
      }
      if (codec::split_exact_name(group).id.is_none()) return done(r);
      why.message += "; to finish, remove " + codec::quoted_group(group);
      if (time_until(deadline) <= 2 * pause_between_removals) return done(raft::unexpected(why));
      groups::call_after(*self, pause_between_removals, [self, group, deadline, why, done] {
        self->try_removal(group, deadline, why, done);
      });
    };
    ask_catalog({codec::catalog_action::remove, group}, time_until(deadline), std::move(conclude));
  }

  void ask(codec::request r, std::chrono::milliseconds timeout, completion done) {
    if (r.data.size() > codec::payload_bytes_max) {
      return done(raft::unexpected(
          error{error_code::too_large,
                "a request has " + std::to_string(r.data.size()) + " bytes, at most " +
                    std::to_string(codec::payload_bytes_max) + " are allowed",
                {}}));
    }
    static const auto not_sent = std::make_shared<const error>(
        error{error_code::shutting_down, "the client was stopped", {}});
    auto promise = std::make_shared<actors::promise>(std::move(done), not_sent);
    std::lock_guard lock(guard_);
    if (!router_) return;
    actors::send(*router_,
                 groups::client_request{std::move(r), deadline_after(clock::now(), timeout),
                                        std::move(promise)});
  }

  /// Ends the router and hands it over, to wait for its end.
  std::optional<groups::client_router_actor> stop() {
    std::lock_guard lock(guard_);
    if (router_) actors::kill(*router_);
    return std::exchange(router_, std::nullopt);
  }

 private:
  std::mutex guard_;
  std::optional<groups::client_router_actor> router_;
};

}  // namespace

/// Why the last node that was reached let the client in, or not: for whoever waited in vain.
class last_refusal {
 public:
  using admission = std::shared_ptr<const bool>;
  using rejection = std::shared_ptr<const std::string>;

  void set(std::string why) {
    const std::lock_guard lock(guard_);
    why_ = std::move(why);
  }
  /// A node has accepted the client. Hold the result for as long as that connection is open.
  [[nodiscard]] admission admit() {
    const std::lock_guard lock(guard_);
    why_.clear();
    return admitted_;
  }
  /// A node has rejected the credentials. Hold the result for as long as it keeps doing so.
  [[nodiscard]] rejection reject(const std::string& why) {
    auto held = std::make_shared<const std::string>(why);
    const std::lock_guard lock(guard_);
    why_ = why;
    rejected_ = held;
    return held;
  }
  /// The code is `refused` only if a node still rejects the client, and none serves it.
  [[nodiscard]] error get() const {
    const std::lock_guard lock(guard_);
    const auto rejected = rejected_.lock();
    if (rejected && admitted_.use_count() == 1) return {error_code::refused, *rejected, {}};
    return {error_code::no_leader, why_, {}};
  }

 private:
  mutable std::mutex guard_;
  std::string why_;
  std::weak_ptr<const std::string> rejected_;
  const admission admitted_ = std::make_shared<const bool>(true);
};

class client::internals {
 public:
  explicit internals(client_options o) : options_(std::move(o)) {
    actors::register_messages(config_);
    groups::register_messages(config_);
    actors::run_on(config_, io_, threads_);
    system_ = std::make_unique<caf::actor_system>(config_);
    for (std::size_t i = 0; i < threads_; ++i) {
      io_threads_.emplace_back([this] {
        actors::this_thread_role() = {.owner = &io_, .is_io_thread = true};
        io_.run();
      });
    }
    ticker_ = actors::spawn_ticker(*system_, std::chrono::milliseconds{10});
    backend = std::make_shared<remote_backend>(groups::spawn_client_router(
        *system_,
        {options_.endpoints,
         [this](std::size_t node, const std::string& address) { return make_link(node, address); },
         *ticker_, [refusals = refusals_] { return refusals->get(); }}));
    backend->start_timer(*system_);
  }

  ~internals() {
    if (actors::is_thread_of(io_)) actors::abort_destruction("client");
    // The router makes links: only after its end are all of them known.
    if (const auto router = backend->stop()) {
      caf::scoped_actor waiting{*system_};
      waiting->wait_for(*router);
    }
    actors::kill(*ticker_);
    ticker_.reset();
    for (const auto& link : links()) actors::kill(link);
    backend->stop_timer();
    system_->await_all_actors_done();
    work_.reset();
    io_.stop();
    for (auto& t : io_threads_) t.join();
    actors::finish_handlers(io_);
  }

  std::shared_ptr<remote_backend> backend;

 private:
  /// Of one link, whose callbacks run in order.
  struct last_handshake {
    last_refusal::admission admission;
    last_refusal::rejection rejection;
    bool is_rejection_new = false;  ///< its attempt has not ended yet
  };

  actors::peer_link_actor make_link(std::size_t node, const std::string& address) {
    const auto at = groups::split_address(address);
    actors::peer_link_options l;
    l.peer = raft::node_id{node + 1};  // our own number for it, only for the log
    l.host = at ? at->host : address;
    l.port = at ? at->port : "0";
    l.hello.cluster = options_.cluster;
    l.credentials = {options_.user, options_.password};
    const auto last = std::make_shared<last_handshake>();
    l.refused = [refusals = refusals_, address, last](const codec::hello_reply& why) {
      const auto text = address + " rejects this client: " + why.message;
      if (why.code != error_code::refused) return refusals->set(text);
      last->rejection = refusals->reject(text);
      last->is_rejection_new = true;
    };
    l.accept = [refusals = refusals_, last](const codec::hello_reply&) {
      last->admission = refusals->admit();
      last->rejection.reset();
      return true;
    };
    // A node that has stopped since, or cannot check credentials now, no longer rejects them.
    l.attempt_ended = [last] {
      last->admission.reset();
      if (!std::exchange(last->is_rejection_new, false)) last->rejection.reset();
    };
    l.tls = options_.tls;
    l.tls_failed = [refusals = refusals_](const std::string& why) { refusals->set(why); };
    l.io = &io_;
    // A node that is cut off must not hold requests much longer than its groups do without it.
    l.ping_interval = std::chrono::milliseconds{250};
    l.silence_max = std::chrono::milliseconds{1000};
    l.ticker = *ticker_;
    l.lost = [](std::optional<raft::group_id>) {};
    l.gone = [] {};
    auto link = actors::spawn_peer_link(*system_, std::move(l));
    std::lock_guard lock(guard_);
    std::erase_if(
        links_, [](const auto& a) { return caf::actor_cast<caf::strong_actor_ptr>(a) == nullptr; });
    links_.push_back(caf::actor_cast<caf::weak_actor_ptr>(link));
    return link;
  }

  std::vector<caf::actor> links() {
    std::lock_guard lock(guard_);
    std::vector<caf::actor> alive;
    for (const auto& link : links_) {
      if (auto held = caf::actor_cast<caf::strong_actor_ptr>(link)) {
        alive.push_back(caf::actor_cast<caf::actor>(held));
      }
    }
    return alive;
  }

  client_options options_;
  const std::shared_ptr<last_refusal> refusals_ = std::make_shared<last_refusal>();
  const std::size_t threads_ = actors::threads_or_default(options_.threads);
  boost::asio::io_context io_{static_cast<int>(threads_)};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      io_.get_executor()};
  caf::actor_system_config config_;
  std::unique_ptr<caf::actor_system> system_;
  std::vector<std::thread> io_threads_;
  std::optional<actors::ticker_actor> ticker_;
  std::mutex guard_;
  std::vector<caf::weak_actor_ptr> links_;  ///< the router lets go of some
};

client::client(std::shared_ptr<internals> parts) : internals_(std::move(parts)) {}

client::~client() = default;

raft::expected<std::unique_ptr<client>, error> client::connect(client_options options) {
  if (options.endpoints.empty()) {
    return raft::unexpected(error{error_code::invalid_argument, "endpoints: none given", {}});
  }
  for (const auto& e : options.endpoints) {
    if (groups::split_address(e)) continue;
    return raft::unexpected(
        error{error_code::invalid_argument, "endpoints: '" + e + "' is not host:port", {}});
  }
  codec::hello hello;
  hello.cluster = options.cluster;
  if (codec::encode(hello, {options.user, options.password}).size() >
      actors::stranger_body_bytes_max) {
    return raft::unexpected(error{error_code::invalid_argument,
                                  "cluster, user and password do not fit into a hello of 4 KiB",
                                  {}});
  }
  return std::unique_ptr<client>(new client(std::make_shared<internals>(std::move(options))));
}

troupe::group client::group(const std::string& name) {
  return {name, internals_->backend};
}

void client::ask_catalog(const codec::catalog_request& request, std::chrono::milliseconds timeout,
                         completion done) {
  auto& backend = *internals_->backend;
  if (request.action != codec::catalog_action::remove) {
    return backend.ask_catalog(request, timeout, std::move(done));
  }
  backend.remove(request.name, deadline_after(clock::now(), timeout), std::move(done));
}

void client::transfer(const std::string& group, const std::string& peer, completion done) {
  codec::request r;
  r.kind = codec::request_kind::transfer;
  codec::address_to(r, group);
  r.data = raft::bytes(peer);
  internals_->backend->ask(std::move(r), std::chrono::seconds(5), std::move(done));
}

}  // namespace troupe
