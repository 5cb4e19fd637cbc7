#include "durable/host/request_targets.hpp"

#include "durable/turns.hpp"

namespace troupe::durable {

const actor_address* actor_in(const shard_command& command) {
  if (const auto* const call = std::get_if<call_command>(&command)) return &call->actor;
  const auto* const control = std::get_if<control_command>(&command);
  return control == nullptr || control->actor.key.empty() ? nullptr : &control->actor;
}

const actor_address* actor_in(const shard_query& query) {
  if (const auto* const asked = std::get_if<actor_query>(&query)) return &asked->actor;
  if (const auto* const poll = std::get_if<poll_query>(&query)) return &poll->actor;
  const auto* const inspect = std::get_if<inspect_query>(&query);
  return inspect == nullptr ? nullptr : &inspect->actor;
}

std::optional<actor_address> run_in(const shard_query& query) {
  const auto* const turns = std::get_if<turns_query>(&query);
  if (turns == nullptr) return std::nullopt;
  const auto search = decode_turns<turn_search>(turns->search);
  return search && search->journal ? std::optional(search->journal->run) : std::nullopt;
}

bool is_waiting_poll(std::string_view request) {
  if (operation_of(request) != operation::poll) return false;
  const auto decoded = decode_query(request);
  const auto* const poll = decoded ? std::get_if<poll_query>(&*decoded) : nullptr;
  return poll != nullptr && poll->wait_ms != 0;
}

bool may_wait_for_worker(std::string_view request) {
  const auto what = operation_of(request);
  return what == operation::call || what == operation::query || is_waiting_poll(request);
}

}  // namespace troupe::durable
