#include "groups/requests/inbound_service.hpp"

#include <charconv>

#include "codec/address.hpp"
#include "codec/session_codec.hpp"
#include "groups/requests/write_trace.hpp"

namespace troupe::groups {
namespace {

/// Elections and heartbeats overtake what callers have queued; replication keeps its order.
bool is_urgent(const raft::message& m) {
  return !std::holds_alternative<raft::append_request>(m.body) &&
         !std::holds_alternative<raft::append_response>(m.body) &&
         !std::holds_alternative<raft::commit_notice>(m.body);
}

completion reply_to(std::uint64_t id, std::shared_ptr<actors::reply_sink> sink) {
  return [id, sink = std::move(sink)](result answered) {
    codec::request_reply reply;
    reply.id = id;
    if (answered) {
      reply.index = answered->index;
      reply.term = answered->term;
      reply.data = std::move(answered->data);
    } else {
      reply.code = answered.error().code;
      reply.message = answered.error().message;
      reply.leader = answered.error().leader;
      reply.reason = answered.error().reason;
    }
    sink->reply(reply);
  };
}

/// A query may wait for long, as a watch does, and its user may lose the permission meanwhile.
completion checked_again(inbound_service::request_check check, std::string user, codec::request r,
                         completion done) {
  return [check = std::move(check), user = std::move(user), r = std::move(r),
          done = std::move(done)](result answered) {
    auto denied = answered ? check(user, r) : error{};
    if (denied.code != error_code::ok) return done(raft::unexpected(std::move(denied)));
    done(std::move(answered));
  };
}

/// Of a write that another node traces. `done` ends the trace.
trace_ptr continue_trace(const codec::trace_context& parent, completion& done) {
  auto trace = std::make_shared<write_trace>(parent, "forwarded write", clock::now());
  done = [trace, reply = std::move(done)](result answered) {
    const auto code = answered ? error_code::ok : answered.error().code;
    // The forwarding node retries every 20 ms, and its own line shows that.
    if (!is_retriable(code) || is_full(code)) trace->answered(name_of(code));
    reply(std::move(answered));
  };
  return trace;
}

}  // namespace

error inbound_service::welcome(const codec::hello& said) {
  const auto rejected = facts_->nodes->admit(
      {said.node, said.birth, said.level, said.lineage, said.address, said.incarnation});
  if (!rejected) return {};
  note(*rejected);
  return {code_of(rejected->reason), rejected->message, {}};
}

void inbound_service::refused(const codec::hello& said, const std::string& why) {
  note({said.node, said.address, false, rejection_reason::other, why});
}

void inbound_service::note(rejection rejected) const {
  if (!codec::split_address(rejected.address)) rejected.address.clear();
  const auto where = rejected.address.empty() ? std::string{} : " at " + rejected.address;
  rejected.message =
      "node " + to_string(rejected.peer) + where + " is rejected: " + rejected.message;
  facts_->nodes->note(std::move(rejected));
}

std::optional<codec::lineage> inbound_service::cluster_id() const {
  return facts_->nodes->cluster_id();
}

bool inbound_service::heard(const codec::hello& from) {
  return facts_->nodes->heard(from);
}

void inbound_service::filter(const codec::hello& from, std::vector<codec::group_message>& arrived) {
  facts_->nodes->filter(from, arrived);
}

/// Consecutive messages of one group and one priority share a mailbox message.
void inbound_service::messages(std::vector<codec::group_message> arrived) {
  for (auto next = arrived.begin(); next != arrived.end();) {
    const auto id = next->group;
    const bool urgent = is_urgent(next->message);
    actors::peer_messages run;
    for (; next != arrived.end() && next->group == id && is_urgent(next->message) == urgent;
         ++next) {
      // A snapshot comes through the intake, which sets its source to a directory of this node.
      if (std::holds_alternative<raft::install_snapshot>(next->message.body)) continue;
      run.messages.push_back(std::move(next->message));
    }
    const auto entry = groups_->find(id);
    const auto member = entry ? entry->actor() : std::nullopt;
    if (!member || run.messages.empty()) continue;
    urgent ? actors::send_urgent(*member, std::move(run)) : actors::send(*member, std::move(run));
  }
}

void inbound_service::requests(std::vector<codec::request> arrived,
                               const std::shared_ptr<actors::reply_sink>& sink) {
  const auto* const client = sink->client();
  // What follows a NUL is only for `check_`: idempotency keys must outlast a credential.
  const auto user = client != nullptr ? client->substr(0, client->find('\0')) : std::string();
  gathered_requests together;
  for (auto& r : arrived) {
    auto done = reply_to(r.id, sink);
    if (is_closed_) {
      done(raft::unexpected(error{error_code::shutting_down, "the node is stopping", {}}));
      continue;
    }
    if (client != nullptr && check_) {
      if (auto denied = check_(*client, r); denied.code != error_code::ok) {
        done(raft::unexpected(std::move(denied)));
        continue;
      }
      if (r.kind == codec::request_kind::query || r.kind == codec::request_kind::query_local) {
        done = checked_again(check_, *client, r, std::move(done));
      }
      if (filter_) done = filter_(*client, r, std::move(done));
    }
    request_origin origin{.source = r.forwarded ? request_source::peer : request_source::relay,
                          .together = &together,
                          .connection = sink->connection()};
    if (client != nullptr) {
      origin.source = request_source::client;
      origin.user = &user;
    }
    dispatch(std::move(r), std::move(origin), std::move(done));
  }
  together.hand_over();
}

/// Serves the requests that are for the node, and submits those that are for a group.
void inbound_service::dispatch(codec::request&& r, request_origin origin, completion done) {
  const auto reject = [&done](const codec::decode_error& why) {
    done(raft::unexpected(error{error_code::invalid_argument, why.what, {}}));
  };
  if (r.group == codec::catalog_name && catalog_) return ask_catalog(r, std::move(done));
  if (r.kind == codec::request_kind::snapshot) return take_snapshot_part(r, std::move(done));
  if (r.kind == codec::request_kind::members) {
    std::vector<codec::member_address> members;
    for (const auto& [id, address] : facts_->nodes->addresses()) members.push_back({id, address});
    return done(response{raft::bytes(codec::encode_members(members)), {}, {}});
  }
  if (r.service == codec::service_kind::part) {
    if (r.part == codec::cancel_part) {
      cancel_wait(r, origin.connection);
      return done(response{});
    }
    if (parts_) return parts_->answer(r.part, std::move(r.data), std::move(done));
    return done(raft::unexpected(error{error_code::unknown_group, "no server components", {}}));
  }

  if (r.service == codec::service_kind::control) {
    const auto sent = codec::decode_group_control(r.data.view());
    if (!sent) return reject(sent.error());
    r.group_id = sent->group;
  } else if (r.kind == codec::request_kind::propose_session) {
    if (const auto sent = codec::decode_session(r.data); !sent) return reject(sent.error());
  }
  // The sender asks again if it has time left. So a wait also ends if no cancellation arrives.
  constexpr std::uint32_t wait_ms_max = 60'000;
  if (r.after) r.timeout_ms = std::min(r.timeout_ms, wait_ms_max);
  if (r.trace) origin.trace = continue_trace(*r.trace, done);
  backend_->submit(std::move(r), std::move(origin), std::move(done));
}

void inbound_service::cancel_wait(const codec::request& r, std::uint64_t connection) const {
  const auto digits = r.data.view();
  std::uint64_t id = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), id);
  if (digits == std::to_string(id)) backend_->waits()->cancel(connection, id);
}

