#include "groups/requests/routed_request.hpp"

#include <algorithm>
#include <utility>

#include "actors/deadline.hpp"
#include "codec/command_list.hpp"
#include "groups/group_placement.hpp"
#include "groups/replicas/control.hpp"
#include "groups/requests/write_trace.hpp"
#include "groups/tables/peer_names.hpp"

namespace troupe::groups {
namespace {

/// While the replica has no actor, this drops the message, and so declines its requests.
template <class Message>
void send_to_replica(const group_entry& entry, Message m) {
  if (const auto replica = entry.actor()) actors::send(*replica, std::move(m));
}

void send_unless_empty(const group_entry& entry, request_batch batch) {
  if (batch.proposals || !batch.queries.empty()) send_to_replica(entry, std::move(batch));
}

consistency consistency_for(request_type type) {
  return type == request_type::local_query ? consistency::local : consistency::linearizable;
}

/// Whose share a wait counts towards: each group of a kind has its own, but the shards of an app
/// have one together. Only apps have waits without `after`.
std::string tenant_of_wait(const request_context& node, const codec::request& r) {
  if (r.after) return r.group;
  const auto entry = node.groups->find(r.group);
  const bool is_of_kind =
      entry ? entry->is_of_kind()
            : node.placement && !node.placement->check_name(r.group, false).exact_name.empty();
  return is_of_kind ? r.group : r.group.substr(0, r.group.find(':'));
}

}  // namespace

request_context::request_context(std::shared_ptr<const node_facts> node,
                                 std::shared_ptr<const local_groups> table)
    : facts(std::move(node)),
      groups(std::move(table)),
      waits(std::make_shared<wait_table>(wait_table::limits{
          .forwarded_waits_max = std::clamp<std::size_t>(
              facts->requests_max / 8, 1, wait_table::limits{}.forwarded_waits_max)})),
      routed(std::make_shared<request_places>(
          request_places::amount{facts->requests_max, facts->request_bytes_max},
          request_places::amount{facts->requests_max / 4, facts->request_bytes_max / 4})) {}

request_type type_of(const codec::request& r) {
  using enum codec::request_kind;
  if (codec::is_command(r)) return request_type::command;
  if (r.kind == query_local) return request_type::local_query;
  if (r.kind == query || r.service == codec::service_kind::barrier) return request_type::query;
  return r.kind == service ? request_type::control : request_type::administration;
}

bool is_addressed_to(const codec::request& r, const group_entry& entry) {
  return r.group == entry.name() &&
         (r.group_id.is_none() || (entry.is_of_kind() && r.group_id == entry.id()));
}

group_entry_ptr find_group(const local_groups& groups, const codec::request& r) {
  if (r.group.empty()) return groups.find(r.group_id);
  auto entry = groups.find(r.group);
  return entry && is_addressed_to(r, *entry) ? entry : nullptr;
}

local_replica replica_of(const group_entry_ptr& entry) {
  using service = group_entry::service;
  if (!entry) return {};
  auto serves = replica_service::present;
  if (is_served(entry, service::all)) {
    serves = replica_service::serving;
  } else if (is_served(entry, service::local_reads)) {
    serves = replica_service::local_reads;
  }
  return {.service = serves, .is_of_kind = entry->is_of_kind()};
}

// ---- the record --------------------------------------------------------------------------------

routed_request::routed_request(std::shared_ptr<request_context> node, codec::request&& sent,
                               request_source from, clock::time_point now, completion done)
    : request(std::move(sent)),
      facts{from, type_of(request)},
      deadline(deadline_after(now, std::chrono::milliseconds{request.timeout_ms})),
      // An index means nothing in a later group, but any other query may as well go there.
      is_pinned(!is_query(facts.type) || request.after || !request.group_id.is_none()),
      node_(std::move(node)),
      done_(std::move(done)),
      came_(now) {}

routed_request::~routed_request() {
  if (!node_) return;
  if (node_->is_stopping) {
    fail(error_code::shutting_down, "the node is stopping");
  } else {
    const auto group = codec::quoted_group(codec::exact_name_of(request));
    fail(error_code::no_leader, "the forwarder was restarted with a request for group " + group);
  }
}

void routed_request::finish(result outcome) noexcept {
  if (!node_) return;
  leave_place();
  node_.reset();
  if (trace) {
    actors::call_back([&] {
      trace->reached(outcome ? "applied as entry " + to_string(outcome->index)
                             : "ended with " + std::string(name_of(outcome.error().code)));
    });
  }
  actors::call_back(std::exchange(done_, nullptr), std::move(outcome));
}

bool routed_request::begin_wait(const std::string* account, std::uint64_t connection) {
  auto tenant = tenant_of_wait(*node_, request);
  auto node = std::exchange(node_, nullptr);  // `done_` belongs to the wait from here on
  wait = node->waits->add({.account = account != nullptr ? *account : std::string(),
                           .group = std::move(tenant),
                           .bytes = request.data.size(),
                           .connection = connection,
                           .id = request.id},
                          std::move(done_));
  if (!wait) return false;
  done_ = wait->finisher();
  node_ = std::move(node);
  return true;
}

void routed_request::leave_place() {
  if (const auto bytes = std::exchange(group_place_, std::nullopt)) entry_->leave(*bytes);
  node_place_.reset();
}

// ---- to the replica ----------------------------------------------------------------------------

/// The promise that a replica gets. It holds the record, so that the two cost one allocation.
class routed_request::attempt final : public actors::promise {
 public:
  explicit attempt(routed_request&& offered)
      : promise([this](result outcome) { ended(std::move(outcome)); }, nullptr),
        record(std::move(offered)),
        wait_(record.wait) {}
  attempt(const attempt&) = delete;
  attempt& operator=(const attempt&) = delete;
  /// Restarts are routine, as after each installed snapshot, and drop what is in the mailbox.
  ~attempt() override { is_irrevocable() ? drop() : decline({}); }

