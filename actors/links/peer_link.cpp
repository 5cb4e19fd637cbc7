#include "actors/links/peer_link.hpp"

#include <atomic>
#include <mutex>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/alarm.hpp"
#include "actors/direct.hpp"
#include "actors/links/link_queue.hpp"
#include "actors/links/peer_dialer.hpp"
#include "actors/logging.hpp"
#include "actors/recent_events.hpp"
#include "codec/group_name.hpp"
#include "codec/raft_codec.hpp"

namespace troupe::actors {
namespace {

constexpr std::chrono::milliseconds sweep_interval{50};

/// The requests whose callers have stopped waiting. Any thread may add one.
class abandoned_requests {
 public:
  void add(std::uint64_t id) {
    const std::scoped_lock lock(guard_);
    ids_.push_back(id);
  }
  std::vector<std::uint64_t> take() {
    const std::scoped_lock lock(guard_);
    return std::exchange(ids_, {});
  }

 private:
  std::mutex guard_;
  std::vector<std::uint64_t> ids_;
};

struct link_state {
  static inline const char* name = "peer_link";
  link_state() = default;
  peer_link_options options;
  std::unique_ptr<link_socket> socket;
  std::uint64_t connection = 0;  ///< none while the link is down
  bool writing = false;          ///< the socket has not taken the last frames yet
  bool was_lost = false;         ///< an earlier connection has closed
  bool flush_sent = false;
  std::optional<link_queue> messages;  ///< optional only because CAF default-constructs a state
  std::optional<link_queue> requests;
  std::unordered_map<std::uint64_t, forward_request> unanswered;
  std::uint64_t next_request = 1;
  /// Most requests are answered before a sweep. Only the others, below this ID, are watched.
  std::uint64_t first_unwatched = 1;
  std::set<std::pair<clock::time_point, std::uint64_t>> deadlines;  ///< of the watched ones
  std::shared_ptr<abandoned_requests> abandoned = std::make_shared<abandoned_requests>();
  alarm next_sweep;
  queue_length shown_bytes;
  queue_length shown_requests;

