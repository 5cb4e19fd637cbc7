// membership_check: node::takes_part_in for the groups that every Nacos request is checked against,
// without the lock of the group directory. Independent of requests.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "troupe/node.hpp"

namespace troupe::apps {

/// The result is thread-safe.
std::function<bool(const std::string& group)> membership_check(std::shared_ptr<node> running);

}  // namespace troupe::apps
