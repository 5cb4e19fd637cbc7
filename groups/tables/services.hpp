// services: what a node's groups share: its parts, and the actors that serve all groups. The
// registry makes a new one when such an actor had to be restarted.
#pragma once

#include <memory>

#include "actors/messages.hpp"
#include "actors/snapshots/byte_pace.hpp"
#include "actors/write_watch.hpp"
#include "groups/messages.hpp"
#include "groups/tables/log_total.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

struct services : node_parts {
  services() = default;
  explicit services(node_parts parts) : node_parts(std::move(parts)) {}

  actors::ticker_actor ticker;
  actors::log_writer_actor log_writer;
  std::shared_ptr<const actors::write_watch> writing = std::make_shared<actors::write_watch>();
  actors::log_reader_actor log_reader;
  actors::snapshotter_actor snapshotter;
  std::shared_ptr<actors::byte_pace> snapshot_pace = std::make_shared<actors::byte_pace>();
  std::shared_ptr<log_total> logs = std::make_shared<log_total>();
  forwarder_actor forwarder;
  registry_actor registry;
};

}  // namespace troupe::groups
