#include "groups/requests/local_backend.hpp"

#include "actors/applying/processor_call.hpp"
#include "actors/deadline.hpp"
#include "codec/frame.hpp"
#include "codec/session_codec.hpp"
#include "groups/requests/write_trace.hpp"
#include "groups/tables/peer_names.hpp"

namespace troupe::groups {
namespace {

void fail(const completion& done, error why) {
  done(raft::unexpected(std::move(why)));
}

/// A promise that frees the request's place in the group once it is answered.
promise_ptr admitted(const group_entry_ptr& entry, std::size_t bytes, completion done) {
  auto leave = [entry, bytes, done = std::move(done)](result r) {
    entry->leave(bytes);
    done(std::move(r));
  };
  return std::make_shared<actors::promise>(std::move(leave), entry->not_taken());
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

propose_request proposal(const group_entry_ptr& entry, raft::bytes command,
                         const propose_options& options, bool may_forward, completion done,
                         clock::time_point now) {
  auto trace = options.trace == nullptr ? nullptr : options.trace->shared_from_this();
  if (trace) done = recorded_in(trace, entry->name(), std::move(done));
  auto promised = admitted(entry, command.size(), std::move(done));
  return {std::move(command),
          options.expected_term,
          deadline_after(now, options.timeout),
          may_forward,
          std::move(promised),
          options.in_session,
          now,
          std::move(trace)};
}

query_request question(const group_entry_ptr& entry, raft::bytes request,
                       const query_options& options, completion done, clock::time_point now) {
  auto promised = admitted(entry, request.size(), std::move(done));
  return {std::move(request), options.consistency, deadline_after(now, options.timeout),
          std::move(promised)};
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

group_entry_ptr local_backend::admit(const std::string& group, std::size_t bytes,
                                     const completion& done) const {
  auto entry = groups_->find(group);
  return admit(entry, group, bytes, done) ? entry : nullptr;
}

bool local_backend::admit(const group_entry_ptr& entry, const std::string& group, std::size_t bytes,
                          const completion& done) const {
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
  fail(done, {error_code::overloaded,
              "group '" + group + "' on this node has " + std::to_string(entry->waiting()) +
                  " pending requests; the limit is " + std::to_string(facts_->requests_max) +
                  " requests and " + std::to_string(facts_->request_bytes_max) + " bytes in total",
              {}});
  return false;
}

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
  const auto entry = admit(group, command.size(), done);
  if (!entry) return;
  auto fresh = entry->proposals().add(
      proposal(entry, std::move(command), options, may_forward, std::move(done), now_()));
  if (fresh) hand_over(entry, request_batch{{}, {}, std::move(fresh)});
}

void local_backend::query(const std::string& group, raft::bytes request,
                          const query_options& options, completion done) {
  if (auto* const call = actors::processor_call::current()) call->note_request();
  const auto entry = admit(group, request.size(), done);
  if (!entry || is_held(*entry, request, options, done)) return;
  hand_over(entry, question(entry, std::move(request), options, std::move(done), now_()));
}

void local_backend::transfer(const std::string& group, const std::string& peer,
                             std::chrono::milliseconds timeout, bool may_forward, completion done) {
  const auto to = resolve(*facts_, *groups_, group, peer);
  if (to.why.code != error_code::ok) return fail(done, to.why);
  const auto entry = admit(group, 0, done);
  if (!entry) return;
  hand_over(entry, transfer_request{peer, to.node, deadline_after(now_(), timeout), may_forward,
                                    admitted(entry, 0, std::move(done))});
}

void local_backend::change(const std::string& group, codec::membership_request wanted,
                           std::chrono::milliseconds timeout, bool may_forward, completion done) {
  const auto entry = admit(group, 0, done);
  if (!entry) return;
  hand_over(entry, change_request{std::move(wanted), deadline_after(now_(), timeout), may_forward,
                                  admitted(entry, 0, std::move(done))});
}

// ---- requests that came together ---------------------------------------------------------------

gathered_requests::gathered_requests(local_backend& backend, const std::string* client)
    : backend_(backend), client_(client), now_(backend.now_()) {}

gathered_requests::part* gathered_requests::admit(const std::string& group, std::size_t bytes,
                                                  const completion& done) {
  if (newest_ == nullptr || newest_->to->name() != group) {
    const auto entry = backend_.groups_->find(group);
    if (!backend_.admit(entry, group, bytes, done)) return nullptr;
    newest_ = &parts_[entry->id()];
    newest_->to = entry;
    return newest_;
  }
  return backend_.admit(newest_->to, group, bytes, done) ? newest_ : nullptr;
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
  return backend_.admit(to.to, to.to->name(), request.size(), done);
}

void gathered_requests::propose(const std::string& group, raft::bytes command,
                                const propose_options& options, bool may_forward, completion done) {
  auto* const to = admit(group, command.size(), done);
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
  to->requests.proposals.push_back(
      proposal(to->to, std::move(command), options, may_forward, std::move(done), now_));
}

void gathered_requests::query(const std::string& group, raft::bytes request,
                              const query_options& options, completion done) {
  auto* const to = admit(group, request.size(), done);
  if (to == nullptr) return;
  auto* const gate = client_ == nullptr ? nullptr : to->to->gate();
  if (gate != nullptr && !readmit(*to, gate->screen_query(request, *client_), request, done)) {
    return;
  }
  if (is_held(*to->to, request, options, done)) return;
  to->requests.queries.push_back(
      question(to->to, std::move(request), options, std::move(done), now_));
}

void gathered_requests::hand_over() {
  for (auto& [id, gathered] : parts_) {
    groups::hand_over(gathered.to, std::move(gathered.requests));
  }
  parts_.clear();
  newest_ = nullptr;
}

}  // namespace troupe::groups
