// kinds: groups that are created and removed while the program runs, such as one for each tenant. A
// kind is a factory for processors: see node::add_kind() and docs/concepts/groups.md. Independent
// of whether the caller is a node or a client.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "raft/expected.hpp"
#include "troupe/error.hpp"
#include "troupe/group.hpp"
#include "troupe/quota.hpp"

namespace troupe {

class processor;

namespace codec {
struct catalog_request;
}
namespace groups {
struct group_spec;
class query_pool;
}

/// One group of a kind. A name can be used again after a removal, but an ID is never used again.
struct group_identity {
  std::string name;   ///< `KIND:KEY`
  raft::group_id id;  ///< a restore may give a group another one, so keep it out of the state
  /// The call that returned this has created the group. Ignored by `==`.
  bool created = false;

  /// `KIND:KEY@ID`. Give it to group() or remove_group() in place of the name: a request then fails
  /// with unknown_group, rather than reach a later group of that name.
  [[nodiscard]] std::string exact_name() const;
  friend bool operator==(const group_identity& a, const group_identity& b) {
    return a.name == b.name && a.id == b.id;
  }
};

/// What a kind_definition's factory gets.
struct group_context : group_identity {
  /// The group itself, under its exact name. Its processor may keep this handle, and propose from a
  /// hook or a thread of its own. It keeps no node alive.
  troupe::group group;
};

/// Makes the processor of the group with this name, `KIND:KEY`. It is called each time a node
/// starts to hold the group: after its creation, a restart or a move. The object lives as long as
/// that replica, and its processor::group() is not used. The calls come one at a time from a thread
/// of the node, so it should be quick, and must not wait for a request. If it throws or returns
/// null, the node logs that and tries again. It also logs a call that takes a second or more.
using processor_factory = std::function<std::shared_ptr<processor>(const std::string& group)>;

/// A kind, for node::add() and server::add(). Unlike add_kind(), it shows which group is meant.
struct kind_definition {
  std::string name;
  /// Called like a processor_factory.
  std::function<std::shared_ptr<processor>(const group_context& group)> make{};
  /// Optional. This node has erased its replica of the group, after a removal or a move, so delete
  /// any files that the processor has made. Called on the factory's thread, after the processor's
  /// last call unless that hangs for 10 s. A crash makes the next start repeat it, if that adds the
  /// kind before node::finish_adding(). An exception is logged and ignored. A destructor cannot do
  /// this job, because it cannot tell a removal or move from a shutdown.
  std::function<void(const group_identity& group)> erased{};
  /// Internal: actor_kind() sets it in place of `make`.
  std::function<void(const group_context& group, const std::shared_ptr<groups::query_pool>& pool,
                     groups::group_spec& spec)>
      describe{};
};

/// For place_kind(). The default one restricts nothing.
struct kind_placement {
  std::uint32_t replicas = 0;        ///< of each group: 3 or 5. 0 means placement_options::replicas
  std::vector<std::string> zones{};  ///< the only ones that may hold replicas; empty means all
  bool one_per_zone = false;  ///< no zone gets a second replica of a group, not even as a repair
};

struct group_list_options {
  std::string after{};         ///< list the names after this one, such as group_page::next
  std::uint32_t limit = 1000;  ///< 1 to 10,000
  std::chrono::milliseconds timeout{5'000};
};

struct group_page {
  std::vector<std::string> groups;  ///< whole names, sorted by their bytes
  std::string next;                 ///< for group_list_options::after; empty on the last page
};

/// The base of node and client. A group's name is `KIND:KEY`, and a key has 1 to 128 letters,
/// digits, '.', '_' or '-'. Upper and lower case differ.
///
/// No function blocks, and any thread may call them. `done` is called once, from any thread, and
/// must not block. See troupe::group for where a future may be waited for. A change continues
/// through elections until it is done or its timeout has passed. One node carries out the changes
/// of one name in the order of its calls. These errors are common to all:
///   invalid_argument   the name is malformed
///   refused            no node has added the kind
///   overloaded         16,384 changes are in progress on the node
///   no_leader          the timeout has passed, and nothing was changed
///   outcome_unknown    the change may have been made, or may still finish; repeat the call
class group_catalog {
 public:
  using listed = raft::expected<group_page, error>;
  using identified = raft::expected<group_identity, error>;

  static constexpr std::chrono::minutes group_change_timeout{1};

  group_catalog(const group_catalog&) = delete;
  group_catalog& operator=(const group_catalog&) = delete;

  /// Succeeds once the group accepts commands, also if it existed before, so use create_new_group()
  /// for a sign-up. Further errors: refused (the cluster is full, or placement is paused),
  /// unknown_group (removed meanwhile).
  ///
  /// To create or remove many groups, start the calls at once, so that they share commits.
  void create_group(const std::string& group, std::function<void(error)> done);
  void create_group(const std::string& group, std::chrono::milliseconds timeout,
                    std::function<void(error)> done);
  [[nodiscard]] std::future<error> create_group(
      const std::string& group, std::chrono::milliseconds timeout = group_change_timeout);

