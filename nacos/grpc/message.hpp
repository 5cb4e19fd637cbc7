// message: what a Nacos client and this node exchange over gRPC: a type, headers and a JSON body.
// Independent of encoding and connections.
#pragma once

#include <string>
#include <utility>
#include <vector>

namespace troupe::grpc {

struct message {
  std::string type;  ///< "InstanceRequest"; determines the schema of the body
  std::string body;  ///< JSON
  /// Tokens and similar. Names are case-insensitive.
  std::vector<std::pair<std::string, std::string>> headers;
  std::string client_ip;  ///< as reported by the sender; often empty

  friend bool operator==(const message&, const message&) = default;
};

}  // namespace troupe::grpc