  [[nodiscard]] bool is_up() const { return connection != 0; }
  /// Empty if the request has ended.
  [[nodiscard]] auto take_request(std::uint64_t id) {
    auto taken = unanswered.extract(id);
    if (taken && id < first_unwatched) deadlines.erase({taken.mapped().deadline, id});
    return taken;
  }
  void show_queues() const {
    shown_bytes->store(std::max(messages->bytes(), requests->bytes()), std::memory_order_relaxed);
    shown_requests->store(unanswered.size(), std::memory_order_relaxed);
  }
};

using self_pointer = peer_link_actor::stateful_pointer<link_state>;

void flush_later(self_pointer self) {
  auto& state = self->state;
  state.show_queues();
  if (state.flush_sent || state.writing || !state.is_up()) return;
  state.flush_sent = true;
  send(peer_link_actor(self), flush{});
}

void write_queued(self_pointer self) {
  auto& state = self->state;
  state.flush_sent = false;
  if (state.writing || !state.is_up()) return;
  auto frames = state.messages->take_frames();
  frames += state.requests->take_frames();
  state.show_queues();
  if (frames.empty()) return;
  state.writing = true;
  state.socket->send(state.connection, std::move(frames));
}

/// False if the message has to be dropped.
template <class Encoder>
bool queue_message(link_state& state, raft::group_id group, const Encoder& encode) {
  if (!state.is_up()) return false;
  if (state.messages->add(group, 0, encode)) return true;
  state.options.lost(group);
  return false;
}

void reject_unsent(const link_state& state, const forward_request& job) {
  job.done->fail(error_code::overloaded,
                 "too many requests are pending for node " + to_string(state.options.peer));
}

void answer(forward_request& waiting, codec::request_reply& r) {
  if (r.code == error_code::ok) {
    waiting.done->answer(response{std::move(r.data), r.index, r.term});
  } else {
    if (waiting.group_id && r.group == waiting.request.group) *waiting.group_id = r.group_id;
    waiting.done->fail({r.code, std::move(r.message), std::move(r.leader), r.reason});
  }
}

void sweep_later(self_pointer self) {
  auto& state = self->state;
  if (state.next_sweep.is_set() || state.unanswered.empty()) return;
  state.next_sweep.set(self, state.options.ticker, self->clock().now() + sweep_interval);
}

/// A request that was given to the socket may have been carried out.
error lost_request(const codec::request& r, const std::string& why) {
  if (codec::changes_state(r)) return {error_code::outcome_unknown, why, {}};
  return {error_code::read_timed_out, why, {}};
}

/// It is queued for the request's group, so that it cannot overtake the request. If it does not
/// fit, the other node keeps the request until its time is over. Its reply is not awaited.
void cancel_request(link_state& state, const codec::request& sent) {
  codec::request cancel;
  cancel.id = state.next_request++;
  cancel.kind = codec::request_kind::service;
  cancel.service = codec::service_kind::part;
  cancel.part = codec::cancel_part;
  cancel.data = raft::bytes(std::to_string(sent.id));
  const auto encode = [&cancel](std::string& room) { codec::append_request(cancel, room); };
  static_cast<void>(state.requests->add(codec::group_id_of(sent.group), cancel.id, encode));
}

void watch_new_requests(link_state& state) {
  for (; state.first_unwatched < state.next_request; ++state.first_unwatched) {
    const auto found = state.unanswered.find(state.first_unwatched);
    if (found == state.unanswered.end()) continue;
    const auto id = found->first;
    state.deadlines.emplace(found->second.deadline, id);
    found->second.done->on_abandoned([abandoned = state.abandoned, id] { abandoned->add(id); });
  }
}

void expire(self_pointer self) {
  auto& state = self->state;
  state.next_sweep.rang();
  const auto now = self->clock().now();
  watch_new_requests(state);
  for (const auto id : state.abandoned->take()) {
    const auto taken = state.take_request(id);
    if (!taken) continue;
    cancel_request(state, taken.mapped().request);
    flush_later(self);
  }
  while (!state.deadlines.empty() && state.deadlines.begin()->first <= now) {
    const auto late = state.take_request(state.deadlines.begin()->second);
    late.mapped().done->fail(
        lost_request(late.mapped().request, "the leader did not respond in time"));
  }
  state.show_queues();
  sweep_later(self);
}

void forward(self_pointer self, forward_request& job) {
  auto& state = self->state;
  if (!state.is_up()) {
    return job.done->fail(error_code::unreachable, "node " + to_string(state.options.peer) + " (" +
                                                       state.options.host + ":" +
                                                       state.options.port + ") is not connected");
  }
  job.request.id = state.next_request++;
  const auto encode = [&job](std::string& room) { codec::append_request(job.request, room); };
  if (state.unanswered.size() >= state.options.requests_max ||
      !state.requests->add(codec::group_id_of(job.request.group), job.request.id, encode)) {
    return reject_unsent(state, job);
  }
  job.request.data = {};
  state.unanswered.emplace(job.request.id, std::move(job));
  sweep_later(self);
  flush_later(self);
}

void on_down(self_pointer self, const link_down& down) {
  auto& state = self->state;
  if (state.connection != down.connection) return;
  log_info("link to node {} is down: {}", to_string(state.options.peer), down.why);
  note_event(event_kind::disconnect, to_string(state.options.peer));
  state.was_lost = true;
  state.connection = 0;
  state.writing = false;
  state.messages->clear();
  state.requests->clear();
  state.deadlines.clear();
  auto lost = std::exchange(state.unanswered, {});
  state.show_queues();
  for (auto& [id, waiting] : lost) {
    const auto e = lost_request(waiting.request, "the link to the leader went down");
    waiting.done->fail(e.code, e.message);
  }
  state.options.lost(std::nullopt);
  state.options.gone();
}

dialer_events events_for(self_pointer self) {
  // The socket side outlives a killed actor for a moment: it must not keep it alive.
  const auto address = caf::actor_cast<caf::weak_actor_ptr>(self);
  const auto tell = [address](auto message) {
    if (auto link = caf::actor_cast<caf::strong_actor_ptr>(address)) {
      send(caf::actor_cast<peer_link_actor>(link), std::move(message));
    }
  };
  const auto to = self->state.options.peer;
  dialer_events on;
  // One line for each time that the node goes away, not for each attempt to reach it.
  const auto logged = std::make_shared<std::atomic<bool>>(false);
  on.up = [tell, logged, opened = self->state.options.opened](std::uint64_t n,
                                                              const codec::hello_reply& reply) {
    *logged = false;
    tell(link_up{n});
    opened(reply);
  };
  on.down = [tell, closed = self->state.options.closed](std::uint64_t n, const std::string& why) {
    closed();
    tell(link_down{n, why});
  };
  on.accept = self->state.options.accept;
  on.refused = self->state.options.refused;
  on.tls_failed = self->state.options.tls_failed;
  on.silent = self->state.options.gone;
  on.contact = self->state.options.contact;
  on.drained = [tell](std::uint64_t n) { tell(link_drained{n}); };
  on.frame = [tell, to](codec::frame_kind kind, const raft::bytes& body) {
    if (kind != codec::frame_kind::replies) return;
    auto replies = codec::decode_replies(body);
    if (replies) return tell(link_replies{std::move(*replies)});
    log_error("node {} sent malformed replies: {}", to_string(to), replies.error().what);
  };
  on.failed = [to, logged, ended = self->state.options.attempt_ended](const std::string& why) {
    ended();
    if (!logged->exchange(true)) log_info("node {} is unreachable: {}", to_string(to), why);
  };
  return on;
}

void on_up(self_pointer self, const link_up& up) {
  auto& state = self->state;
  log_info("link to node {} is up", to_string(state.options.peer));
  if (state.was_lost) note_event(event_kind::reconnect, to_string(state.options.peer));
  state.connection = up.connection;
  state.writing = false;
  // What was sent before may be lost: everybody starts again from what was acknowledged.
  state.options.lost(std::nullopt);
}

void on_replies(link_state& state, link_replies& arrived) {
  for (auto& r : arrived.replies) {
    if (const auto waiting = state.take_request(r.id)) answer(waiting.mapped(), r);
  }
  state.show_queues();
}

peer_link_actor::behavior_type make_link(self_pointer self, peer_link_options options) {
  allow_direct_turns(*self);
  auto& state = self->state;
  state.options = std::move(options);
  const auto& o = state.options;
  state.shown_bytes = o.queues->add("link_bytes", o.queued_bytes_max);
  state.shown_requests = o.queues->add("link_requests", o.requests_max);
  state.messages.emplace(codec::frame_kind::raft_messages, o.queued_bytes_max,
                         [&o](raft::group_id group, std::uint64_t) { o.lost(group); });
  state.requests.emplace(codec::frame_kind::requests, o.queued_bytes_max,
                         [&state](raft::group_id, std::uint64_t id) {
                           const auto dropped = state.take_request(id);
                           if (dropped) reject_unsent(state, dropped.mapped());
                         });
  dialer_options dial;
  dial.host = o.host;
  dial.port = o.port;
  dial.or_at = o.or_at;
  dial.is_address_confirmed = o.is_address_confirmed;
  dial.hello = o.hello;
  dial.credentials = o.credentials;
  dial.ping_interval = o.ping_interval;
  dial.suspect_after = o.suspect_after;
  dial.silence_max = o.silence_max;
  dial.tls = o.tls;
  dial.guard = o.guard;
  dial.cluster_id = o.cluster_id;
  dial.level = o.level;
  dial.line = o.line;
  state.socket = o.dial ? o.dial(std::move(dial), events_for(self))
                        : std::make_unique<peer_dialer>(*o.io, std::move(dial), events_for(self));
  // CAF tries them one after the other: what comes most often stands first.
  return {
      [=](forward_request& job) { forward(self, job); },
      [=](outbound_encoded& out) {
        const auto encode = [&out](std::string& room) {
          if (room.empty()) {
            room = std::move(out.bytes);
          } else {
            room.append(out.bytes);
          }
        };
        if (queue_message(self->state, out.group, encode)) flush_later(self);
      },
      [=](flush) { write_queued(self); },
      [=](const link_drained& drained) {
        if (drained.connection != self->state.connection) return;
        self->state.writing = false;
        write_queued(self);
      },
      [=](link_replies& arrived) { on_replies(self->state, arrived); },
      [=](const outbound& out) {
        for (const auto& m : out.messages) {
          const auto encode = [&](std::string& room) { codec::append_message(out.group, m, room); };
          if (!queue_message(self->state, out.group, encode)) break;
        }
        flush_later(self);
      },
      [=](const link_up& up) { on_up(self, up); },
      [=](const link_down& down) { on_down(self, down); },
      [=](woken) { expire(self); },
  };
}

}  // namespace

peer_link_actor spawn_peer_link(caf::actor_system& system, peer_link_options options) {
  return system.spawn(make_link, std::move(options));
}

}  // namespace troupe::actors