  /// Like create_group(), and returns the group that now has the name. Of several calls, at most
  /// one gets group_identity::created.
  void find_or_create_group(const std::string& group, std::chrono::milliseconds timeout,
                            std::function<void(identified)> done);
  [[nodiscard]] std::future<identified> find_or_create_group(
      const std::string& group, std::chrono::milliseconds timeout = group_change_timeout);

  /// Like find_or_create_group(), but fails with duplicate_group if the name is taken. A call with
  /// the `idempotency_key` that has created the group succeeds again, so give each sign-up its own,
  /// such as a UUID, of up to 256 bytes. With an empty key, a repetition finds the name taken.
  /// Once the group is removed, the same key creates another, so stop repeating the call first.
  void create_new_group(const std::string& group, const std::string& idempotency_key,
                        std::chrono::milliseconds timeout, std::function<void(identified)> done);
  [[nodiscard]] std::future<identified> create_new_group(
      const std::string& group, const std::string& idempotency_key,
      std::chrono::milliseconds timeout = group_change_timeout);

  /// The group that has the name, after every change that had succeeded before the call. Further
  /// error: unknown_group.
  void find_group(const std::string& group, std::chrono::milliseconds timeout,
                  std::function<void(identified)> done);
  [[nodiscard]] std::future<identified> find_group(
      const std::string& group, std::chrono::milliseconds timeout = query_options{}.timeout);

  /// Deletes the group and its data, also on nodes that are down now. After success, requests get
  /// unknown_group, and the name can be used for a new group. That needs a majority of the group's
  /// voters. On a server, it first ends the permissions that name the group without a wildcard.
  /// Further error: unknown_group (there is no such group). The call's own retries never reach a
  /// later group of that name. To repeat it, pass the exact name, which outcome_unknown quotes.
  ///
  /// Without that majority it ends with outcome_unknown, but the group is no longer listed, and is
  /// deleted when its voters return. On a server it also needs a quorum of the accounts' group.
  /// With lease reads it takes an election timeout longer. A command in flight fails, and a session
  /// gets session_expired. A node that has missed the removal may take a command to a later group
  /// of that name for one to this group, and fail it with unknown_group.
  ///
  /// A node can also erase a group that was added with node::add(), once every node runs without
  /// its processor. That has no timeout, and after refused nothing was changed.
  void remove_group(const std::string& group, std::function<void(error)> done);
  void remove_group(const std::string& group, std::chrono::milliseconds timeout,
                    std::function<void(error)> done);
  [[nodiscard]] std::future<error> remove_group(
      const std::string& group, std::chrono::milliseconds timeout = group_change_timeout);

  /// Replaces the kind's placement, which the cluster stores. After success, new groups follow it,
  /// and the replicas of the others are being moved. Needs placement and, from a client, an
  /// administrator. Further error: refused (the cluster's nodes cannot meet it, or no node is in
  /// one of the zones). The kind's quota stays as it is.
  void place_kind(const std::string& kind, const kind_placement& wanted,
                  std::chrono::milliseconds timeout, std::function<void(error)> done);
  [[nodiscard]] std::future<error> place_kind(
      const std::string& kind, const kind_placement& wanted,
      std::chrono::milliseconds timeout = group_change_timeout);

  /// Changes the limits that have a value in `wanted`. `name` is a kind, whose limits hold for each
  /// of its groups, or one group, whose limits override those of its kind until it is removed.
  /// After success they are in force on all nodes that this one reaches. From a client it needs an
  /// administrator. Further errors: unknown_group, refused (the cluster's level is too low).
  void set_quota(const std::string& name, const quota& wanted, std::chrono::milliseconds timeout,
                 std::function<void(error)> done);
  [[nodiscard]] std::future<error> set_quota(
      const std::string& name, const quota& wanted,
      std::chrono::milliseconds timeout = group_change_timeout);

  /// One page of a kind's groups. It reflects every change that had succeeded before the call.
  void list_groups(const std::string& kind, const group_list_options& options,
                   std::function<void(listed)> done);
  [[nodiscard]] std::future<listed> list_groups(const std::string& kind,
                                                const group_list_options& options = {});

 protected:
  group_catalog() = default;
  virtual ~group_catalog() = default;

 private:
  void change(const codec::catalog_request& request, std::chrono::milliseconds timeout,
              std::function<void(error)> done);
  virtual void ask_catalog(const codec::catalog_request& request, std::chrono::milliseconds timeout,
                           completion done) = 0;
};

}  // namespace troupe
