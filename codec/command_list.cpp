#include "codec/command_list.hpp"

#include <array>
#include <cstdint>
#include <string>
#include <utility>

#include "codec/big_endian.hpp"

namespace troupe::codec {
namespace {

constexpr std::size_t listed_size_bytes = sizeof(std::uint32_t);

}  // namespace

raft::bytes encode_command_list(std::span<const raft::bytes> commands) {
  std::size_t total = 0;
  for (const auto& command : commands) total += listed_size_bytes + command.size();
  std::string list;
  list.reserve(total);
  for (const auto& command : commands) {
    std::array<char, listed_size_bytes> size{};
    store_big_endian(static_cast<std::uint32_t>(command.size()), size.data());
    list.append(size.data(), size.size()).append(command.view());
  }
  return raft::bytes(std::move(list));
}

std::optional<std::vector<raft::bytes>> decode_command_list(const raft::bytes& list) {
  std::vector<raft::bytes> commands;
  auto rest = list.view();
  while (rest.size() >= listed_size_bytes) {
    const auto size = load_big_endian<std::uint32_t>(&rest.front());
    rest.remove_prefix(listed_size_bytes);
    if (size > rest.size()) return std::nullopt;
    commands.push_back(list.part(rest.substr(0, size)));
    rest.remove_prefix(size);
  }
  if (!rest.empty() || commands.empty()) return std::nullopt;
  return commands;
}

}  // namespace troupe::codec
