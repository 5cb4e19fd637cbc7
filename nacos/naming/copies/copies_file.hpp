// copies_file: saves the ephemeral instances of all nodes to a file, so that clients do not get
// empty lists after all nodes stopped at once. The caller supplies the time. Does not decide which
// saved instances are used after a restart. nacos/behaviour#copies.
//
// Blocks; one thread at a time. A read or write failure only logs a warning.
//
// It saves about 5 s after a change, or later if that would exceed 1 MB/s, once a minute, and at
// shutdown. The file may be deleted at any time, and a corrupt one is ignored.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "nacos/naming/copies/shared_instances.hpp"

namespace troupe::naming {

class copies_file {
 public:
  /// Loads into `of` what the previous run saved in this directory.
  copies_file(const std::string& directory, std::shared_ptr<shared_instances> of);

  /// Saves if it is due. Call this about once a second.
  void keep(std::uint64_t steady_ms);
  /// Saves any changes now.
  void finish();

 private:
  /// Returns false while the node is starting.
  bool save();

  const std::string path_;
  const std::shared_ptr<shared_instances> of_;
  std::uint64_t changes_ = 0;  ///< the change count of the saved state
  std::uint64_t saved_ms_ = 0;
  std::uint64_t bytes_ = 0;
  bool has_instances_ = false;
  bool has_failed_ = false;  ///< on the last attempt
};

}  // namespace troupe::naming
