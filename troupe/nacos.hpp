// nacos: the Nacos module's processor for persistent service instances, for use on a plain node.
// Independent of HTTP and gRPC. Not available with TROUPE_NACOS=OFF. A troupe::server needs none of
// this: it adds the whole module by default.
//
// processors::persistent_instances has the group "naming_persistent_service_v2". Its messages are
// in processors::naming and work like those in builtin.hpp; examples/three_types shows both.
//   command{verb, service, instance, stamp}
//       `service` is {namespace, service group, name}. With the verb verb_add, it registers
//       `instance`, of which `ip` and `port` are required. apply() has no clock, so the proposer
//       fills in `stamp`.
//   list_instances{service}
//       decode_instances_reply: {instances}
#pragma once

#include "nacos/state/persistent_instances.hpp"
#include "troupe/processor.hpp"
