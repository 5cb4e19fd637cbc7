// empty_ranges: ranges that are known to contain no key. Independent of where keys are stored. Not
// thread-safe.
//
//   bound   bytes_max; beyond it all ranges are forgotten, which is always safe
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::persistence {

/// [start, end), whole keys of the database.
struct key_range {
  std::string start;
  std::string end;
};

enum class scan_order : unsigned char { ascending, descending };

class empty_ranges {
 public:
  static constexpr std::size_t bytes_max = 512U << 10U;
  /// A range is worth remembering if a scan had to step over this many erased keys in it.
  static constexpr std::uint64_t erasures_min = 32;

  /// The range has been empty from version `since` on. It is merged with those that it touches.
  void add(key_range range, std::uint64_t since = 0);
  /// Call it for every key that is put.
  void exclude(std::string_view key);
  /// The first range that overlaps [start, end) and was already empty at `version`.
  [[nodiscard]] std::optional<key_range> first_in(std::string_view start, std::string_view end,
                                                  std::uint64_t version = 0) const;
  /// The last such range.
  [[nodiscard]] std::optional<key_range> last_in(std::string_view start, std::string_view end,
                                                 std::uint64_t version = 0) const;
  [[nodiscard]] bool empty() const { return by_end_.empty(); }
  void clear();

 private:
  struct entry {
    std::string start;
    std::uint64_t since = 0;
    unsigned splits = 0;    ///< by exclude(), since add()
    bool is_upper = false;  ///< it was above the key of the last split
  };
  using table = std::map<std::string, entry, std::less<>>;

  void insert(std::string end, entry added);
  table::node_type extract(table::iterator at);

  table by_end_;  ///< disjoint
  std::size_t bytes_ = 0;
};

}  // namespace troupe::persistence
