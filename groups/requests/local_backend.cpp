#include "groups/requests/local_backend.hpp"

#include "actors/applying/processor_call.hpp"
#include "actors/deadline.hpp"
#include "codec/frame.hpp"
#include "codec/session_codec.hpp"
#include "groups/replicas/control.hpp"
#include "groups/replicas/replica_watch.hpp"
#include "groups/requests/forwarder.hpp"
#include "groups/requests/write_trace.hpp"
#include "groups/tables/peer_names.hpp"

namespace troupe::groups {
namespace {

using service = group_entry::service;

codec::request request_of(codec::request_kind kind, raft::bytes data) {
  codec::request r;
  r.kind = kind;
  r.data = std::move(data);
  return r;
}

void fail(const completion& done, error why) {
  done(raft::unexpected(std::move(why)));
}

template <class Decoded>
bool is_valid(const Decoded& sent, const completion& done) {
  if (!sent) fail(done, {error_code::invalid_argument, sent.error().what, {}});
  return sent.has_value();
}

/// A promise that frees the request's place in the group once it is answered. `done` keeps its
/// type, because wrapping it in a completion would allocate.
template <class Done>
promise_ptr admitted(const group_entry_ptr& entry, std::size_t bytes, Done done) {
  auto leave = [entry, bytes, done = std::move(done)](result r) mutable {
    entry->leave(bytes);
    done(std::move(r));
  };
  return std::make_shared<actors::promise>(std::move(leave), entry->not_taken());
}

/// Private to this file: or_routed() replaces the error that has it.
constexpr error_reason dropped_by_replica{255};

/// Lets or_routed() tell a request that a restarting replica has dropped from one that it declined.
void mark_if_dropped(actors::promise& promised) {
  // It has no owner, so that threads share no reference count, and must outlast a global node.
  static const auto* const dropped = new error{error_code::no_leader, {}, {}, dropped_by_replica};
  promised.if_dropped({actors::shared_error{}, dropped});
}

error too_large(std::size_t bytes) {
  return {error_code::too_large,
          "a request has " + std::to_string(bytes) + " bytes, at most " +
              std::to_string(codec::payload_bytes_max) + " are allowed",
          {}};
}

completion recorded_in(const trace_ptr& trace, const std::string& group, completion done) {
  trace->reached("proposed to " + group);
  return [trace, done = std::move(done)](result r) {
    trace->reached(r ? "applied as entry " + to_string(r->index)
                     : "ended with " + std::string(name_of(r.error().code)));
    done(std::move(r));
  };
}

template <class Done>
propose_request proposal(const group_entry_ptr& entry, raft::bytes command,
                         const propose_options& options, bool may_forward, Done done,
                         clock::time_point now) {
  auto trace = options.trace == nullptr ? nullptr : options.trace->shared_from_this();
  auto promised =
      trace ? admitted(entry, command.size(), recorded_in(trace, entry->name(), std::move(done)))
            : admitted(entry, command.size(), std::move(done));
  return {std::move(command),
          options.expected_term,
          deadline_after(now, options.timeout),
          may_forward,
          std::move(promised),
          options.in_session,
          now,
          std::move(trace)};
}

bool is_exact_name(std::string_view group) {
  return !codec::split_exact_name(group).id.is_none();
}

/// An index means nothing in a later group of that name, so a query that waits must not reach one.
bool stays_with_group(std::string_view group, const std::optional<raft::log_index>& after) {
  return after || is_exact_name(group);
}

/// A gate would serve the query without the wait.
bool rejects_wait(group_entry& entry, const raft::bytes& request, const query_options& options,
                  const completion& done) {
  if (!options.after || entry.gate() == nullptr) return false;
  entry.leave(request.size());
  fail(done, {error_code::invalid_argument,
              "after: is only for the groups of your own processors; use a watch for '" +
                  entry.name() + "'",
              {}});
  return true;
}

/// A query that the group's gate holds gives up its place: the gate has its own limit.
bool is_held(group_entry& entry, const raft::bytes& request, const query_options& options,
             completion& done) {
  auto* const gate = entry.gate();
  if (gate == nullptr || !gate->hold_query(request, options, done)) return false;
  entry.leave(request.size());
  return true;
}

/// Hands the request to the member; while there is none, dropping it answers its promise.
template <class Request>
void hand_over(const group_entry_ptr& entry, Request request) {
  if (const auto member = entry->actor()) actors::send(*member, std::move(request));
}

}  // namespace

/// Requests may outlive the backend, so they share this with it.
struct local_backend::routing {
  explicit routing(const node_parts& node)
      : facts(node.facts), router(node.router), placement(node.placement) {}

