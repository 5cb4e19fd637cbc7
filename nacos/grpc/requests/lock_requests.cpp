#include "nacos/grpc/requests/lock_requests.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <random>
#include <utility>

#include "nacos/grpc/requests/unary_call.hpp"
#include "nacos/state/locks/locks.hpp"

namespace troupe::grpc {

namespace {

namespace locks = processors::locks;

/// Clients time out after 3 s and should receive the error before that.
constexpr std::chrono::milliseconds lock_timeout{2'500};
constexpr std::uint64_t held_ms_usual = 30'000;

json_members not_done(const body_json&) {
  json_members m;
  return m.flag("result", false);
}

class lock_api : public std::enable_shared_from_this<lock_api> {
 public:
  lock_api(http::view_ptr view, raft::node_id node, std::function<std::uint64_t()> now_ms)
      : view_(std::move(view)),
        node_(node),
        now_ms_(std::move(now_ms)),
        next_request_(std::random_device{}()) {}

  void operate(const call_ptr& call);

 private:
  void propose(const call_ptr& call, std::string command);
  processors::stamp next_stamp() { return {now_ms_(), next_request_++, node_}; }

  const http::view_ptr view_;
  const raft::node_id node_;
  const std::function<std::uint64_t()> now_ms_;
  /// Starts at a random value, so that a restarted node does not reuse an ID.
  std::atomic<std::uint64_t> next_request_;
};

/// The requested hold time in ms, or the default if the client gives none.
std::uint64_t wanted_time(const body_json& instance) {
  for (const auto* name : {"expiredTime", "expireTimestamp"}) {
    const auto& value = field_at(instance, name);
    if (value.is_number_integer() && value.get<std::int64_t>() > 0) {
      return std::min(value.get<std::uint64_t>(), locks::held_ms_max);
    }
  }
  return held_ms_usual;
}

void lock_api::operate(const call_ptr& call) {
  const auto& instance = field_at(call->body(), "lockInstance");
  const auto name = text_at(instance, "key");
  const auto kind = text_at(instance, "lockType");
  const auto what = text_at(call->body(), "lockOperationEnum");
  if (name.empty() || name.size() > locks::name_bytes_max || name.find('\0') != std::string::npos) {
    return call->refuse(
        nacos_error::invalid,
        "key: must have 1 to " + std::to_string(locks::name_bytes_max) + " bytes and no NUL byte");
  }
  if (!kind.empty() && kind != "NACOS_LOCK") {
    return call->refuse(nacos_error::invalid, "lockType: " + kind + " is not NACOS_LOCK");
  }
  const auto& link = *call->who()->link();
  const locks::holder by{link.id(), link.remote_ip()};
  if (what == "ACQUIRE") {
    return propose(call,
                   locks::encode(locks::acquire{name, by, wanted_time(instance), next_stamp()}));
  }
  if (what == "RELEASE") {
    return propose(call, locks::encode(locks::release{name, by, next_stamp()}));
  }
  call->refuse(nacos_error::invalid,
               "lockOperationEnum: " + what + " is neither ACQUIRE nor RELEASE");
}

void lock_api::propose(const call_ptr& call, std::string command) {
  propose_options options;
  options.timeout = lock_timeout;
  const auto answered = [call](const troupe::response& r) {
    const auto said = locks::decode_reply(r.data.view());
    if (!said) {
      return call->refuse(nacos_error::failed, "cannot decode the reply: " + said.error().what);
    }
    json_members more;
    more.flag("result", said->done);
    if (said->fence != 0) more.number("fence", said->fence);
    call->succeed(more);
  };
  const auto failed = [](const error& why) {
    const auto name = std::string(name_of(why.code));
    return http::refusal_text(
        {500, http::nacos_code::server_error, why.message.empty() ? name : why.message});
  };
  view_->group(std::string(processors::lock_table::group_name))
      .propose(raft::bytes(std::move(command)), http::with_trace(call, options),
               http::on_strand(call, answered, failed));
}

}  // namespace

void add_lock_requests(request_kinds& kinds, const http::view_ptr& view, raft::node_id node,
                       std::function<std::uint64_t()> now_ms) {
  const auto api = std::make_shared<lock_api>(view, node, std::move(now_ms));
  kinds["LockOperationRequest"] = {"LockOperationResponse",
                                   "/nacos/v3/client/lock",
                                   http::access_mode::write,
                                   nullptr,
                                   not_done,
                                   [api](const call_ptr& call) { api->operate(call); }};
}

}  // namespace troupe::grpc
