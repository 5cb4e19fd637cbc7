// session: one client from its setup request until it disconnects: the details that it reported,
// its state, and its push channel. Independent of services and configurations.
//
// Thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "nacos/grpc/client_link.hpp"
#include "nacos/grpc/requests/response_body.hpp"
#include "nacos/operations/read_grant.hpp"

namespace troupe::grpc {

class session {
 public:
  /// The details from the setup request.
  struct client {
    std::string version;  ///< "Nacos-Java-Client:v3.0.3"
    std::string app;
    /// The address that the client declares, or else the socket's. It selects beta releases and is
    /// shown to operators. A client can declare anything, so it must not decide access or limits.
    std::string ip;
    std::string tag;  ///< selects gray releases; empty: none
    std::uint64_t since_ms = 0;
  };

  /// `name` is unique, also among successive sessions of one connection.
  session(client_link_ptr link, std::string name, client info)
      : link_(std::move(link)), name_(std::move(name)), info_(std::move(info)) {}

  [[nodiscard]] const client_link_ptr& link() const { return link_; }
  /// Identifies the owner of ephemeral instances.
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const client& info() const { return info_; }
  [[nodiscard]] bool is_java() const { return info_.version.starts_with("Nacos-Java-Client"); }

  void note_activity() { is_active_.store(true, std::memory_order_relaxed); }
  /// Whether there was activity since the last call.
  bool take_activity() { return is_active_.exchange(false, std::memory_order_relaxed); }

  /// Records a configuration listen request. Returns true for the first one.
  bool note_listen() { return !has_listened_.exchange(true); }

  /// Records the user of a request. Each request has its own credentials, so a connection may have
  /// several users, at most one entry per account.
  void note_user(http::read_grant grant) {
    const std::lock_guard lock(grants_mutex_);
    std::erase_if(grants_,
                  [&](const auto& g) { return g.user() == grant.user() || !g.is_valid(); });
    grants_.push_back(std::move(grant));
  }
  /// Whether any of these users may still read `what`. True without authentication. A push that
  /// fails this check is treated as lost, so pushes resume when the permission returns.
  [[nodiscard]] bool may_read(const http::resource& what) const {
    const std::lock_guard lock(grants_mutex_);
    return grants_.empty() ||
           std::ranges::any_of(grants_, [&](const auto& g) { return g.covers(what); });
  }
  /// The same for pushes that need no permission.
  [[nodiscard]] bool is_signed_in() const {
    const std::lock_guard lock(grants_mutex_);
    return grants_.empty() || std::ranges::any_of(grants_, &http::read_grant::is_valid);
  }

  /// The ID of the next push, which the client repeats in its acknowledgement.
  std::uint64_t next_request() { return ++requests_; }
  bool push(std::string_view type, std::string_view module, std::uint64_t request,
            const json_members& more = {}) {
    return link_->push(pushed(type, module, request, more));
  }

  /// After this, a handler that registers something for the session must remove it again.
  void end() { ended_ = true; }
  [[nodiscard]] bool has_ended() const { return ended_; }

  /// Marks the client as redirected to another node.
  void mark_redirected() { redirected_ = true; }
  [[nodiscard]] bool is_redirected() const { return redirected_; }

 private:
  const client_link_ptr link_;
  const std::string name_;
  const client info_;
  std::atomic<std::uint64_t> requests_{0};
  std::atomic<bool> is_active_{false};
  std::atomic<bool> ended_{false};
  std::atomic<bool> redirected_{false};
  std::atomic<bool> has_listened_{false};
  mutable std::mutex grants_mutex_;
  std::vector<http::read_grant> grants_;
};

using session_ptr = std::shared_ptr<session>;

}  // namespace troupe::grpc