void inbound_service::ask_catalog(const codec::request& r, completion done) const {
  auto asked = codec::decode_catalog_request(r.data.view());
  if (!asked || r.expected_term) {
    const auto why = asked ? "expected_term: applies only to a group" : asked.error().what;
    return done(raft::unexpected(error{error_code::invalid_argument, why, {}}));
  }
  // Early enough for the client to get the reason of a timeout.
  const std::chrono::milliseconds timeout{r.timeout_ms - (r.timeout_ms / 10)};
  catalog_(*std::move(asked), timeout, std::move(done));
}

void inbound_service::take_snapshot_part(const codec::request& r, completion done) {
  const auto entry = find_group(*groups_, r);
  const auto intake = intake_->get();
  auto part = codec::decode_part(r.data);
  if (!entry || !intake || !part) {
    const auto why = !part    ? part.error().what
                     : !entry ? "No corresponding Raft Group found : " + r.group
                              : std::string("the node is stopping");
    return done(raft::unexpected(error{error_code::invalid_argument, why, {}}));
  }
  entry->note_snapshot_part();
  const error dropped{error_code::unreachable, "the node was restarting", {}};
  actors::send(*intake,
               actors::received_part{entry->id(), std::move(*part),
                                     std::make_shared<actors::promise>(std::move(done), dropped)});
}

}  // namespace troupe::groups
