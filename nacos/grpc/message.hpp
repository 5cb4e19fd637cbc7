// message: what Nacos clients and this node tell each other over gRPC: a type, headers, and a body
// in JSON. Knows nothing of bytes and connections.
#pragma once

#include <string>
#include <utility>
#include <vector>

namespace troupe::grpc {

struct message {
  std::string type;  ///< "InstanceRequest": the only thing that says what the body is
  std::string body;  ///< JSON
  /// Tokens and the like; names without regard to case.
  std::vector<std::pair<std::string, std::string>> headers;
  std::string client_ip;  ///< what the sender believes to be its address; often empty

  friend bool operator==(const message&, const message&) = default;
};

}  // namespace troupe::grpc
