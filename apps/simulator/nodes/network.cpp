#include "apps/simulator/nodes/network.hpp"

#include <algorithm>
#include <utility>

#include "codec/frame.hpp"

namespace troupe::simulated {

struct network::dialer {
  actors::dialer_options options;
  actors::dialer_events events;
  bool is_stopped = false;
  std::uint64_t number = 0;  ///< of its latest connection
  std::weak_ptr<connection> up{};
};

struct network::connection : actors::reply_sink, std::enable_shared_from_this<connection> {
  connection(network& net, dialer_ptr by) : owner(net), from(std::move(by)) {}

  void reply(const codec::request_reply& r) override {
    std::string body;
    codec::append_reply(r, body);
    owner.carry(shared_from_this(), true, std::move(body));
  }

  network& owner;
  dialer_ptr from;
  codec::hello hello = from->options.hello;
  bool is_broken = false;
  duration last_request{};  ///< when it arrives
  duration last_reply{};
};

class network::socket final : public actors::link_socket {
 public:
  socket(network& owner, dialer_ptr own) : owner_(owner), own_(std::move(own)) {}
  ~socket() override {
    own_->is_stopped = true;
    own_->options = {};
    own_->events = {};
    std::erase_if(owner_.lines_, [this](const connection_ptr& line) {
      if (line->from == own_) line->is_broken = true;
      return line->from == own_;
    });
  }

  void send(std::uint64_t number, std::string frames) override {
    const auto line = own_->up.lock();
    if (!line || number != own_->number) return;
    owner_.carry(line, false, std::move(frames));
    own_->events.drained(number);
  }

