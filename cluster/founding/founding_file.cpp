#include "cluster/founding/founding_file.hpp"

#include "cluster/founding/sealed_file.hpp"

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
  return write_sealed(path, foundings_seal, codec::encode_founding_state(state));
}

raft::expected<codec::founding_state, std::string> read_foundings(const std::string& path) {
  return read_sealed(path, foundings_seal, codec::decode_founding_state,
                     "remove it and restart, and it is rebuilt from the log and the other nodes");
}

}  // namespace troupe::groups