  const std::shared_ptr<const node_facts> facts;
  const std::shared_ptr<const actors::published<forwarder_actor>> router;
  const std::shared_ptr<const group_placement> placement;
  std::atomic<std::uint32_t> waiting{0};
  std::atomic<std::uint64_t> waiting_bytes{0};
  std::atomic<bool> is_stopping{false};
};

/// Counts against the limits for as long as it lives.
struct local_backend::shard_request final : routed_request {
  shard_request(local_backend& of, codec::request sent) : backend(of), shared(of.routing_) {
    from = source::program;
    request = std::move(sent);
    count = ++shared->waiting;
    bytes = shared->waiting_bytes += request.data.size();
  }
  shard_request(const shard_request&) = delete;
  shard_request& operator=(const shard_request&) = delete;
  ~shard_request() override {
    --shared->waiting;
    shared->waiting_bytes -= request.data.size();
    if (done && shared->is_stopping) done->fail(error_code::shutting_down, "the node is stopping");
  }

  static void submit(std::shared_ptr<shard_request> p, completion then) {
    static const auto not_taken = std::make_shared<const error>(
        error{error_code::no_leader, "the forwarder of this node was restarted", {}});
    const auto& facts = *p->shared->facts;
    const auto count_max = facts.requests_max - (p->may_wait ? facts.requests_max / 2 : 0);
    const auto bytes_max = facts.request_bytes_max / (p->may_wait ? 2 : 1);
    p->done = std::make_shared<actors::promise>(std::move(then), not_taken);
    if (p->count > count_max || p->bytes > bytes_max) {
      return p->done->fail(error_code::overloaded,
                           "this node forwards at most " + std::to_string(facts.requests_max) +
                               " requests and " + std::to_string(facts.request_bytes_max) +
                               " bytes at once, and half as many that wait, such as watches");
    }
    if (const auto to = p->shared->router->get()) actors::send(*to, groups::route{std::move(p)});
  }

  bool serve_here(const group_entry& entry, std::chrono::milliseconds left) override {
    using kind = codec::request_kind;
    if (std::exchange(pauses_first, false) || !entry.actor()) return false;
    completion then = [promised = std::move(done)](result r) { promised->answer(std::move(r)); };
    const auto data = request.data.view();
    if (request.group == control_question) {
      const auto sent = codec::decode_group_control(data);
      if (is_valid(sent, then)) backend.control(group, sent->wanted, std::move(then));
    } else if (request.group == barrier_question) {
      backend.barrier(group, left, true, std::move(then));
    } else if (request.kind == kind::transfer) {
      backend.transfer(group, std::string(data), left, true, std::move(then));
    } else if (request.kind == kind::change) {
      const auto sent = codec::decode_change(data);
      if (is_valid(sent, then)) backend.change(group, *sent, left, true, std::move(then));
    } else if (request.kind == kind::query || request.kind == kind::query_local) {
      const auto wanted =
          request.kind == kind::query ? consistency::linearizable : consistency::local;
      backend.query(is_exact ? group : entry.name(), request.data, {left, wanted, request.after},
                    std::move(then));
    } else {
      const bool in_session = request.kind == kind::propose_session;
      backend.propose(group, request.data, {left, request.expected_term, in_session, trace.get()},
                      true, std::move(then));
    }
    return true;
  }

