// instance_sharing: replicates ephemeral instances over the links between nodes. Independent of
// client requests.
#pragma once

#include <chrono>
#include <memory>

#include "actors/blocking_work.hpp"
#include "nacos/naming/copies/copies_file.hpp"
#include "nacos/naming/periodic.hpp"
#include "nacos/operations/naming_services.hpp"
#include "troupe/node.hpp"

namespace troupe::apps {

/// The instances appear in `shown`.
std::shared_ptr<naming::shared_instances> shared_instances_of(
    const std::shared_ptr<node>& on, const std::shared_ptr<naming::catalogue>& shown,
    raft::node_id self, std::chrono::milliseconds grace);

/// Polls the other nodes, responds to their polls and saves the instances, until destroyed.
class instance_sharing {
 public:
  instance_sharing(const std::shared_ptr<node>& on, const http::naming_services& naming);
  ~instance_sharing();
  instance_sharing(const instance_sharing&) = delete;
  instance_sharing& operator=(const instance_sharing&) = delete;

 private:
  const std::shared_ptr<node> on_;
  std::shared_ptr<naming::shared_instances> shared_;
  std::unique_ptr<naming::periodic> ticks_;
  naming::copies_file file_;
  std::unique_ptr<actors::blocking_work> disk_;  ///< the thread that uses the file
  std::unique_ptr<naming::periodic> saves_;
};

}  // namespace troupe::apps
