#include "backup/resharding/build_record.hpp"

#include <unistd.h>

#include <cerrno>
#include <utility>

#include "persistence/big_endian.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/sealed_record.hpp"

namespace troupe::groups {
namespace {

// On disk: do not change.
constexpr std::string_view build_record_key = "new shards 1";
constexpr std::size_t build_entry_bytes = 2 * sizeof(std::uint64_t);

}  // namespace

raft::expected<build_record, persistence::status> read_build_record(const std::string& path) {
  build_record record;
  if (::access(path.c_str(), F_OK) != 0 && errno == ENOENT) return record;
  const auto sealed = persistence::read_file(path);
  if (!sealed) return raft::unexpected(sealed.error());
  const auto body = persistence::unseal(build_record_key, *sealed);
  if (!body || body->size() % build_entry_bytes != 0) {
    return raft::unexpected(
        persistence::status(persistence::status_code::corrupt, path + " is corrupt"));
  }
  for (std::size_t at = 0; at < body->size(); at += build_entry_bytes) {
    const raft::group_id id{persistence::read_big_endian<std::uint64_t>(*body, at)};
    record[id] = persistence::read_big_endian<std::uint64_t>(*body, at + sizeof(std::uint64_t));
  }
  return record;
}

persistence::status write_build_record(const std::string& path, const build_record& record) {
  if (record.empty()) {
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) {
      return persistence::system_failure("delete", path);
    }
    return persistence::sync_directory(persistence::parent_of(path));
  }
  std::string body;
  for (const auto& [id, hash] : record) {
    persistence::append_big_endian(body, id.value());
    persistence::append_big_endian(body, hash);
  }
  return persistence::replace_file(path, persistence::seal(build_record_key, std::move(body)));
}

}  // namespace troupe::groups
