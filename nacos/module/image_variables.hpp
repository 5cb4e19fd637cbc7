// image_variables: finds the variables of Nacos's container image in the environment. They have no
// effect on a node, which an operator who only replaced the image would not notice. Independent of
// logging.
#pragma once

#include <string>
#include <vector>

namespace troupe::apps {

struct ignored_variable {
  std::string message;  ///< names the variable and the equivalent setting, never the value
  bool asks_for_auth = false;
  bool asks_for_tls = false;
};

/// `environment`: NAME=VALUE entries, terminated by null.
std::vector<ignored_variable> ignored_nacos_variables(const char* const* environment);

}  // namespace troupe::apps
