// group_permissions: makes a permission that names one group of a kind, without a wildcard, end
// with that group. So does one for the actors of one tenant. Independent of requests, and of how a
// group is removed.
//
// Two rules do that. The permissions are revoked before the removal is proposed, so a failure in
// between leaves a group without them, and never them without the group. And a node uses such a
// permission only if it has read the accounts since it learnt which group has the name. Otherwise a
// node that is catching up could know the next group, but not the revocation.
//
// Thread-safe and non-blocking. Bound: that of the account barrier, and 256 proposals per removal.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/read_mostly_mutex.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "http/access/access_services.hpp"

namespace boost::asio {
class io_context;
}  // namespace boost::asio

namespace troupe::http {

class group_permissions : public std::enable_shared_from_this<group_permissions> {
 public:
  using continuation = std::function<void(error)>;

  /// `accounts` is the group that stores them. `io` must last until the authenticator is stopped.
  group_permissions(access_services access, troupe::group accounts,
                    std::shared_ptr<groups::cluster_directory> directory,
                    boost::asio::io_context& io);

  /// Revokes those of a group, which has its exact name here, or of all groups of a kind. Safe to
  /// repeat: it does nothing once that group is gone.
  void end(const std::string& name, continuation done);

  /// From now on, reads the accounts after each new group, so that is_current() is seldom false.
  void follow_directory();
  /// Whether this node's permissions for `KIND:KEY` are those of the group that it knows by this
  /// name. If not, they are once a barrier that begins after this call has succeeded.
  [[nodiscard]] bool is_current(const std::string& group);

 private:
  using rows = std::vector<account_table::permission_row>;
  using named_ids = std::vector<std::pair<std::string, raft::group_id>>;

  void revoke(rows remaining, continuation done);
  void note(const groups::directory_change& change);
  void confirm(named_ids seen);
  void retry_later();
  [[nodiscard]] bool is_confirmed(const std::string& group, raft::group_id id) const;

  const access_services access_;
  const troupe::group accounts_;
  const std::shared_ptr<groups::cluster_directory> directory_;
  boost::asio::io_context& io_;
  std::shared_ptr<void> subscription_;
  std::atomic<bool> is_retry_due_{false};

  mutable actors::read_mostly_mutex guard_;
  /// What the directory showed before the accounts were read. No ID: the name had no group.
  std::map<std::string, raft::group_id> confirmed_;
};

}  // namespace troupe::http
