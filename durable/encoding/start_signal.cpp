#include "durable/encoding/start_signal.hpp"

#include <algorithm>

#include "durable/encoding/value_codec.hpp"

namespace troupe::durable {
namespace {

constexpr std::string_view start_signal_prefix = "start.";
constexpr std::string_view start_again_prefix = "start-again.";

}  // namespace

std::string start_signal_name(std::string_view signal) {
  return std::string(start_signal_prefix).append(signal);
}

std::string_view signal_after_start(std::string_view name) {
  if (!name.starts_with(start_signal_prefix) && !name.starts_with(start_again_prefix)) return {};
  return name.substr(name.find('.') + 1);
}

std::string with_key_reuse(std::string_view name) {
  return std::string(start_again_name).append(name.substr(std::min(name.find('.'), name.size())));
}

bool is_start_again(std::string_view name) {
  return name == start_again_name ||
         (name.starts_with(start_again_prefix) && name != start_again_prefix);
}

bool is_extended_start(std::string_view name) {
  return name == start_again_name || !signal_after_start(name).empty();
}

std::vector<call_part> parts_of_call(std::string_view name, std::string_view message) {
  if (name == start_again_name) return {call_part{"start", std::string(message)}};
  const auto signal = signal_after_start(name);
  if (signal.empty()) return {call_part{std::string(name), std::string(message)}};
  const auto decoded = decode_value<start_signal>(message);
  const auto both = decoded ? *decoded : start_signal{};  // an empty message passes no check
  return {call_part{"start", std::string(both.input.view())},
          call_part{std::string(signal), std::string(both.signal.view())}};
}

raft::expected<const schema_handler*, error> find_signal(const schema& active,
                                                         std::string_view type,
                                                         std::string_view name) {
  auto found = find_public_handler(active, type, name);
  if (!found) return found;
  const auto& actor = active.actors.find(type)->second;
  const bool can_start = actor.is_workflow && actor.handlers.contains("start");
  if (can_start && !(*found)->is_query && name != "start" && name != "cancel" && name != "resume") {
    return found;
  }
  return raft::unexpected(
      error{error_code::invalid_argument,
            std::string(type).append(".").append(name).append(" is not a signal of a workflow"),
            {}});
}

raft::expected<const schema_handler*, error> find_called_handler(const schema& active,
                                                                 std::string_view type,
                                                                 std::string_view name) {
  if (const auto signal = signal_after_start(name); !signal.empty()) {
    return find_signal(active, type, signal);
  }
  const auto actor = active.actors.find(type);
  const bool is_run = actor != active.actors.end() && actor->second.is_workflow;
  return find_public_handler(active, type, is_run && name == start_again_name ? "start" : name);
}

}  // namespace troupe::durable
