#include "nacos/grpc/requests/lock_requests.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <random>
#include <utility>

#include "nacos/grpc/requests/lock_waiters.hpp"
#include "nacos/grpc/requests/unary_call.hpp"
#include "nacos/state/locks/locks.hpp"

namespace troupe::grpc {

namespace {

namespace locks = processors::locks;
using locks::owned_action;

/// Clients time out after 3 s and should receive the error before that.
constexpr std::chrono::milliseconds lock_timeout{2'500};
constexpr std::uint64_t held_ms_usual = 30'000;
constexpr std::string_view lock_group = processors::lock_table::group_name;
/// Keeps the owners of plain locks apart from connection IDs and addresses, which have no comma.
constexpr std::string_view owner_prefix = "owner,";
constexpr std::size_t owner_bytes_max = locks::holder_bytes_max - owner_prefix.size();
/// In the order of owned_action.
constexpr std::string_view lock_operations[] = {"ACQUIRE", "RELEASE", "RENEW", "CANCEL_WAIT"};

json_members not_done(const body_json&) {
  json_members m;
  return m.flag("result", false);
}

struct lock_request {
  owned_action action = owned_action::acquire;
  locks::owned_name lock;
  bool is_plain = false;  ///< of type NACOS_LOCK
  std::string owner;      ///< empty: the connection
  std::uint64_t held_ms = 0;
  std::uint64_t wait_ms = 0;
};

/// Returns 0 for an absent or negative value, and at most held_ms_max.
http::checked<std::uint64_t> duration_at(const body_json& instance, const char* name) {
  const auto text = text_at(instance, name);
  if (text.empty()) return std::uint64_t{0};
  const bool is_negative = text[0] == '-';
  const auto number = http::parse_number(text.substr(is_negative ? 1 : 0), 0, UINT64_MAX);
  if (number) return is_negative ? 0 : std::min(*number, locks::held_ms_max);
  return raft::unexpected(http::invalid(std::string(name) + ": must be whole milliseconds"));
}

http::checked<lock_request> lock_request_in(const body_json& body) {
  const auto invalid = [](std::string text) {
    return raft::unexpected(http::invalid(std::move(text)));
  };
  const auto fits = [](const std::string& text, std::size_t bytes_max) {
    return text.size() <= bytes_max && text.find('\0') == std::string::npos;
  };
  const auto& instance = field_at(body, "lockInstance");
  lock_request r;
  r.lock.name = text_at(instance, "key");
  if (r.lock.name.empty() || !fits(r.lock.name, locks::name_bytes_max)) {
    return invalid("key: must have 1 to " + std::to_string(locks::name_bytes_max) +
                   " bytes and no NUL byte");
  }
  r.owner = text_at(instance, "owner");
  if (!fits(r.owner, owner_bytes_max)) {
    return invalid("owner: must have at most " + std::to_string(owner_bytes_max) +
                   " bytes and no NUL byte");
  }
  const auto type = text_at(instance, "lockType");
  r.is_plain = type.empty() || type == "NACOS_LOCK";
  r.lock.is_reentrant = type == "REENTRANT";
  if (!r.is_plain && !r.lock.is_reentrant && type != "NON_REENTRANT") {
    return invalid("lockType: " + type + " is not NACOS_LOCK, REENTRANT or NON_REENTRANT");
  }
  const auto operation = text_at(body, "lockOperationEnum");
  const auto* found = std::find(std::begin(lock_operations), std::end(lock_operations), operation);
  if (found == std::end(lock_operations)) {
    return invalid("lockOperationEnum: " + operation +
                   " is not ACQUIRE, RELEASE, RENEW or CANCEL_WAIT");
  }
  r.action = static_cast<owned_action>(found - std::begin(lock_operations));
  auto held = duration_at(instance, "expiredTime");
  if (held && *held == 0) held = duration_at(instance, "expireTimestamp");
  const auto wait = duration_at(instance, "waitTime");
  if (!held || !wait) return raft::unexpected(held ? wait.error() : held.error());
  r.held_ms = *held == 0 ? held_ms_usual : *held;
  r.wait_ms = *wait;
  return r;
}

/// What identifies the holder of a plain lock after it reconnects. Behind a proxy all clients have
/// the same socket address, and a declared address alone could be forged, so both must match.
std::string holder_address(const session& who) {
  const auto& remote = who.link()->remote_ip();
  return who.info().ip == remote ? remote : who.info().ip + " via " + remote;
}

class lock_api : public std::enable_shared_from_this<lock_api> {
 public:
  lock_api(http::view_ptr view, raft::node_id node, std::function<std::uint64_t()> now_ms)
      : view_(std::move(view)),
        node_(node),
        now_ms_(std::move(now_ms)),
        next_request_(std::random_device{}()) {}

  void operate(const call_ptr& call);
  void notify_waiters();

 private:
  void operate_plain(const call_ptr& call, const lock_request& r);
  void operate_owned(const call_ptr& call, lock_request r);
  void respond_owned(const call_ptr& call, const lock_request& r, const locks::owned_reply& said);
  void propose(const call_ptr& call, owned_action action, std::string command,
               std::function<void(std::string_view)> then);
  void queried(const std::vector<locks::owned_name>& names, const result& r);
  processors::stamp next_stamp() { return {now_ms_(), next_request_++, node_}; }

  const http::view_ptr view_;
  const raft::node_id node_;
  const std::function<std::uint64_t()> now_ms_;
  /// Starts at a random value, so that a restarted node does not reuse an ID.
  std::atomic<std::uint64_t> next_request_;
  lock_waiters waiters_;
  /// Calls of notify_waiters() since the query in flight began, including its own; 0 without one.
  std::atomic<std::uint32_t> wanted_queries_{0};
};

void lock_api::operate(const call_ptr& call) {
  auto r = lock_request_in(call->body());
  if (!r) return call->refuse(r.error());
  r->is_plain ? operate_plain(call, *r) : operate_owned(call, std::move(*r));
}

/// Clients poll for a plain lock, so it has no queue.
void lock_api::operate_plain(const call_ptr& call, const lock_request& r) {
  if (r.action == owned_action::cancel_wait) {
    json_members more;
    return call->succeed(more.flag("result", true));
  }
  const auto address = holder_address(*call->who());
  const auto owner = std::string(owner_prefix).append(r.owner);
  const auto by = r.owner.empty() ? locks::holder{call->who()->link()->id(), address}
                                  : locks::holder{owner, owner};
  const locks::acquire hold{r.lock.name, by, r.held_ms, next_stamp()};
  auto command = r.action == owned_action::acquire ? locks::encode(hold)
                 : r.action == owned_action::renew
                     ? locks::encode(locks::renew{hold})
                     : locks::encode(locks::release{hold.name, by, hold.stamp});
  propose(call, r.action, std::move(command), [call](std::string_view bytes) {
    const auto said = locks::decode_reply(bytes);
    if (!said) {
      return call->refuse(nacos_error::failed, "cannot decode the reply: " + said.error().what);
    }
    json_members more;
    more.flag("result", said->done);
    if (said->fence != 0) more.number("fence", said->fence);
    call->succeed(more);
  });
}

void lock_api::operate_owned(const call_ptr& call, lock_request r) {
  if (r.owner.empty()) r.owner = call->who()->link()->id();
  if (r.action == owned_action::cancel_wait) waiters_.remove(r.lock, r.owner);
  auto command = locks::encode(
      locks::owned_command{r.action, r.lock, r.owner, r.held_ms, r.wait_ms, next_stamp()});
  const auto action = r.action;
  propose(call, action, std::move(command),
          [self = shared_from_this(), call, r = std::move(r)](std::string_view bytes) {
            const auto said = locks::decode_owned_reply(bytes);
            if (said) return self->respond_owned(call, r, *said);
            call->refuse(nacos_error::failed, "cannot decode the reply: " + said.error().what);
          });
}

void lock_api::respond_owned(const call_ptr& call, const lock_request& r,
                             const locks::owned_reply& said) {
  const bool acquires = r.action == owned_action::acquire;
  const bool waits = acquires && !said.done && r.wait_ms != 0;
  if (acquires && said.done) waiters_.remove(r.lock, r.owner);
  if (waits && !waiters_.add(r.lock, r.owner, call->who(), now_ms_() + r.wait_ms)) {
    return call->refuse(nacos_error::too_much, "too many clients wait for locks on this node");
  }
  json_members details;
  details.flag("success", said.done).number("reentrantCount", said.holds);
  if (said.position != 0) details.number("waitPosition", said.position - 1);
  if (!said.done) {
    details.text("errorMessage", acquires ? "the lock is not available"
                                          : "the lock has expired or has another owner");
  }
  json_members more;
  more.flag("result", said.done).json("lockResult", '{' + details.str().substr(1) + '}');
  if (said.fence != 0) more.number("fence", said.fence);
  call->succeed(more);
}

void lock_api::propose(const call_ptr& call, owned_action action, std::string command,
                       std::function<void(std::string_view)> then) {
  propose_options options;
  options.timeout = lock_timeout;
  const auto answered = [then = std::move(then)](const troupe::response& r) {
    then(r.data.view());
  };
  // Java stops renewing after one error, but retries the ErrorResponse that status 503 becomes.
  // Only a renewal is safe to repeat.
  const auto failed = [renews = action == owned_action::renew](const error& why) {
    const auto text = why.message.empty() ? std::string(name_of(why.code)) : why.message;
    return renews ? http::response{503, text, {}, {}}
                  : http::refusal_text({500, http::nacos_code::server_error, text});
  };
  view_->group(std::string(lock_group))
      .propose(raft::bytes(std::move(command)), http::with_trace(call, options),
               http::on_strand(call, answered, failed));
}

/// Reads the local replica, with one query in flight. A stale reply only costs a rejected request.
void lock_api::notify_waiters() {
  if (wanted_queries_++ != 0) return;
  locks::availability_query asked{now_ms_(), {}};
  asked.locks = waiters_.next_locks(asked.now_ms);
  if (asked.locks.empty()) {
    wanted_queries_ = 0;
    return;
  }
  auto query = raft::bytes(locks::encode(asked));
  view_->group(std::string(lock_group))
      .query(std::move(query), {lock_timeout, consistency::local},
             [weak = weak_from_this(), names = std::move(asked.locks)](const result& r) {
               if (const auto self = weak.lock()) self->queried(names, r);
             });
}

void lock_api::queried(const std::vector<locks::owned_name>& names, const result& r) {
  if (r) {
    const auto found = locks::decode_availability(r->data.view());
    const auto count = found ? std::min(found->locks.size(), names.size()) : 0;
    for (std::size_t i = 0; i < count; ++i) waiters_.notify(names[i], found->locks[i], now_ms_());
  }
  // After a failure, the next periodic call retries.
  if (wanted_queries_.exchange(0) > 1 && r) notify_waiters();
}

}  // namespace

std::function<void()> add_lock_requests(request_kinds& kinds, const http::view_ptr& view,
                                        raft::node_id node, std::function<std::uint64_t()> now_ms) {
  const auto api = std::make_shared<lock_api>(view, node, std::move(now_ms));
  kinds["LockOperationRequest"] = {"LockOperationResponse",
                                   "/nacos/v3/client/lock",
                                   http::access_mode::write,
                                   nullptr,
                                   not_done,
                                   [api](const call_ptr& call) { api->operate(call); }};
  return [api] { api->notify_waiters(); };
}

}  // namespace troupe::grpc