  void decline(raft::node_id leader) override {
    if (!close()) return;
    actors::call_back([&] { std::move(record).route(request_stage::declined, leader); });
  }

  [[nodiscard]] bool is_abandoned() const override { return wait_ && wait_->is_ended(); }
  void on_abandoned(const std::function<void()>& notify) override {
    if (wait_) wait_->on_end(notify);
  }

  routed_request record;

 private:
  void ended(result outcome) {
    if (!outcome) {
      record.facts.failure = outcome.error().code;
      if (outlives_replica(record.facts, replica_of(record.entry_))) {
        return std::move(record).route(request_stage::unserved);
      }
    }
    record.finish(std::move(outcome));
  }

  const wait_ptr wait_;  ///< another thread may move the record
};

/// False if the request has failed.
bool routed_request::admit(const group_entry_ptr& to) {
  if (wait || (group_place_ && entry_ == to)) {
    entry_ = to;
    return true;
  }
  leave_place();
  entry_ = to;
  if (facts.type == request_type::control) return true;  // it may be what frees a full group
  const auto count_max = node_->facts->requests_max;
  const auto bytes_max = node_->facts->request_bytes_max;
  const auto bytes = request.data.size();
  const auto* const gate = to->gate();
  if (to->admit(bytes, count_max, bytes_max) ||
      (gate != nullptr && gate->releases_replies(request.data.view()) &&
       to->admit(bytes, 2 * std::min(count_max, UINT32_MAX / 2), 2 * bytes_max))) {
    group_place_ = bytes;
    return true;
  }
  fail(error_code::overloaded,
       "group '" + request.group + "' on this node has " + std::to_string(to->waiting()) +
           " pending requests; the limit is " + std::to_string(count_max) + " requests and " +
           std::to_string(bytes_max) + " bytes in total");
  return false;
}

/// A query that the gate holds gives up its place, because the gate has its own limit.
bool routed_request::is_taken_by_gate(clock::time_point now) {
  auto* const gate = entry_->gate();
  if (gate == nullptr || !is_for_processor(request)) return false;
  if (request.after) {  // the gate would serve the query without the wait
    fail(error_code::invalid_argument,
         "after: is only for the groups of your own processors; use a watch for '" + request.group +
             "'");
    return true;
  }
  const query_options options{std::chrono::milliseconds{milliseconds_left(now, deadline)},
                              consistency_for(facts.type)};
  if (wait && gate->is_wait(request.data.view())) {
    node_.reset();
    wait->on_end(gate->hold_wait(request.data, options, std::exchange(done_, nullptr)));
    return true;
  }
  const bool is_held = (facts.from == request_source::client &&
                        gate->hold_client_query(request.data, options, done_)) ||
                       gate->hold_query(request.data, options, done_);
  if (!is_held) return false;
  leave_place();
  node_.reset();
  return true;
}

void routed_request::offer(const group_entry_ptr& to, clock::time_point now,
                           gathered_requests* together) && {
  if (node_->is_stopping) return fail(error_code::shutting_down, "the node is stopping");
  if (to->is_of_kind()) request.group_id = is_pinned ? to->id() : raft::group_id{};
  if (!admit(to)) return;
  if (is_query(facts.type) && is_taken_by_gate(now)) return;

  auto offered = std::make_shared<attempt>(std::move(*this));
  const auto& record = offered->record;
  const auto& r = record.request;
  // Also if it stays empty, so that the next request finds its group there.
  auto* const batch = together != nullptr ? &together->batch_for(to) : nullptr;
  if (record.facts.type == request_type::command) {
    auto listed =
        r.is_for_channels ? codec::decode_command_list(r.data) : std::vector<raft::bytes>();
    if (!listed) return offered->fail(error_code::invalid_argument, "expected a list of commands");
    // Afterwards another thread may complete the request, and free the record.
    auto fresh = to->proposals().add({r.data, r.expected_term, record.deadline, std::move(offered),
                                      r.kind == codec::request_kind::propose_session, record.came_,
                                      record.trace, r.caller, *std::move(listed)});
    if (!fresh) return;
    if (batch == nullptr) return send_to_replica(*to, request_batch{std::move(fresh), {}});
    batch->proposals = std::move(fresh);
  } else if (is_query(record.facts.type)) {
    query_request asked{r.data,           consistency_for(record.facts.type),     record.deadline,
                        offered,          r.kind == codec::request_kind::service, r.after,
                        r.is_for_channels};
    if (batch == nullptr) return send_to_replica(*to, std::move(asked));
    batch->queries.push_back(std::move(asked));
  } else if (r.kind == codec::request_kind::transfer) {
    const auto peer =
        resolve(*record.node_->facts, *record.node_->groups, r.group, std::string(r.data.view()));
    if (peer.why.code != error_code::ok) return offered->fail(peer.why);
    send_to_replica(*to, transfer_request{peer.node, record.deadline, offered});
  } else if (r.kind == codec::request_kind::change) {
    auto wanted = codec::decode_change(r.data.view());
    if (!wanted) return offered->fail(error_code::invalid_argument, wanted.error().what);
    send_to_replica(*to, change_request{*std::move(wanted), record.deadline, offered});
  } else {
    auto sent = codec::decode_group_control(r.data.view());
    if (!sent) return offered->fail(error_code::invalid_argument, sent.error().what);
    send_control(*to, {std::move(sent->wanted), record.deadline, offered});
  }
}

request_batch& gathered_requests::batch_for(const group_entry_ptr& entry) {
  if (newest_ != nullptr && newest_->to == entry) return newest_->requests;
  newest_ = &parts_[entry->id()];
  // The group has got a new replica during this frame, which has its own batch.
  if (newest_->to && newest_->to != entry) {
    send_unless_empty(*newest_->to, std::exchange(newest_->requests, {}));
  }
  newest_->to = entry;
  return newest_->requests;
}

void gathered_requests::hand_over() {
  newest_ = nullptr;
  for (auto& [id, gathered] : std::exchange(parts_, {})) {
    send_unless_empty(*gathered.to, std::move(gathered.requests));
  }
}

// ---- to the forwarder --------------------------------------------------------------------------

void routed_request::route(request_stage stage, raft::node_id leader) && {
  const auto router = node_->router && !node_->is_stopping ? node_->router->get() : std::nullopt;
  // Without a forwarder, the destructor fails the request.
  const auto p = std::make_shared<routed_request>(std::move(*this));
  if (!router) return;
  const auto& node = *p->node_;
  p->facts.stage = stage;
  if (!p->wait && !p->group_place_ && !p->node_place_) {
    // The connection counts the bytes of the others.
    const bool is_own = p->facts.from == request_source::program;
    p->node_place_ = node.routed->take(p->request.group, is_own ? p->request.data.size() : 0);
    if (!p->node_place_) {
      return p->fail(error_code::overloaded,
                     "this node forwards at most " + std::to_string(node.facts->requests_max) +
                         " requests and " + std::to_string(node.facts->request_bytes_max) +
                         " bytes at once, and group '" + p->request.group + "' has its share");
    }
  }
  actors::send(*router, groups::route{p, leader});
}

}  // namespace troupe::groups
