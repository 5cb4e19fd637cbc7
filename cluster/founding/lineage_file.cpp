#include "cluster/founding/lineage_file.hpp"

#include <filesystem>

#include "persistence/durable_file.hpp"
#include "persistence/sealed_record.hpp"

namespace troupe::groups {
namespace {

constexpr std::string_view lineage_key = "lineage";

}  // namespace

persistence::status write_lineage(const std::string& path, const codec::lineage& l) {
  return persistence::replace_file(path, persistence::seal(lineage_key, codec::encode_lineage(l)));
}

raft::expected<codec::lineage, std::string> read_lineage(const std::string& path) {
  if (!std::filesystem::exists(path)) return codec::lineage{};
  const auto text = persistence::read_file(path);
  if (!text) return raft::unexpected(text.error().message());
  const auto body = persistence::unseal(lineage_key, *text);
  if (!body) return raft::unexpected(path + " is corrupt; remove it and restart");
  const auto known = codec::decode_lineage(*body);
  if (!known) return raft::unexpected(path + ": " + known.error().what);
  return *known;
}

}  // namespace troupe::groups
