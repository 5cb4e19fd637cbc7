#include "groups/requests/local_backend.hpp"

#include "actors/applying/processor_call.hpp"
#include "actors/deadline.hpp"
#include "codec/command_list.hpp"
#include "codec/frame.hpp"
#include "codec/session_codec.hpp"
#include "groups/group_placement.hpp"
#include "groups/replicas/control.hpp"
#include "groups/requests/write_trace.hpp"

namespace troupe::groups {
namespace {

codec::request request_of(codec::request_kind kind, std::string_view group, raft::bytes data,
                          std::chrono::milliseconds timeout) {
  codec::request r;
  r.kind = kind;
  codec::address_to(r, group);
  r.timeout_ms =
      milliseconds_left(clock::time_point{}, deadline_after(clock::time_point{}, timeout));
  r.data = std::move(data);
  return r;
}

codec::request_kind kind_for(consistency wanted) {
  return wanted == consistency::local ? codec::request_kind::query_local
                                      : codec::request_kind::query;
}

/// False if the request has failed.
bool fits_in_frame(routed_request& p) {
  if (p.request.caller.size() > codec::request_caller_bytes_max) {
    p.fail(error_code::too_large, "the caller's name has more than " +
                                      std::to_string(codec::request_caller_bytes_max) + " bytes");
    return false;
  }
  const auto bytes = p.request.data.size();
  if (bytes <= codec::payload_bytes_max) return true;
  p.fail(error_code::too_large, "a request has " + std::to_string(bytes) + " bytes, at most " +
                                    std::to_string(codec::payload_bytes_max) + " are allowed");
  return false;
}

/// Lets the gate check or rewrite a request from outside this program. False if that has failed.
bool screen(routed_request& p, request_gate& gate, const std::string* user) {
  auto& r = p.request;
  if (r.kind == codec::request_kind::propose_session && gate.allows_sessions()) {
    // It bypasses the gate, and so would keep the stamp that its sender chose.
    const auto inner = codec::decode_session(r.data);
    if (!inner || !gate.needs_stamp(inner->command.view())) return true;
    p.fail(error_code::invalid_argument, "a session cannot send this command");
    return false;
  }
  const bool is_command = codec::is_command(r);
  if (user == nullptr || (!is_command && !is_query(p.facts.type))) return true;
  auto screened =
      is_command ? gate.screen_command(r.data, *user) : gate.screen_query(r.data, *user);
  if (!screened) {
    p.finish(raft::unexpected(std::move(screened).error()));
    return false;
  }
  r.data = *std::move(screened);
  return fits_in_frame(p);
}

/// A gate puts the caller into the command itself.
void name_caller(codec::request& r, const group_entry& to, const std::string& user) {
  if (codec::is_command(r) && to.gate() == nullptr && to.has_channels()) r.caller = user;
}

}  // namespace

local_backend::local_backend(std::shared_ptr<const node_facts> facts,
                             std::shared_ptr<local_groups> groups,
                             std::function<clock::time_point()> now)
    : node_(std::make_shared<request_context>(std::move(facts), std::move(groups))),
      now_(std::move(now)) {}

void local_backend::route_to_shards(const node_parts& node) {
  node_->router = node.router;
  node_->placement = node.placement;
}

void local_backend::submit(codec::request&& request, request_origin origin, completion done) const {
  auto* const together = origin.together;
  if (together != nullptr && !together->now) together->now = now_();
  const auto now = together != nullptr ? *together->now : now_();
  routed_request p(node_, std::move(request), origin.source, now, std::move(done));
  p.trace = std::move(origin.trace);
  if (p.trace) p.trace->reached("proposed to " + p.request.group);
  p.wait = std::move(origin.wait);
  if (!fits_in_frame(p)) return;
  if (p.request.data.size() == 0 && p.facts.type == request_type::local_query && node_->placement) {
    if (auto layout = node_->placement->tenant_layout(p.request.group)) {
      return p.finish(*std::move(layout));
    }
  }
  const bool may_begin_wait = is_query(p.facts.type) && is_for_processor(p.request) && !p.wait;

  auto entry = together != nullptr ? together->newest() : nullptr;
  if (!entry || !is_addressed_to(p.request, *entry)) entry = find_group(*node_->groups, p.request);
  if (next_route_step(p.facts, replica_of(entry)).action == route_action::route) {
    // Only the directory can find a group, and only by its name.
    if (node_->placement && !p.request.group.empty()) {
      // Other senders are redirected.
      const bool is_sent_on = pass_on(origin.source, {}).action == route_action::send;
      const bool is_wait =
          may_begin_wait && is_sent_on &&
          (p.request.after || node_->placement->may_wait(p.request.group, p.request.data.view()));
      if (is_wait && !p.begin_wait(origin.user, origin.connection)) return;
      return std::move(p).route(request_stage::unserved);
    }
    return p.fail(error_code::unknown_group,
                  "No corresponding Raft Group found : " + p.request.group);
  }

  if (origin.source != request_source::program) {
    if (p.request.group.empty()) codec::address_to(p.request, entry->exact_name());
    // The leader trusts what a node forwards, and a stand-in has no gate to screen it with.
    const bool can_screen = !entry->is_stand_in();
    if (auto* const gate = entry->gate(); gate != nullptr && !screen(p, *gate, origin.user)) return;
    if (origin.user != nullptr) name_caller(p.request, *entry, *origin.user);
    // Such a client leaves it to this node to find the leader.
    const bool is_entrusted = origin.source == request_source::client && !p.request.forwarded;
    if (is_entrusted && can_screen && !is_query(p.facts.type))
      p.facts.from = request_source::program;
  }
  const auto* const gate = may_begin_wait ? entry->gate() : nullptr;
  const bool is_wait = gate != nullptr ? gate->is_wait(p.request.data.view())
                                       : may_begin_wait && p.request.after.has_value();
  if (is_wait && !p.begin_wait(origin.user, origin.connection)) return;
  std::move(p).offer(entry, now, together);
}

void local_backend::propose(const std::string& group, raft::bytes command,
                            const propose_options& options, completion done) {
  using kind = codec::request_kind;
  auto r = request_of(options.in_session ? kind::propose_session : kind::propose, group,
                      std::move(command), options.timeout);
  r.expected_term = options.expected_term;
  if (options.caller != nullptr) r.caller = *options.caller;
  request_origin origin;
  if (options.trace != nullptr) origin.trace = options.trace->shared_from_this();
  auto* const call = actors::processor_call::current();
  if (call == nullptr || !call->defers_proposals() || node_->is_stopping) {
    return submit(std::move(r), std::move(origin), std::move(done));
  }
  // Admission waits too: its result differs between nodes, and apply must not see that.
  auto send = [this, r = std::move(r), origin = std::move(origin), done] {
    submit(codec::request(r), origin, done);
  };
  call->defer(deadline_after(now_(), options.timeout), std::move(send), std::move(done));
}

void local_backend::query(const std::string& group, raft::bytes request,
                          const query_options& options, completion done) {
  query(group, std::move(request), options, nullptr, std::move(done));
}

void local_backend::query(const std::string& group, raft::bytes request,
                          const query_options& options, wait_ptr wait, completion done) const {
  if (auto* const call = actors::processor_call::current()) call->note_request();
  auto r = request_of(kind_for(options.consistency), group, std::move(request), options.timeout);
  r.after = options.after;
  submit(std::move(r), {.wait = std::move(wait)}, std::move(done));
}

void local_backend::propose_to_channels(const std::string& group,
                                        std::span<const raft::bytes> commands,
                                        const propose_options& options, completion done) const {
  auto r = request_of(codec::request_kind::propose, group, codec::encode_command_list(commands),
                      options.timeout);
  r.expected_term = options.expected_term;
  r.is_for_channels = true;
  submit(std::move(r), {}, std::move(done));
}

void local_backend::query_channels(const std::string& group, raft::bytes request,
                                   const query_options& options, completion done) const {
  auto r = request_of(kind_for(options.consistency), group, std::move(request), options.timeout);
  r.is_for_channels = true;
  submit(std::move(r), {}, std::move(done));
}

void local_backend::transfer(const std::string& group, const std::string& peer,
                             std::chrono::milliseconds timeout, completion done,
                             request_source from) {
  submit(request_of(codec::request_kind::transfer, group, raft::bytes(peer), timeout), {from},
         std::move(done));
}

void local_backend::change(const std::string& group, const codec::membership_request& wanted,
                           std::chrono::milliseconds timeout, completion done) {
  const raft::bytes data(codec::encode_change(wanted));
  submit(request_of(codec::request_kind::change, group, data, timeout), {}, std::move(done));
}

void local_backend::control(const std::string& group, const codec::control& wanted,
                            completion done) {
  const auto entry = node_->groups->find(group);
  const auto placed = !entry && node_->placement ? node_->placement->route(group) : std::nullopt;
  if (!entry && !placed) {
    return done(raft::unexpected(error{error_code::unknown_group, "there is no such group", {}}));
  }
  const raft::bytes data(codec::encode_group_control({entry ? entry->id() : placed->id, wanted}));
  auto r = request_of(codec::request_kind::service, group, data, control_timeout);
  r.service = codec::service_kind::control;
  submit(std::move(r), {}, std::move(done));
}

void local_backend::barrier(const std::string& group, std::chrono::milliseconds timeout,
                            completion done) {
  auto r = request_of(codec::request_kind::service, group, {}, timeout);
  r.service = codec::service_kind::barrier;
  submit(std::move(r), {}, std::move(done));
}

std::function<void()> wait_for_index(const group& of, const std::string& account,
                                     raft::bytes request, const query_options& options,
                                     completion done) {
  const auto* const node = dynamic_cast<const local_backend*>(of.backend());
  if (node == nullptr) {
    of.query(std::move(request), options, std::move(done));
    return {};
  }
  const auto wait =
      node->waits()->add({.account = account,
                          .group = std::string(codec::split_exact_name(of.name()).name),
                          .bytes = request.size()},
                         std::move(done));
  if (!wait) return {};
  node->query(of.name(), std::move(request), options, wait, wait->finisher());
  return wait->canceller();
}

}  // namespace troupe::groups
