// data_directory: what marks a directory as the home of one node: a lock, an identity file with
// format version, cluster id and node id, and a start counter.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "codec/group_level.hpp"
#include "persistence/open_file.hpp"
#include "persistence/status.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::persistence {

/// Of a directory whose groups are all at the first level; one more for each level above it.
constexpr std::uint32_t data_format_version = 2;

struct data_identity {
  std::string cluster;
  raft::node_id node;
};

class data_directory {
 public:
  /// Creates the directory when missing, locks it, checks or writes the identity (temporary file,
  /// fsync, rename, directory fsync) and raises the start counter. Messages name path, found and
  /// wanted value, and the fix. Codes: locked, mismatch (version, cluster, node), io_error,
  /// corrupt.
  static raft::expected<std::unique_ptr<data_directory>, status> open(const std::string& path,
                                                                      const data_identity& wanted);
  data_directory(const data_directory&) = delete;
  data_directory& operator=(const data_directory&) = delete;

  /// 1 at the first start, then one more at each.
  [[nodiscard]] std::uint64_t incarnation() const { return incarnation_; }
  /// The highest level that anything in the directory may be of.
  [[nodiscard]] codec::group_level level() const;
  /// To be called before anything of a higher level is written: from then on programs that do not
  /// know it refuse the directory. Durable when it returns. Thread-safe.
  [[nodiscard]] status raise_level(codec::group_level wanted);
  /// Drawn when the directory was made, never 0: a node that comes back without its data has
  /// another.
  [[nodiscard]] std::uint64_t birth() const { return birth_; }
  [[nodiscard]] std::string log_path() const { return path_ + "/log"; }
  [[nodiscard]] std::string state_path() const { return path_ + "/state"; }
  /// For snapshots on their way; emptied at each start.
  [[nodiscard]] std::string snapshots_path() const { return path_ + "/snapshots"; }
  /// Where the roster of other nodes is kept; see groups/peers/peer_table.hpp.
  [[nodiscard]] std::string growth_path() const { return path_ + "/growth"; }
  [[nodiscard]] std::string roster_path() const { return path_ + "/roster"; }
  /// Where the lineage is kept that the node is known by; see groups/peers/peer_table.hpp.
  [[nodiscard]] std::string lineage_path() const { return path_ + "/lineage"; }
  /// See cluster/founding/founding_file.hpp.
  [[nodiscard]] std::string foundings_path() const { return path_ + "/foundings"; }

 private:
  data_directory(std::string path, open_file lock)
      : path_(std::move(path)), lock_(std::move(lock)) {}
  std::string path_;
  open_file lock_;  ///< held while it is open
  std::uint64_t incarnation_ = 0;
  std::uint64_t birth_ = 0;
  data_identity whose_;
  mutable std::mutex raising_;
  codec::group_level level_ = codec::group_level::level_0;
};

}  // namespace troupe::persistence
