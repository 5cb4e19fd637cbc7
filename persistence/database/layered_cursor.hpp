// layered_cursor: the keys of a range of the database with layers of changes over it, in byte
// order or its reverse; a newer layer covers an older one. It reads the committed state only in the
// segments between its known gaps, and reports the gaps that it finds. Independent of groups and
// spaces.
#pragma once

#include <rocksdb/iterator.h>
#include <rocksdb/slice.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "persistence/database/change_log.hpp"
#include "persistence/database/state_gaps.hpp"

namespace rocksdb {
class DB;
class Snapshot;
}  // namespace rocksdb

namespace troupe::persistence {

/// The first changes of a log, which outlives the cursor.
struct change_layer {
  const change_log* log;
  std::size_t seen;
  bool is_committed = true;
};

class layered_cursor {
 public:
  /// `version` is that of `gaps` for the snapshot and the committed layers. The range may not
  /// change while this lives.
  layered_cursor(rocksdb::DB& db, const rocksdb::Snapshot* snapshot,
                 const std::vector<change_layer>& newest_first, state_gaps& gaps,
                 std::uint64_t version, const key_range& range, scan_order order, bool fills_cache);
  layered_cursor(const layered_cursor&) = delete;
  layered_cursor& operator=(const layered_cursor&) = delete;

  [[nodiscard]] bool is_valid() const { return at_ != place::end; }
  [[nodiscard]] std::string_view key() const;
  [[nodiscard]] std::string_view value() const;
  void next();
  /// A failed read of the database ends the cursor.
  [[nodiscard]] rocksdb::Status status() const { return below_->status(); }
  /// How many erasures of uncommitted layers it has stepped over.
  [[nodiscard]] std::uint64_t uncommitted_erasures() const { return uncommitted_erasures_; }

 private:
  enum class place : unsigned char { committed_layer, uncommitted_layer, below, end };
  /// Changes of one layer, taken out in portions.
  struct portion {
    change_layer layer;
    std::size_t count_max;  ///< with which `changes` was filled
    std::vector<change> changes;
    std::size_t at = 0;

    [[nodiscard]] const change* now() const { return at < changes.size() ? &changes[at] : nullptr; }
  };
  [[nodiscard]] bool is_at_layer() const { return at_ != place::below && at_ != place::end; }
  // An edge lies between two keys: the keys not less than it are on one side, the rest on the
  // other.
  /// The edge that the cursor reaches by passing the key.
  [[nodiscard]] std::string edge_after(std::string_view key) const;
  [[nodiscard]] bool comes_before(std::string_view key, std::string_view other) const;
  void fill(portion& p, std::string_view edge) const;
  void find_segment_after(std::string edge);
  void find_segment_before(std::string edge);
  void open_segment(const std::string& edge);
  [[nodiscard]] bool is_segment_done() const;
  void step_below();
  /// Finds the next key that is not erased.
  void settle();
  void choose();
  void pass(std::string_view key);
  /// Nullopt: the range has no further key.
  void end_run(std::optional<std::string_view> next_key);

  rocksdb::DB& db_;
  const rocksdb::Snapshot* snapshot_;
  const key_range& range_;
  const bool is_descending_;
  const bool fills_cache_;
  state_gaps::scan gaps_;
  std::vector<portion> layers_;  ///< newest first
  key_range segment_;
  // `segment_`, for `below_`.
  rocksdb::Slice lower_bound_;
  rocksdb::Slice upper_bound_;
  bool is_last_segment_ = true;
  std::unique_ptr<rocksdb::Iterator> below_;
  place at_ = place::end;
  change chosen_;  ///< when it is at a layer

  std::string run_start_;           ///< the committed state has no key from this edge to the cursor
  std::uint64_t run_erasures_ = 0;  ///< what that run has cost
  std::uint64_t uncommitted_erasures_ = 0;
};

}  // namespace troupe::persistence