 private:
  network& owner_;
  dialer_ptr own_;
};

duration network::latency() {
  return std::chrono::microseconds{200} + world_.up_to(std::chrono::milliseconds{2});
}

bool network::is_blocked(const codec::hello& link) const {
  return world_.is_cut(link.node, link.target) || world_.is_paused(link.node) ||
         world_.is_paused(link.target);
}

// ---- connecting ---------------------------------------------------------------------------------

void network::listen(const codec::hello_reply& identity,
                     std::shared_ptr<actors::peer_service> service) {
  listeners_[identity.node] = {identity, std::move(service)};
}

std::unique_ptr<actors::link_socket> network::dial(actors::dialer_options options,
                                                   actors::dialer_events events) {
  const auto from = std::make_shared<dialer>(dialer{std::move(options), std::move(events)});
  world_.after(latency(), [this, from] { connect(from); });
  return std::make_unique<socket>(*this, from);
}

void network::connect(const dialer_ptr& from) {
  if (from->is_stopped) return;
  const auto line = std::make_shared<connection>(*this, from);
  auto& hello = line->hello;
  if (is_blocked(hello)) {
    return world_.after_on(hello.node, world_.election_timeout(), [this, from] { retry(from); });
  }
  const auto target = listeners_.find(hello.target);
  if (target == listeners_.end()) return retry(from);
  hello.lineage = from->options.cluster_id();
  auto reply = target->second.identity;
  world_.enter(hello.target, [&] {
    auto& service = *target->second.service;
    reply.lineage = service.cluster_id().value_or(reply.lineage);
    const auto objection = service.welcome(hello);
    reply.code = objection.code;
    reply.message = objection.message;
  });
  lines_.push_back(line);
  world_.after(latency(), [this, line, reply] { greeted(line, reply); });
}

void network::greeted(const connection_ptr& line, const codec::hello_reply& reply) {
  auto& from = *line->from;
  if (from.is_stopped || line->is_broken) return;
  bool is_up = false;
  world_.enter(line->hello.node, [&] {
    if (reply.code != error_code::ok) return from.events.refused(reply);
    is_up = from.events.accept(reply);
    if (!is_up) return;
    from.up = line;
    from.events.contact(true, std::chrono::steady_clock::now());
    from.events.up(++from.number, reply);
  });
  if (!is_up) closed(line);
}

void network::retry(const dialer_ptr& from) {
  if (from->is_stopped) return;
  world_.enter(from->options.hello.node, [&] { from->events.failed("no connection"); });
  world_.after(world_.election_timeout() / 2, [this, from] { connect(from); });
}

// ---- frames -------------------------------------------------------------------------------------

void network::carry(const connection_ptr& line, bool is_reply, std::string bytes) {
  if (line->is_broken) return;
  auto& arrival = is_reply ? line->last_reply : line->last_request;
  arrival = std::max(arrival, world_.now() + latency());
  // Not the bytes: replicas report a start counter that the whole process shares.
  digest_ = (digest_ * 31) + line->hello.target.value() + arrival.count();
  world_.after(arrival - world_.now(), [this, line, is_reply, bytes = std::move(bytes)]() mutable {
    if (line->is_broken) return;
    if (!is_reply) return world_.enter(line->hello.target, [&] { receive(line, bytes); });
    if (line->from->is_stopped) return;
    world_.enter(line->hello.node, [&] {
      line->from->events.frame(codec::frame_kind::replies, raft::bytes(std::move(bytes)));
    });
  });
}

void network::receive(const connection_ptr& line, std::string_view frames) {
  auto& service = *listeners_.at(line->hello.target).service;
  while (!frames.empty()) {
    if (!service.heard(line->hello)) return break_line(line, false);
    const auto header = *codec::decode_frame_header(frames.substr(0, codec::frame_header_bytes));
    const raft::bytes body(
        std::string(frames.substr(codec::frame_header_bytes, header.body_bytes)));
    frames.remove_prefix(codec::frame_header_bytes + header.body_bytes);
    if (header.kind == codec::frame_kind::requests) {
      service.requests(*codec::decode_requests(body), line);
      continue;
    }
    auto messages = *codec::decode_messages(body);
    service.filter(line->hello, messages);
    service.messages(std::move(messages));
  }
}

// ---- closing ------------------------------------------------------------------------------------

void network::break_line(const connection_ptr& line, bool is_silent) {
  if (std::exchange(line->is_broken, true)) return;
  const auto dialing = line->hello.node;
  world_.after_on(dialing, is_silent ? 4 * world_.election_timeout() : latency(),
                  [this, line] { closed(line); });
  if (!is_silent) return;
  world_.after_on(dialing, line->from->options.suspect_after, [this, line, since = world_.now()] {
    if (line->from->is_stopped || line->from->up.lock() != line) return;
    world_.enter(line->hello.node, [&] {
      line->from->events.contact(false, std::chrono::steady_clock::now() - (world_.now() - since));
      line->from->events.silent();
    });
  });
}

void network::closed(const connection_ptr& line) {
  auto& from = *line->from;
  if (std::erase(lines_, line) == 0 || from.is_stopped) return;
  if (std::exchange(from.up, {}).lock()) {
    world_.enter(line->hello.node, [&] {
      from.events.contact(false, std::chrono::steady_clock::now());
      from.events.down(from.number, "closed");
    });
  }
  retry(line->from);
}

void network::review_members(node_id at) {
  world_.after(world_.election_timeout() / 2, [this, at] {
    for (const auto& line : std::vector(lines_)) {
      if (line->hello.target != at || line->is_broken) continue;
      world_.enter(at, [&] {
        const auto objection = listeners_.at(at).service->welcome(line->hello);
        if (objection.code != error_code::ok) break_line(line, false);
      });
    }
  });
}

void network::stop(node_id id, bool is_silent) {
  listeners_.erase(id);
  for (const auto& line : lines_) {
    if (line->hello.node == id || line->hello.target == id) break_line(line, is_silent);
  }
}

void network::links_changed() {
  for (const auto& line : lines_) {
    if (is_blocked(line->hello)) break_line(line, true);
  }
}

}  // namespace troupe::simulated
