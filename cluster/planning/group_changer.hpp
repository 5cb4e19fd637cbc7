// group_changer: carries out this node's requests to create, remove, find and place kinds' groups.
// A change reads the directory, takes the step that kind_rules.hpp names, and reads again until the
// directory shows it. Many changes share each read. Independent of how replicas are started: the
// replica keeper of each node follows the directory. See docs/internals/membership.md#kinds.
//
// Thread-safe; only stop() blocks.
//
//   sends    proposals and linearizable reads   to the directory
//            barriers                           to a new group, until it has a leader
//            what channel_settler.hpp sends     before a removal
//            `#settled`                         to all connected nodes, after removals
//   bound    16,384 changes, of which 256 are active. Beyond either number the kind that has the
//            most gets overloaded or waits, and beyond twice as many every kind. Kinds take turns,
//            and the changes of one name keep the order of their calls
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "actors/loop_actor.hpp"
#include "actors/published.hpp"
#include "cluster/cluster_parts.hpp"
#include "codec/catalog.hpp"
#include "groups/requests/local_backend.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

class replica_keeper;

class group_changer {
 public:
  group_changer(cluster_parts node, std::shared_ptr<local_backend> backend,
                std::shared_ptr<neighbours> others);
  ~group_changer();
  group_changer(const group_changer&) = delete;
  group_changer& operator=(const group_changer&) = delete;

  /// Gets a group's exact name, or a kind for all its groups. It must not block, and is repeated.
  using removal_step = std::function<void(const std::string& name, std::function<void(error)>)>;
  /// From now on, a removal is proposed only after `step` has succeeded.
  void precede_removals_with(removal_step step) { before_removal_.set(std::move(step)); }
  /// Takes that step, if there is one.
  void prepare_removal(const std::string& name, std::function<void(error)> done) const;

  /// Requests that come earlier wait for it.
  void start(caf::actor_system& system, const std::shared_ptr<replica_keeper>& replicas);
  /// Fails the changes in progress. Idempotent.
  void stop();

  /// See troupe::group_catalog for the errors. A list's response is an encoded codec::catalog_page.
  void ask(const codec::catalog_request& request, std::chrono::milliseconds timeout,
           completion done) const;

 private:
  struct events;
  class changes;
  class places;

  void read(const codec::catalog_request& request, std::chrono::milliseconds timeout,
            completion done) const;

  const cluster_parts node_;
  const std::shared_ptr<local_backend> backend_;
  const std::shared_ptr<neighbours> others_;
  const std::shared_ptr<places> places_;
  actors::published<removal_step> before_removal_;
  actors::loop_actor loop_{"group_changer", actors::loop_actor::runs::detached};
  const std::unique_ptr<actors::inbox<events>> inbox_;
};

}  // namespace troupe::groups
