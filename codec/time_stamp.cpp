#include "codec/time_stamp.hpp"

#include <string>
#include <utility>

#include "codec/big_endian.hpp"

namespace troupe::codec {
namespace {

constexpr std::size_t stamp_bytes = 1 + sizeof(std::uint64_t);

}  // namespace

raft::bytes encode_stamped(const stamped_command& stamped) {
  std::string out;
  out.reserve(stamp_bytes + stamped.command.size());
  out.resize(stamp_bytes, static_cast<char>(stamped.kind));
  store_big_endian(stamped.time_ms, &out[1]);
  out += stamped.command.view();
  return raft::bytes(std::move(out));
}

std::optional<stamped_command> decode_stamped(const raft::bytes& data) {
  const auto all = data.view();
  if (all.size() < stamp_bytes) return std::nullopt;
  const auto kind = static_cast<stamped_kind>(all[0]);
  const auto time_ms = load_big_endian<std::uint64_t>(&all[1]);
  if (kind < stamped_kind::command || kind > stamped_kind::expiry || time_ms > INT64_MAX / 2) {
    return std::nullopt;
  }
  return stamped_command{kind, time_ms, data.part(all.substr(stamp_bytes))};
}

}  // namespace troupe::codec
