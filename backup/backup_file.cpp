#include "backup/backup_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <utility>

#include "codec/unnamed_group.hpp"

namespace troupe::groups {
namespace {

std::shared_ptr<persistence::open_file> open_to_read(const std::string& path) {
  return std::make_shared<persistence::open_file>(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
}

codec::backup_reader::source bytes_of(const std::shared_ptr<persistence::open_file>& file) {
  return [file](std::size_t bytes) {
    std::string piece(bytes, '\0');
    const auto got = ::read(file->number(), piece.data(), piece.size());
    piece.resize(got > 0 ? static_cast<std::size_t>(got) : 0);
    return piece;
  };
}

}  // namespace

codec::backup_reader::source bytes_of_file(const std::string& path) {
  return bytes_of(open_to_read(path));
}

codec::backup_reader read_backup_file(const std::string& path) {
  return codec::backup_reader(bytes_of_file(path));
}

indexed_backup::indexed_backup(std::string path) : path_(std::move(path)) {}

std::string indexed_backup::make_index() {
  file_ = open_to_read(path_);
  reader_ = codec::backup_reader(bytes_of(file_));
  const auto head = reader_.begin();
  if (!head) return head.error();
  level_ = head->level;
  std::map<raft::group_id, codec::backup_reader::place> places;
  for (const auto& name : head->groups) {
    places[codec::stored_id_of(name)] = reader_.where();
    if (&name == &head->groups.back()) break;
    if (const auto group = reader_.next_group(); !group) return group.error();
    for (bool has_more = true; has_more;) {
      const auto more = reader_.next_records([](const auto&) {});
      if (!more) return more.error();
      has_more = *more;
    }
  }
  places_ = std::move(places);
  return {};
}

raft::expected<codec::backup_group, std::string> indexed_backup::go_to(const std::string& group) {
  if (auto why = places_.empty() ? make_index() : std::string(); !why.empty()) {
    return raft::unexpected(std::move(why));
  }
  const auto place = places_.find(codec::stored_id_of(group));
  if (place == places_.end()) return raft::unexpected(std::string("it is not in the backup"));
  ::lseek(file_->number(), static_cast<off_t>(place->second.byte), SEEK_SET);
  reader_.go_to(place->second);
  auto found = reader_.next_group();
  if (!found || !*found) return raft::unexpected(found ? "the backup ends" : found.error());
  return **found;
}

}  // namespace troupe::groups
