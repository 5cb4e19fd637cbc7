// account_barrier: finds out whether this node's accounts are current. A node that is joining, is
// catching up or is cut off does not know that an account, a token or a permission is missing.
// Independent of requests and of what the accounts are.
//
//   bound   4,096 denials wait for current accounts, and further ones get 503. A permitted request
//           does not wait
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <vector>

namespace troupe {
class cluster_view;
}

namespace troupe::http {

/// Thread-safe. One linearizable read is in flight, and up to 4,096 callers share the next one.
/// Further callers get false at once.
class account_barrier : public std::enable_shared_from_this<account_barrier> {
 public:
  /// True if this node has applied everything that was committed before await(). Must not block.
  using continuation = std::function<void(bool is_current)>;

  /// Until then, and after the view is destroyed, every check fails.
  void read_from(std::weak_ptr<cluster_view> view);
  /// Calls `then` on any thread, within two seconds.
  void await(continuation then);
  /// Drops the waiting continuations, and all later ones.
  void stop();

 private:
  void start();
  void finish(bool is_current);

  /// Held while continuations run, so that none runs after stop().
  std::recursive_mutex guard_;
  std::weak_ptr<cluster_view> view_;
  std::vector<continuation> reading_;  ///< those whose read is in flight
  std::vector<continuation> waiting_;
  bool is_stopped_ = false;
};

}  // namespace troupe::http
