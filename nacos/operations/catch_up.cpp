#include "nacos/operations/catch_up.hpp"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <string>
#include <utility>

#include "codec/invariant.hpp"
#include "http/dialect/nacos_texts.hpp"
#include "http/wire/long_answer.hpp"
#include "nacos/state/configuration/configuration_queries.hpp"
#include "nacos/state/instance_metadata.hpp"
#include "nacos/state/locks/locks.hpp"
#include "nacos/state/naming/naming_overlay_messages.hpp"
#include "nacos/state/naming/naming_settings_messages.hpp"
#include "nacos/state/naming/naming_switch_messages.hpp"
#include "nacos/state/naming_switches.hpp"
#include "nacos/state/persistent_instances.hpp"
#include "nacos/state/service_metadata.hpp"
#include "processors/configuration.hpp"

namespace troupe::http {

namespace {

/// Per thread. It exceeds the number of clients, which may all register at once.
constexpr std::size_t catching_up_max = 65'536;

/// The local replica serves any linearizable query once it has applied the leader's commit index.
std::string cheap_query_of(std::string_view group) {
  namespace p = processors;
  constexpr p::naming::service unused{"-", "-", "-"};
  if (group == p::persistent_instances::group_name) {
    return p::naming::encode(p::naming::list_instances{unused, {}});
  }
  if (group == p::service_metadata::group_name) {
    return p::naming::encode(p::naming::get_settings{unused});
  }
  if (group == p::instance_metadata::group_name) {
    return p::naming::encode(p::naming::get_overlay{{unused, "-:1:-"}});
  }
  if (group == p::naming_switches::group_name) return p::naming::encode(p::naming::list_switches{});
  if (group == p::lock_table::group_name) return p::locks::encode(p::locks::availability_query{});
  if (group != p::configuration::group_name) codec::broken_invariant("not a Nacos group");
  p::config::get any;
  any.key.config_group = any.key.data_id = "-";
  return p::config::encode(any);
}

class intercepted_exchange final : public exchange, public answers_aside {
 public:
  intercepted_exchange(exchange_ptr of, std::function<void(response)> intercept)
      : of_(std::move(of)), intercept_(std::move(intercept)) {
    set_user(of_->user());
    set_signed_in(of_->signed_in());
  }

  [[nodiscard]] const http::request& request() const override { return of_->request(); }
  [[nodiscard]] form_ptr form() const override { return of_->form(); }
  [[nodiscard]] groups::write_trace* trace() override { return of_->trace(); }
  void respond(response answer) override { intercept_(std::move(answer)); }
  void post(std::function<void()> work) override { of_->post(std::move(work)); }
  void post_aside(std::function<void()> work) override { http::post_aside(of_, std::move(work)); }

 private:
  const exchange_ptr of_;
  const std::function<void(response)> intercept_;
};

}  // namespace

/// Queries all groups at once, and keeps the reason if the last check failed.
class catch_up::checker : public std::enable_shared_from_this<checker> {
 public:
  checker(view_ptr view, const group_names& groups, std::chrono::milliseconds timeout)
      : view_(std::move(view)), timeout_(timeout) {
    for (const auto name : groups) queries_.emplace_back(name, raft::bytes(cheap_query_of(name)));
  }

  void start(std::function<void(bool)> done) {
    const auto all = std::make_shared<replies>();
    all->failures.resize(queries_.size());
    all->left = queries_.size();
    all->done = std::move(done);
    for (std::size_t i = 0; i < queries_.size(); ++i) {
      view_->group(std::string(queries_[i].first))
          .query(queries_[i].second, {timeout_, consistency::linearizable},
                 [self = shared_from_this(), all, i](const result& r) {
                   if (!r) all->failures[i] = failure{self->queries_[i].first, r.error()};
                   if (--all->left == 0) self->finish(*all);
                 });
    }
  }

  [[nodiscard]] failure last_failure() const {
    const std::lock_guard lock(mutex_);
    return last_failure_.value_or(failure{});
  }

 private:
  struct replies {
    std::vector<std::optional<failure>> failures;  ///< one per group
    std::atomic<std::size_t> left{0};
    std::function<void(bool)> done;
  };

  void finish(const replies& all) {
    const auto first =
        std::ranges::find_if(all.failures, [](const auto& f) { return f.has_value(); });
    const bool passed = first == all.failures.end();
    {
      const std::lock_guard lock(mutex_);
      last_failure_ = passed ? std::nullopt : *first;
    }
    all.done(passed);
  }

  const view_ptr view_;
  const std::chrono::milliseconds timeout_;
  std::vector<std::pair<std::string_view, raft::bytes>> queries_;
  mutable std::mutex mutex_;
  std::optional<failure> last_failure_;
};

refusal catch_up::failure::unavailable() const {
  return not_caught_up(failure_text(why, group));
}

catch_up::catch_up(const view_ptr& view, const group_names& groups,
                   std::chrono::milliseconds timeout)
    : checker_(std::make_shared<checker>(view, groups, timeout)),
      barrier_([with = checker_](auto done) { with->start(std::move(done)); }, catching_up_max) {}

void catch_up::attempt(const exchange_ptr& call,
                       std::function<void(const std::optional<failure>&)> then) const {
  barrier_.await(call, [with = checker_, then = std::move(then)](bool passed, auto) {
    then(passed ? std::nullopt : std::optional(with->last_failure()));
  });
}

void catch_up::require(const caller& by, request_step then) const {
  attempt(by.call, [by, then = std::move(then)](const std::optional<failure>& failed) {
    failed ? by.refuse(failed->unavailable()) : then(by);
  });
}

refusal not_caught_up(std::string_view reason) {
  return {503, nacos_code::server_error,
          std::string(may_be_behind_mark) + ": " + std::string(reason) + "; try another node"};
}

caller intercepted(const caller& by, std::function<void(response)> intercept) {
  return {std::make_shared<intercepted_exchange>(by.call, std::move(intercept)), by.format};
}

}  // namespace troupe::http
