#include "http/access/group_permissions.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <mutex>
#include <shared_mutex>

#include "codec/group_name.hpp"
#include "processors/configuration/account_messages.hpp"

namespace troupe::http {
namespace {

constexpr std::size_t revocations_in_flight_max = 256;
constexpr std::chrono::milliseconds pause_between_confirmations{100};

/// The group is still there, whatever has become of a revocation, so the caller may repeat.
error permissions_remain(const std::string& why) {
  return {error_code::no_leader, "its permissions cannot be revoked: " + why, {}};
}

}  // namespace

group_permissions::group_permissions(access_services access, troupe::group accounts,
                                     std::shared_ptr<groups::cluster_directory> directory,
                                     boost::asio::io_context& io)
    : access_(std::move(access)),
      accounts_(std::move(accounts)),
      directory_(std::move(directory)),
      io_(io) {}

// ---- before a removal ---------------------------------------------------------------------------

void group_permissions::end(const std::string& name, continuation done) {
  access_.who->when_current(
      [self = shared_from_this(), name, done = std::move(done)](bool is_read) {
        if (!is_read) return done(permissions_remain("the accounts cannot be read"));
        auto found = self->access_.accounts->permissions_naming(codec::split_exact_name(name).name);
        if (found.empty()) return done({});
        // Another request may have removed the group since, and then these are its successor's.
        self->directory_->catch_up([self, name, found = std::move(found), done](const error& why) {
          if (why.code != error_code::ok) return done(permissions_remain(why.message));
          const bool is_gone = !codec::is_valid_kind(name) && !self->directory_->route(name);
          self->revoke(is_gone ? rows{} : found, done);
        });
      });
}

void group_permissions::revoke(rows remaining, continuation done) {
  namespace auth = processors::auth;
  if (remaining.empty()) return done({});
  struct round {
    rows remaining;
    continuation done;
    std::mutex guard;
    std::size_t pending = 0;
    error why;
  };
  rows now;
  while (!remaining.empty() && now.size() < revocations_in_flight_max) {
    now.push_back(std::move(remaining.back()));
    remaining.pop_back();
  }
  const auto state = std::make_shared<round>();
  state->remaining = std::move(remaining);
  state->done = std::move(done);
  state->pending = now.size();
  const completion count = [self = shared_from_this(), state](const result& r) {
    {
      const std::lock_guard lock(state->guard);
      if (!r) state->why = permissions_remain(r.error().message);
      if (--state->pending > 0) return;
    }
    if (state->why.code != error_code::ok) return state->done(state->why);
    self->revoke(std::move(state->remaining), std::move(state->done));
  };
  for (const auto& [role, resource, action] : now) {
    const auth::command removal =
        auth::permission_command{auth::verb_permission_remove, {role, resource, action}};
    accounts_.propose(raft::bytes(auth::encode(removal)), propose_options{}, count);
  }
}

// ---- on a node that may be behind ---------------------------------------------------------------

void group_permissions::follow_directory() {
  subscription_ = directory_->subscribe([weak = weak_from_this()](const auto& change) {
    if (const auto self = weak.lock()) self->note(change);
  });
  note({.is_reloaded = true, .groups = {}});
}

bool group_permissions::is_current(const std::string& group) {
  raft::group_id id;
  directory_->read([&](const placement::directory& state) {
    if (const auto* named = placement::lookup(state.group_ids, group)) id = *named;
  });
  if (is_confirmed(group, id)) return true;
  confirm({{group, id}});
  return false;
}

bool group_permissions::is_confirmed(const std::string& group, raft::group_id id) const {
  const std::shared_lock lock(guard_);
  const auto found = confirmed_.find(group);
  return found != confirmed_.end() && found->second == id;
}

void group_permissions::note(const groups::directory_change& change) {
  named_ids seen;
  directory_->read([&](const placement::directory& state) {
    const auto add = [&](const placement::group_record& group) {
      if (state.is_kind(group.app) && !is_confirmed(group.name, group.id)) {
        seen.emplace_back(group.name, group.id);
      }
    };
    if (change.is_reloaded) {
      for (const auto& [id, group] : state.groups) add(group);
    }
    for (const auto id : change.groups) {
      if (const auto* group = placement::lookup(state.groups, id)) add(*group);
    }
    if (seen.empty()) return;
    // Forgets the names of removed groups, but seldom, since that takes a pass over all.
    const std::lock_guard lock(guard_);
    if (confirmed_.size() <= 2 * state.groups.size()) return;
    std::erase_if(confirmed_,
                  [&](const auto& one) { return !state.group_ids.contains(one.first); });
  });
  if (!seen.empty()) confirm(std::move(seen));
}

void group_permissions::confirm(named_ids seen) {
  access_.who->when_current([self = shared_from_this(), seen = std::move(seen)](bool is_read) {
    if (!is_read) return self->retry_later();
    const std::lock_guard lock(self->guard_);
    for (const auto& [group, id] : seen) self->confirmed_[group] = id;
  });
}

void group_permissions::retry_later() {
  if (is_retry_due_.exchange(true)) return;
  const auto timer = std::make_shared<boost::asio::steady_timer>(io_, pause_between_confirmations);
  timer->async_wait([weak = weak_from_this(), timer](const boost::system::error_code& cancelled) {
    const auto self = weak.lock();
    if (cancelled || !self) return;
    self->is_retry_due_ = false;
    self->note({.is_reloaded = true, .groups = {}});
  });
}

}  // namespace troupe::http
