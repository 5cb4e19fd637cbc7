// Calls and queries. app_watches.cpp has the rest of app_client.
#include "durable/api/app_client.hpp"

#include "actors/callback.hpp"
#include "codec/group_name.hpp"
#include "durable/api/define_actor.hpp"
#include "durable/api/retries.hpp"
#include "durable/api/shard_map.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/trace_link.hpp"

namespace troupe::durable {

namespace {

/// One command, from its first attempt to its result.
class pending_call : public std::enable_shared_from_this<pending_call> {
 public:
  pending_call(group app, retries attempts, std::shared_ptr<shard_map> shards, call_command command,
               reading_callback done)
      : app_(std::move(app)),
        retries_(std::move(attempts)),
        shards_(std::move(shards)),
        to_(shards_->find(app_, command.actor)),
        command_(std::move(command)),
        done_(std::move(done)) {
    if (has_lane()) id() = to_.lanes->begin(retries_.now());
    assume_tenant();
  }

  void attempt() {
    propose_options options;
    options.timeout = retries_.begin_attempt();
    const auto& shard = exact_shard_ ? *exact_shard_ : to_.shard;
    shard.propose(raft::bytes(encode(command_)), options,
                  [self = shared_from_this()](const result& r) { self->attempted(r); });
  }

 private:
  [[nodiscard]] bool has_lane() const {
    return std::get<call_command>(command_).idempotency_key.empty();
  }
  call_id& id() { return std::get<call_command>(command_).id; }
  std::uint64_t& incarnation() { return std::get<call_command>(command_).incarnation; }

  void assume_tenant() {
    incarnation() = to_.tenants ? to_.lanes->incarnation() : 0;
    has_reached_tenant_ = false;
    exact_shard_.reset();
  }

  void attempted(const result& r) {
    if (!r) return to_.may_be_wrong(r.error().code) ? check_shard(r.error()) : failed(r.error());
    auto reply = decode_reply<call_reply>(r->data.view());
    if (!reply) return give_up("the response is invalid: " + reply.error().message);
    to_.lanes->observe(*reply, retries_.now());
    if (reply->incarnation != 0) return change_tenant(*reply);
    if (reply->is_stale) return renew(*reply);
    if (reply->failure.code != error_code::ok) return finish(raft::unexpected(reply->failure));
    finish(encoded_reading{std::move(reply->value), {to_string(reply->cursor)}});
  }

  void check_shard(const error& why) {
    shards_->correct(app_, to_, why, retries_.begin_attempt(),
                     [self = shared_from_this()](const error& still) {
                       still.code == error_code::ok ? self->change_shard() : self->failed(still);
                     });
  }

  void change_shard() {
    if (retries_.left().count() == 0) {
      return failed({error_code::no_leader, "the actor's shard was not found in time", {}});
    }
    auto owner = shards_->find(app_, std::get<call_command>(command_).actor);
    const bool is_recounted =
        std::exchange(to_.shard_count, owner.shard_count) != owner.shard_count;
    // The earlier group may have been the actor's shard until the count changed.
    if (is_recounted && has_lane() && has_lost_attempt_ && id().position != 0) {
      may_have_run_in_old_shard_ = true;
    }
    to_.separator = owner.separator;
    to_.no_tenant = owner.no_tenant;
    const bool had_tenants = std::exchange(to_.tenants, owner.tenants) != nullptr;
    // A wrong assumption can lead to the right shard.
    const bool is_same = owner.shard.name() == to_.shard.name();
    if (!is_same) to_ = std::move(owner);
    if (!is_same || had_tenants != (to_.tenants != nullptr)) assume_tenant();
    if (is_same) return attempt();
    // A resharding moves the lane with its reply, and the new shard can judge the old position.
    if (has_lane() && !may_have_run_in_old_shard_) {
      id() = to_.lanes->begin(retries_.now());
      has_lost_attempt_ = false;
    }
    attempt();
  }

  /// The client has not called this tenant before, or it knew an earlier one of that name.
  void change_tenant(const call_reply& stale) {
    // An attempt with unknown_incarnation never runs, so losing one is harmless.
    if (has_reached_tenant_ || (has_lost_attempt_ && incarnation() != unknown_incarnation)) {
      return failed({error_code::unknown_group,
                     to_.shard.name() + " was removed and created again during the call",
                     {}});
    }
    has_reached_tenant_ = true;
    has_lost_attempt_ = false;
    incarnation() = stale.incarnation;
    if (has_lane()) id().position = stale.position;
    attempt();
  }

  void renew(const call_reply& stale) {
    has_reached_tenant_ = true;
    const bool is_first_contact = id().position == 0 && stale.position != 0;
    if (!call_lanes::renew(id(), stale, has_lost_attempt_)) {
      return give_up("an attempt was lost, and the app no longer has its result");
    }
    has_lost_attempt_ = false;
    if (is_first_contact) return attempt();
    failed({error_code::unreachable, "every attempt reached the app too late", {}});
  }

