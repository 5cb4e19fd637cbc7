#include "cluster/founding/lineage_file.hpp"

#include "cluster/founding/sealed_file.hpp"

namespace troupe::groups {
namespace {

constexpr std::string_view lineage_key = "lineage";

}  // namespace

persistence::status write_lineage(const std::string& path, const codec::lineage& l) {
  return write_sealed(path, lineage_key, codec::encode_lineage(l));
}

raft::expected<codec::lineage, std::string> read_lineage(const std::string& path) {
  return read_sealed(path, lineage_key, codec::decode_lineage);
}

}  // namespace troupe::groups
