// restore_marks: how a restore tells the shards of an app that it has begun and that it is
// finished. Independent of how shards record that. See docs/internals/backup.md.
//
// All functions block.
//
// The mark also carries the pauses in force across the replacement, so no entry can run between the
// two. An app's only shard, or a tenant, is marked only if it has a pause or an unfinished mark,
// because marking needs a shard that applies entries. The marks of an app with a shard that has
// failed stay until a later restore finishes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe::groups {

class restore_marks {
 public:
  restore_marks() = default;
  restore_marks(const restore_marks&) = delete;
  restore_marks& operator=(const restore_marks&) = delete;
  virtual ~restore_marks() = default;

  /// The highest number of a restore that has begun in any of these shards; 0 if none has.
  virtual raft::expected<std::uint64_t, error> highest(const std::vector<std::string>& shards) = 0;
  /// Whether an app's only shard has a pause that a mark would keep, or an unfinished mark.
  virtual raft::expected<bool, error> needs_mark(const std::string& app) = 0;
  /// Whether the shard has an unfinished mark.
  virtual raft::expected<bool, error> is_restoring(const std::string& shard) = 0;
  /// May be repeated. After an error, only some of the shards may have the mark.
  virtual error mark(const std::vector<std::string>& shards, std::uint64_t number,
                     bool is_finished) = 0;
};

}  // namespace troupe::groups
