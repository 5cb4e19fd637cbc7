// built_in_processor: an additional base class for the processors that hold a server's own data,
// such as its accounts. Their commands carry no permission, so they take no messages from other
// groups. Independent of what they hold.
#pragma once

namespace troupe::groups {

class built_in_processor {
 protected:
  ~built_in_processor() = default;
};

}  // namespace troupe::groups