  void failed(const error& why) {
    has_lost_attempt_ = has_lost_attempt_ || why.code == error_code::outcome_unknown;
    if (to_.tenants && !exact_shard_) {
      const auto exact = codec::exact_name_quoted_in(why.message, to_.shard.name());
      if (!exact.empty()) exact_shard_ = app_.sibling(std::string(exact));
    }
    // With a lost attempt, it is worth waiting for capacity to learn the result.
    const bool may_help = is_transient(why.code) || (has_lost_attempt_ && is_full(why.code));
    if (may_help && retries_.schedule([self = shared_from_this()] { self->attempt(); })) return;
    const bool may_have_run = has_lost_attempt_ && (!has_lane() || id().position != 0);
    if (may_have_run && why.code != error_code::outcome_unknown) {
      return give_up("an attempt was lost, and the last one failed with: " + why.message);
    }
    finish(raft::unexpected(why));
  }

  void give_up(std::string why) {
    finish(raft::unexpected(error{error_code::outcome_unknown, std::move(why), {}}));
  }

  void finish(outcome<encoded_reading> r) {
    if (has_lane()) to_.lanes->end(std::move(id()));
    actors::call_back(std::exchange(done_, {}), std::move(r));
  }

  group app_;
  retries retries_;
  std::shared_ptr<shard_map> shards_;
  shard_target to_;
  shard_command command_;
  reading_callback done_;
  std::optional<group> exact_shard_;  ///< of a tenant, once an error has named it
  bool has_reached_tenant_ = false;   ///< a reply to this call has confirmed its incarnation
  bool has_lost_attempt_ = false;
  /// Lasts, because the separator may be corrected only after the count.
  bool may_have_run_in_old_shard_ = false;
};

struct pending_query {
  group app;
  std::shared_ptr<shard_map> shards;
  actor_address actor;
  retries attempts;
  raft::bytes request;
  std::function<void(outcome<call_reply>)> done;
};

void attempt_query(const std::shared_ptr<pending_query>& query) {
  query_options options;
  options.timeout = query->attempts.begin_attempt();
  query->shards->query(query->app, query->actor, query->request, options, [query](const result& r) {
    if (!r) {
      if (is_transient(r.error().code) &&
          query->attempts.schedule([query] { attempt_query(query); })) {
        return;
      }
      return query->done(raft::unexpected(r.error()));
    }
    auto reply = decode_reply<call_reply>(r->data.view());
    if (reply && reply->failure.code != error_code::ok) {
      return query->done(raft::unexpected(reply->failure));
    }
    query->done(std::move(reply));
  });
}

}  // namespace

encoded_message encode_start_signal(encoded_message input, encoded_message signal) {
  const start_signal both{raft::bytes(std::move(input.bytes)),
                          raft::bytes(std::move(signal.bytes))};
  return {start_signal_name(signal.name), encode_value(both),
          input.failure.code != error_code::ok ? input.failure : signal.failure};
}

encoded_message encode_start_again(encoded_message start) {
  start.name = with_key_reuse(start.name);
  return start;
}

encoded_message encode_message(const type_info& type, const void* message) {
  try {
    return {std::string(type.name), encode_or_fail("the message", type, message)};
  } catch (const handler_failure& e) {
    return {{}, {}, {e.code(), e.what(), {}}};
  }
}

app_client::app_client(group app, std::shared_ptr<scheduler> timing,
                       std::shared_ptr<shard_map> shards)
    : app_(std::move(app)), timing_(std::move(timing)), shards_(std::move(shards)) {
  if (!shards_) shards_ = std::make_shared<shard_map>([from = timing_] { return from->random(); });
}

void app_client::call(const actor_address& to, encoded_message command, const call_options& options,
                      reading_callback done) const {
  if (command.failure.code != error_code::ok) {
    return actors::call_back(done, raft::unexpected(command.failure));
  }
  std::make_shared<pending_call>(app_, retries(timing_, options.timeout), shards_,
                                 call_command{.actor = to,
                                              .name = std::move(command.name),
                                              .message = std::move(command.bytes),
                                              .idempotency_key = options.idempotency_key,
                                              .trace = first_trace_link(options.traceparent)},
                                 std::move(done))
      ->attempt();
}

void app_client::query(const actor_address& to, encoded_message query, const call_options& options,
                       reading_callback done) const {
  run_query(to, std::move(query), options.timeout, [done = std::move(done)](outcome<call_reply> r) {
    if (!r) return actors::call_back(done, raft::unexpected(r.error()));
    actors::call_back(done, encoded_reading{std::move(r->value), {to_string(r->cursor)}});
  });
}

void app_client::run_query(const actor_address& to, encoded_message query,
                           std::chrono::milliseconds timeout,
                           std::function<void(outcome<call_reply>)> done) const {
  if (query.failure.code != error_code::ok) return done(raft::unexpected(query.failure));
  const shard_query request =
      actor_query{.actor = to, .name = std::move(query.name), .message = std::move(query.bytes)};
  attempt_query(std::make_shared<pending_query>(
      pending_query{app_, shards_, to, retries(timing_, timeout), raft::bytes(encode(request)),
                    std::move(done)}));
}

}  // namespace troupe::durable