  local_backend& backend;
  const std::shared_ptr<routing> shared;
  std::uint32_t count = 0;  ///< of the requests when this one came, and their bytes
  std::uint64_t bytes = 0;
  bool pauses_first = false;  ///< the entry may still name the actor that dropped this request
};

void local_backend::route_to_shards(const node_parts& node) {
  routing_ = std::make_shared<routing>(node);
}

void local_backend::stop() {
  is_stopping_ = true;
  if (routing_) routing_->is_stopping = true;
}

bool local_backend::admit(const group_entry_ptr& entry, const std::string& group,
                          std::string_view request, const completion& done) const {
  const auto bytes = request.size();
  if (is_stopping_) {
    fail(done, {error_code::shutting_down, "the node is stopping", {}});
    return false;
  }
  if (bytes > codec::payload_bytes_max) {
    fail(done, too_large(bytes));
    return false;
  }
  if (!entry) {
    fail(done, {error_code::unknown_group, "No corresponding Raft Group found : " + group, {}});
    return false;
  }
  if (entry->admit(bytes, facts_->requests_max, facts_->request_bytes_max)) return true;
  const auto* const gate = entry->gate();
  if (gate != nullptr && gate->releases_replies(request) &&
      entry->admit(bytes, 2 * std::min(facts_->requests_max, UINT32_MAX / 2),
                   2 * facts_->request_bytes_max)) {
    return true;
  }
  fail(done, {error_code::overloaded,
              "group '" + group + "' on this node has " + std::to_string(entry->waiting()) +
                  " pending requests; the limit is " + std::to_string(facts_->requests_max) +
                  " requests and " + std::to_string(facts_->request_bytes_max) + " bytes in total",
              {}});
  return false;
}

// ---- shards that this node does not serve ------------------------------------------------------

bool local_backend::is_routed(const group_entry_ptr& entry, service needs,
                              std::size_t bytes) const {
  return !is_served(entry, needs) && routing_ && routing_->placement && !is_stopping_ &&
         bytes <= codec::payload_bytes_max;
}

bool local_backend::redirects(const group_entry_ptr& entry, const std::string& group,
                              completion& done) {
  if (entry || !is_routed(entry, service::all, 0)) return false;
  redirect(group, std::move(done));
  return true;
}

void local_backend::redirect(const std::string& group, completion done) {
  auto p = routed(group, {}, service::all, {});
  p->from = routed_request::source::redirected;
  shard_request::submit(std::move(p), std::move(done));
}

std::shared_ptr<local_backend::shard_request> local_backend::routed(const std::string& group,
                                                                    codec::request sent,
                                                                    service needs,
                                                                    clock::time_point deadline) {
  auto p = std::make_shared<shard_request>(*this, std::move(sent));
  p->group = group;
  p->is_exact = stays_with_group(group, p->request.after);
  p->needs = needs;
  p->deadline = deadline;
  const auto& placement = routing_->placement;
  p->may_wait =
      p->request.after || (placement && placement->may_wait(group, p->request.data.view()));
  return p;
}

std::shared_ptr<local_backend::shard_request> local_backend::routed(const std::string& group,
                                                                    raft::bytes command,
                                                                    const propose_options& options,
                                                                    clock::time_point now) {
  using kind = codec::request_kind;
  auto sent =
      request_of(options.in_session ? kind::propose_session : kind::propose, std::move(command));
  sent.expected_term = options.expected_term;
  auto p = routed(group, std::move(sent), service::all, deadline_after(now, options.timeout));
  if (options.trace != nullptr) p->trace = options.trace->shared_from_this();
  return p;
}

std::shared_ptr<local_backend::shard_request> local_backend::routed(const std::string& group,
                                                                    raft::bytes request,
                                                                    const query_options& options,
                                                                    clock::time_point now) {
  using kind = codec::request_kind;
  const auto wanted = options.consistency;
  auto sent = request_of(wanted == consistency::local ? kind::query_local : kind::query,
                         std::move(request));
  sent.after = options.after;
  return routed(group, std::move(sent), service_for(wanted), deadline_after(now, options.timeout));
}

bool local_backend::relay(const codec::request& r, completion& done) const {
  if (!routing_) return false;
  const auto deadline = deadline_after(now_(), std::chrono::milliseconds{r.timeout_ms});
  done = [shared = routing_, r, deadline, then = std::move(done)](result here) {
    if (here || here.error().code != error_code::not_leader) return then(std::move(here));
    relay_to_leader(*shared->facts, shared->router->get(), here.error(), r, deadline, then);
  };
  return true;
}

/// A replica may restart while it holds a request, and that of a shard may also lose its leader or
/// leave. If the request was not applied, the forwarder then gets it from `make`, and keeps trying
/// until the deadline. Restarts are routine, as after each installed snapshot. The request's
/// promise needs mark_if_dropped().
template <class Make>
auto local_backend::or_routed(const group_entry_ptr& entry, service needs, Make make,
                              completion done) {
  return [this, shared = routing_, entry, needs, make = std::move(make),
          done = std::move(done)](result r) mutable {
    const bool was_declined = !r && r.error().code == error_code::no_leader;
    const bool was_dropped = was_declined && r.error().reason == dropped_by_replica;
    if (was_dropped) r = raft::unexpected(error(*entry->not_taken()));
    // `this` is valid only until the backend has stopped.
    if (!was_declined || !shared || shared->is_stopping) return done(std::move(r));
    if (!was_dropped && !is_routed(entry, needs, 0)) return done(std::move(r));
    const std::shared_ptr<shard_request> again = make();
    again->pauses_first = was_dropped;
    shard_request::submit(again, std::move(done));
  };
}

template <class Make>
void local_backend::administer(const std::string& group, const group_entry_ptr& entry,
                               codec::request sent, clock::time_point deadline, bool may_forward,
                               Make make, completion done) {
  if (!admit(entry, group, {}, done)) return;
  if (may_forward) {
    auto again = [this, group, sent = std::move(sent), deadline] {
      return routed(group, sent, service::local_reads, deadline);
    };
    done = or_routed(entry, service::local_reads, std::move(again), std::move(done));
  }
  auto promised = admitted(entry, 0, std::move(done));
  if (may_forward) mark_if_dropped(*promised);
  hand_over(entry, make(std::move(promised)));
}

// ---- single requests ---------------------------------------------------------------------------

void local_backend::propose(const std::string& group, raft::bytes command,
                            const propose_options& options, completion done) {
  auto* const call = actors::processor_call::current();
  if (call == nullptr || !call->defers_proposals() || is_stopping_) {
    return propose(group, std::move(command), options, true, std::move(done));
  }
  // Admission waits too: its result differs between nodes, and apply must not see that.
  const auto trace = options.trace == nullptr ? nullptr : options.trace->shared_from_this();
  auto send = [this, group, command = std::move(command), options, done, trace] {
    propose(group, command, options, true, done);
  };
  call->defer(deadline_after(now_(), options.timeout), std::move(send), std::move(done));
}

void local_backend::propose(const std::string& group, raft::bytes command,
                            const propose_options& options, bool may_forward, completion done) {
  const auto entry = groups_->find(group);
  const auto now = now_();
  if (may_forward && is_routed(entry, service::all, command.size())) {
    if (options.trace != nullptr) {
      done = recorded_in(options.trace->shared_from_this(), group, std::move(done));
    }
    return shard_request::submit(routed(group, std::move(command), options, now), std::move(done));
  }
  if (!may_forward && redirects(entry, group, done)) return;
  if (!admit(entry, group, command.view(), done)) return;
  const auto submit = [&](auto then) {
    auto request = proposal(entry, std::move(command), options, may_forward, std::move(then), now);
    if (may_forward) mark_if_dropped(*request.done);
    auto fresh = entry->proposals().add(std::move(request));
    if (fresh) hand_over(entry, request_batch{std::move(fresh), {}});
  };
  if (!may_forward) return submit(std::move(done));
  auto again = [this, to = entry.get(), command, options, now] {
    return routed(to->exact_name(), command, options, now);
  };
  submit(or_routed(entry, service::all, std::move(again), std::move(done)));
}

template <class Done>
std::optional<query_request> local_backend::question(const group_entry_ptr& entry,
                                                     const std::string& group, raft::bytes request,
                                                     const query_options& options, Done done,
                                                     clock::time_point now) {
  const auto bytes = request.size();
  if (options.after) entry->leave(bytes);
  auto promised = options.after ? waiting_->admit(bytes, std::move(done), entry->not_taken())
                                : admitted(entry, bytes, std::move(done));
  if (!promised) return std::nullopt;
  return query_request{.request = std::move(request),
                       .consistency = options.consistency,
                       .deadline = deadline_after(now, options.timeout),
                       .done = std::move(promised),
                       .after = options.after,
                       .is_exact = stays_with_group(group, options.after)};
}

void local_backend::query(const std::string& group, raft::bytes request,
                          const query_options& options, completion done) {
  if (auto* const call = actors::processor_call::current()) call->note_request();
  const auto entry = groups_->find(group);
  const auto now = now_();
  const auto needs = service_for(options.consistency);
  if (is_routed(entry, needs, request.size())) {
    return shard_request::submit(routed(group, std::move(request), options, now), std::move(done));
  }
  if (!admit(entry, group, request.view(), done) || rejects_wait(*entry, request, options, done) ||
      is_held(*entry, request, options, done)) {
    return;
  }
  auto again = [this, to = entry.get(), is_exact = stays_with_group(group, options.after), request,
                options, now] {
    return routed(is_exact ? to->exact_name() : to->name(), request, options, now);
  };
  auto asked = question(entry, group, std::move(request), options,
                        or_routed(entry, needs, std::move(again), std::move(done)), now);
  if (!asked) return;
  mark_if_dropped(*asked->done);
  hand_over(entry, *std::move(asked));
}

void local_backend::transfer(const std::string& group, const std::string& peer,
                             std::chrono::milliseconds timeout, bool may_forward, completion done) {
  const auto entry = groups_->find(group);
  const auto deadline = deadline_after(now_(), timeout);
  auto sent = request_of(codec::request_kind::transfer, raft::bytes(peer));
  if (may_forward && is_routed(entry, service::local_reads, 0)) {
    return shard_request::submit(routed(group, std::move(sent), service::local_reads, deadline),
                                 std::move(done));
  }
  if (redirects(entry, group, done)) return;
  const auto to = resolve(*facts_, *groups_, group, peer);
  if (to.why.code != error_code::ok) return fail(done, to.why);
  const auto message = [&](promise_ptr promised) {
    return transfer_request{peer, to.node, deadline, may_forward, std::move(promised)};
  };
  administer(group, entry, std::move(sent), deadline, may_forward, message, std::move(done));
}

void local_backend::change(const std::string& group, codec::membership_request wanted,
                           std::chrono::milliseconds timeout, bool may_forward, completion done) {
  const auto entry = groups_->find(group);
  const auto deadline = deadline_after(now_(), timeout);
  auto sent = request_of(codec::request_kind::change, raft::bytes(codec::encode_change(wanted)));
  if (may_forward && is_routed(entry, service::local_reads, 0)) {
    return shard_request::submit(routed(group, std::move(sent), service::local_reads, deadline),
                                 std::move(done));
  }
  if (redirects(entry, group, done)) return;
  const auto message = [&](promise_ptr promised) {
    return change_request{std::move(wanted), deadline, may_forward, std::move(promised)};
  };
  administer(group, entry, std::move(sent), deadline, may_forward, message, std::move(done));
}

void local_backend::control(const std::string& group, const codec::control& wanted,
                            completion done) {
  const auto entry = groups_->find(group);
  const bool may_be_elsewhere = !entry && routing_ && routing_->placement;
  const auto placed = may_be_elsewhere ? routing_->placement->route(group) : std::nullopt;
  if (!placed) return send_control(entry, wanted, true, std::move(done));
  auto sent = request_of(codec::request_kind::query_local,
                         raft::bytes(codec::encode_group_control({placed->id, wanted})));
  sent.group = control_question;
  shard_request::submit(
      routed(group, std::move(sent), service::local_reads, now_() + control_timeout),
      std::move(done));
}

void local_backend::barrier(const std::string& group, std::chrono::milliseconds timeout,
                            bool may_forward, completion done) {
  const auto entry = groups_->find(group);
  const auto deadline = deadline_after(now_(), timeout);
  auto sent = request_of(codec::request_kind::query_local, raft::bytes(group));
  sent.group = barrier_question;
  if (may_forward && is_routed(entry, service::local_reads, 0)) {
    return shard_request::submit(routed(group, std::move(sent), service::local_reads, deadline),
                                 std::move(done));
  }
  const auto message = [&](promise_ptr promised) {
    query_request asked{{}, consistency::linearizable, deadline, std::move(promised), true};
    asked.is_exact = is_exact_name(group);
    return asked;
  };
  administer(group, entry, std::move(sent), deadline, may_forward, message, std::move(done));
}

// ---- requests that came together ---------------------------------------------------------------

gathered_requests::gathered_requests(local_backend& backend, const std::string* client)
    : backend_(backend), client_(client), now_(backend.now_()) {}

gathered_requests::part* gathered_requests::admit(const std::string& group,
                                                  std::string_view request, bool is_command,
                                                  completion& done) {
  const bool is_client_command = is_command && client_ != nullptr;
  if (newest_ == nullptr || newest_->to->name() != group ||
      (is_client_command && newest_->to->is_of_kind())) {
    const auto entry = backend_.groups_->find(group);
    // A replica without a leader may be left from an earlier group of that name.
    const bool needs_leader = is_client_command && entry && entry->is_of_kind();
    if (backend_.is_routed(entry, needs_leader ? service::all : service::local_reads,
                           request.size())) {
      backend_.redirect(group, std::move(done));
      return nullptr;
    }
    if (!backend_.admit(entry, group, request, done)) return nullptr;
    newest_ = &parts_[entry->id()];
    // The group has got a new replica during this frame, which has its own batch.
    if (newest_->to && newest_->to != entry) {
      groups::hand_over(newest_->to, std::exchange(newest_->requests, {}));
    }
    newest_->to = entry;
    return newest_;
  }
  return backend_.admit(newest_->to, group, request, done) ? newest_ : nullptr;
}

/// Replaces an admitted request with what the gate made of it. False: `done` has the error.
bool gathered_requests::readmit(const part& to, request_gate::screened screened,
                                raft::bytes& request, const completion& done) {
  to.to->leave(request.size());
  if (!screened) {
    fail(done, screened.error());
    return false;
  }
  request = *std::move(screened);
  return backend_.admit(to.to, to.to->name(), request.view(), done);
}

void gathered_requests::propose(const std::string& group, raft::bytes command,
                                const propose_options& options, bool may_forward, completion done) {
  auto* const to = admit(group, command.view(), true, done);
  if (to == nullptr) return;
  auto* const gate = to->to->gate();
  const bool bypasses_gate = gate != nullptr && options.in_session && gate->allows_sessions();
  if (bypasses_gate) {
    // It would keep the stamp that its sender chose.
    const auto inner = codec::decode_session(command);
    if (inner && gate->needs_stamp(inner->command.view())) {
      to->to->leave(command.size());
      return fail(done, {error_code::invalid_argument, "a session cannot send this command", {}});
    }
  }
  if (client_ != nullptr) {
    // The leader trusts what a node forwards, and a stand-in has no gate to screen it with.
    may_forward = may_forward && !to->to->is_stand_in();
    const bool is_screened = gate != nullptr && !bypasses_gate;
    if (is_screened && !readmit(*to, gate->screen_command(command, *client_), command, done)) {
      return;
    }
  }
  auto fresh = to->to->proposals().add(
      proposal(to->to, std::move(command), options, may_forward, std::move(done), now_));
  if (fresh) to->requests.proposals = std::move(fresh);
}

void gathered_requests::query(const std::string& group, raft::bytes request,
                              const query_options& options, completion done) {
  auto* const to = admit(group, request.view(), false, done);
  if (to == nullptr || rejects_wait(*to->to, request, options, done)) return;
  auto* const gate = client_ == nullptr ? nullptr : to->to->gate();
  if (gate != nullptr && !readmit(*to, gate->screen_query(request, *client_), request, done)) {
    return;
  }
  if (gate != nullptr && gate->hold_client_query(request, options, done)) {
    to->to->leave(request.size());
    return;
  }
  if (is_held(*to->to, request, options, done)) return;
  auto asked = backend_.question(to->to, group, std::move(request), options, std::move(done), now_);
  if (asked) to->requests.queries.push_back(*std::move(asked));
}

void gathered_requests::hand_over() {
  for (auto& [id, gathered] : parts_) {
    auto& requests = gathered.requests;
    if (!requests.proposals && requests.queries.empty()) continue;
    groups::hand_over(gathered.to, std::move(requests));
  }
  parts_.clear();
  newest_ = nullptr;
}

}  // namespace troupe::groups
