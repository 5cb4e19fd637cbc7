// log_reading: see the header.
#include "persistence/segments/log_reading.hpp"

#include <rocksdb/env.h>

#include <memory>
#include <utility>

#include "codec/raft_codec.hpp"
#include "persistence/rocks_status.hpp"
#include "raft/bundle.hpp"

namespace troupe::persistence {
namespace {

/// One read takes so much; an entry that someone keeps holds on to all of it.
constexpr std::uint64_t read_bytes_max = 128U << 10U;
/// What stands between two entries and is read along: headers, entries of other groups.
constexpr std::uint64_t gap_bytes_max = 4U << 10U;

std::uint64_t end_of(const entry_place& place) {
  return std::uint64_t{place.at} + place.bytes;
}

/// How many places from the first on one read covers.
std::size_t neighbours(std::span<const placed_entry> places) {
  const auto is_near = [&](const entry_place& before, const entry_place& place) {
    return place.segment == before.segment && place.at >= end_of(before) &&
           place.at - end_of(before) <= gap_bytes_max &&
           end_of(place) - places[0].place.at <= read_bytes_max;
  };
  std::size_t count = 1;
  while (count < places.size() && is_near(places[count - 1].place, places[count].place)) ++count;
  return count;
}

class reading {
 public:
  reading(const std::string& directory, raft::group_id group, const take_entry& take)
      : directory_(directory), group_(group), take_(take) {}

  /// Entries of one segment, with one read. `more` becomes false when no further one is wanted.
  status read(const rocksdb::RandomAccessFile& file, raft::log_index first,
              std::span<const placed_entry> places, bool& more) {
    const auto& front = places.front().place;
    const auto from = front.at;
    auto text = std::make_shared<std::string>(end_of(places.back().place) - from, '\0');
    rocksdb::Slice got;
    const auto outcome = file.Read(from, text->size(), &got, text->data());
    if (!outcome.ok()) {
      return to_status(outcome, "read", segment_path(directory_, front.segment));
    }
    if (got.size() < text->size()) return damaged(first, front, "unexpected end of segment");
    // An Env may answer out of memory of its own.
    if (got.data() != text->data()) text->assign(got.data(), got.size());
    for (const auto& [last, place] : places) {
      const raft::bytes record(text, std::string_view(*text).substr(place.at - from, place.bytes));
      const auto entry = codec::decode_entry(record);
      if (!entry) return damaged(first, place, entry.error().what);
      if ((*entry)->index > first || (*entry)->last() < last) {
        return damaged(first, place, "found entry " + to_string((*entry)->index));
      }
      more = take_(raft::part_of(*entry, first, last));
      if (!more) break;
      first = next(last);
    }
    return {};
  }

 private:
  status damaged(raft::log_index index, const entry_place& at, const std::string& what) const {
    return {status_code::corrupt, "group " + to_string(group_) + ", entry " + to_string(index) +
                                      " in " + segment_path(directory_, at.segment) + ", offset " +
                                      std::to_string(at.at) + ": " + what};
  }

  const std::string& directory_;
  raft::group_id group_;
  const take_entry& take_;
};

}  // namespace

status read_entries(const std::string& directory,
                    const std::map<segment_number, segment_file>& files,
                    const placed_entries& wanted, const take_entry& take) {
  reading from(directory, wanted.group, take);
  bool more = true;
  auto first = wanted.first;
  for (auto rest = wanted.places; !rest.empty() && more;) {
    const auto now = rest.first(neighbours(rest));
    const auto& file = files.at(now.front().place.segment);
    if (auto read = from.read(*file, first, now, more); !read.ok()) return read;
    first = next(now.back().last);
    rest = rest.subspan(now.size());
  }
  return {};
}

}  // namespace troupe::persistence
