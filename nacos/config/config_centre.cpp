#include "nacos/config/config_centre.hpp"

#include <algorithm>
#include <random>

#include "actors/system_clock.hpp"
#include "http/dialect/nacos_texts.hpp"
#include "processors/configuration.hpp"

namespace troupe::http {

namespace {

namespace cfg = processors::config;

const std::string group_name(processors::configuration::group_name);

/// Where no leader answered, nobody is kept waiting for one for so long.
constexpr std::chrono::seconds leaderless_pause{3};

std::uint64_t any_number() {
  std::random_device chance;
  return std::uint64_t{chance()} << 32U | chance();
}

auto failed_in(const caller& by) {
  return [format = by.format](const error& e) { return format(failure_of(e, group_name)); };
}

/// Any question will do: it is answered once this node has applied what the leader had committed.
std::string any_question() {
  cfg::get any;
  any.key.config_group = any.key.data_id = "any";
  return cfg::encode(any);
}

query_options agreed_within(std::chrono::milliseconds left) {
  return {std::max(left, std::chrono::milliseconds{1}), consistency::linearizable};
}

read_barrier::check barrier_check(view_ptr view, std::chrono::milliseconds agreed_wait) {
  return [view = std::move(view), agreed_wait,
          question = raft::bytes(any_question())](std::function<void(bool)> done) {
    view->group(group_name)
        .query(question, agreed_within(agreed_wait),
               [done = std::move(done)](const result& r) { done(r.has_value()); });
  };
}

}  // namespace

config_centre::config_centre(view_ptr view, const server_options& options,
                             std::shared_ptr<const config_table> table,
                             std::shared_ptr<config_polls> polls)
    : view_(std::move(view)),
      node_(options.node),
      now_ms_(options.now_ms ? options.now_ms : system_now_ms),
      memory_(options.client_memory),
      body_bytes_max_(options.body_bytes_max),
      agreed_wait_(options.agreed_wait),
      table_(std::move(table)),
      polls_(std::move(polls)),
      barrier_(barrier_check(view_, agreed_wait_)),
      catch_up_(view_, {processors::configuration::group_name},
                std::max(agreed_wait_, catch_up::usual_timeout)),
      next_request_(any_number()) {}

processors::stamp config_centre::next_stamp() {
  return {now_ms_(), next_request_++, node_};
}

void config_centre::when_current(const caller& by, std::function<void()> then) {
  if (is_current_) return then();
  view_->readiness([self = shared_from_this(), by,
                    then = std::move(then)](const std::vector<std::string>& reasons) {
    const bool is_behind = std::any_of(reasons.begin(), reasons.end(), [](const std::string& why) {
      return why.rfind(group_name + ":", 0) == 0;
    });
    if (is_behind || !self->table_->is_loaded()) {
      return by.refuse(
          {503, nacos_code::server_error, "server is STARTING" + std::string(not_up_mark)});
    }
    self->is_current_ = true;
    by.call->post(then);
  });
}

void config_centre::when_agreed(const caller& by, std::function<void()> then) {
  after_barrier(by.call, [self = shared_from_this(), by, then = std::move(then)](
                             bool passed, std::chrono::milliseconds waited) {
    if (passed) return then();
    self->query_agreed(by, any_question(), waited,
                       [self, by, then](std::string_view, bool is_agreed) {
                         is_agreed ? then() : self->when_current(by, then);
                       });
  });
}

void config_centre::after_barrier(const exchange_ptr& call, read_barrier::continuation then) const {
  if (std::chrono::steady_clock::now() < leaderless_until_.load()) return then(false, {});
  barrier_.await(call, std::move(then));
}

void config_centre::get(const caller& by, std::optional<consistency> wanted,
                        const cfg::item_key& key,
                        std::function<void(const cfg::get_reply&, bool is_agreed)> then,
                        std::chrono::milliseconds waited) const {
  auto found = [by, then = std::move(then)](std::string_view bytes, bool is_agreed) {
    const auto reply = cfg::decode_get_reply(bytes);
    reply ? then(*reply, is_agreed) : by.refuse(unreadable(reply.error()));
  };
  if (!wanted) return query_agreed(by, cfg::encode(cfg::get{key}), waited, std::move(found));
  const bool is_agreed = *wanted == consistency::linearizable;
  query_raw(
      by, *wanted, cfg::encode(cfg::get{key}),
      [found = std::move(found), is_agreed](std::string_view bytes) { found(bytes, is_agreed); });
}

void config_centre::propose(const caller& by, std::string command,
                            std::function<void(const cfg::write_reply&)> then) const {
  view_->group(group_name)
      .propose(raft::bytes(std::move(command)), with_trace(by.call),
               on_strand(
                   by.call,
                   [by, then = std::move(then)](const troupe::response& answered) {
                     const auto reply = cfg::decode_write_reply(answered.data.view());
                     reply ? then(*reply) : by.refuse(unreadable(reply.error()));
                   },
                   failed_in(by)));
}

void config_centre::query_raw(const caller& by, consistency wanted, std::string query,
                              std::function<void(std::string_view)> then) const {
  query_options options;
  options.consistency = wanted;
  view_->group(group_name)
      .query(raft::bytes(std::move(query)), options,
             on_strand(
                 by.call,
                 [then = std::move(then)](const troupe::response& answered) {
                   then(answered.data.view());
                 },
                 failed_in(by)));
}

void config_centre::query_agreed(const caller& by, std::string query,
                                 std::chrono::milliseconds waited,
                                 std::function<void(std::string_view, bool)> then) const {
  const auto as_it_stands = [self = shared_from_this(), by, query, then] {
    self->query_raw(by, consistency::local, query,
                    [then](std::string_view bytes) { then(bytes, false); });
  };
  using clock = std::chrono::steady_clock;
  if (clock::now() < leaderless_until_.load()) return as_it_stands();
  auto answered = [self = shared_from_this(), call = by.call, then, as_it_stands](result r) {
    call->post([self, then, as_it_stands, r = std::move(r)] {
      if (r) return then(r->data.view(), true);
      self->leaderless_until_ = clock::now() + leaderless_pause;
      as_it_stands();
    });
  };
  view_->group(group_name)
      .query(raft::bytes(std::move(query)), agreed_within(agreed_wait_ - waited),
             std::move(answered));
}

refusal config_centre::unreadable(const codec::decode_error& why) {
  return failure_of({error_code::refused, "cannot decode the processor's reply: " + why.what, {}},
                    group_name);
}

}  // namespace troupe::http
