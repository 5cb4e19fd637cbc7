#include "durable/host/screening.hpp"

#include <utility>

#include "durable/protocol.hpp"

namespace troupe::durable {

raft::expected<raft::bytes, error> screen_client_command(raft::bytes command,
                                                         const std::string& user) {
  auto decoded = decode_command(command.view());
  if (!decoded) return raft::unexpected(decoded.error());
  auto& sent = decoded->command;
  if (auto* const call = std::get_if<call_command>(&sent)) {
    if (call->caller == user) return command;
    call->caller = user;
    return raft::bytes(encode(sent));
  }
  const bool is_of_operator = std::holds_alternative<resolve_command>(sent) ||
                              std::holds_alternative<reset_time_command>(sent) ||
                              std::holds_alternative<start_command>(sent);
  if (is_of_operator) return command;
  return raft::unexpected(
      error{error_code::refused, "only the app's leader may propose this operation", {}});
}

raft::expected<raft::bytes, error> screen_client_query(raft::bytes request,
                                                       const std::string& user) {
  auto decoded = decode_query(request.view());
  if (!decoded) return raft::unexpected(decoded.error());
  auto* const query = std::get_if<actor_query>(&*decoded);
  if (query == nullptr || query->caller == user) return request;
  query->caller = user;
  return raft::bytes(encode(*decoded));
}

}  // namespace troupe::durable
