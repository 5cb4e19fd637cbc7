#include "cluster/founding/founding_file.hpp"

#include <filesystem>
#include <utility>

#include "persistence/durable_file.hpp"
#include "persistence/sealed_record.hpp"

namespace troupe::groups {
namespace {

constexpr std::string_view foundings_seal = "foundings";

}  // namespace

codec::founding_state durable_part(codec::founding_state state) {
  state.deciders.reset();
  for (auto& [id, record] : state.groups) record.is_registered = false;
  std::erase_if(state.groups,
                [](const auto& each) { return each.second == codec::group_record{}; });
  return state;
}

persistence::status write_foundings(const std::string& path, const codec::founding_state& state) {
  return persistence::replace_file(
      path, persistence::seal(foundings_seal, codec::encode_founding_state(state)));
}

raft::expected<codec::founding_state, std::string> read_foundings(const std::string& path) {
  std::error_code unknown;
  if (!std::filesystem::exists(path, unknown) && !unknown) return codec::founding_state{};
  const auto text = persistence::read_file(path);
  if (!text) return raft::unexpected(text.error().message());
  const auto body = persistence::unseal(foundings_seal, *text);
  if (!body) {
    return raft::unexpected(path +
                            " is corrupt; remove it and restart, and it is rebuilt from the log "
                            "and the other nodes");
  }
  auto state = codec::decode_founding_state(*body);
  if (!state) return raft::unexpected(path + ": " + state.error().what);
  return std::move(*state);
}

}  // namespace troupe::groups
