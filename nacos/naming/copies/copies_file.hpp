// copies_file: keeps the ephemeral instances of all nodes in a file, so that callers get no empty
// lists after all nodes have ended at once. Told the time; knows nothing of what counts after a
// start. nacos-interfaces#copies.
//
// Blocks; one thread at a time. A file that cannot be read or written costs a warning and no more.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "nacos/naming/copies/shared_instances.hpp"

namespace troupe::naming {

class copies_file {
 public:
  /// Gives `of` what the last run saved in this directory.
  copies_file(const std::string& directory, std::shared_ptr<shared_instances> of);

  /// Saves when it is due. To be called every second or so.
  void keep(std::uint64_t steady_ms);
  /// Saves what has changed, due or not.
  void finish();

 private:
  /// False while the node is starting.
  bool save();

  const std::string path_;
  const std::shared_ptr<shared_instances> of_;
  std::uint64_t changes_ = 0;  ///< that the file has
  std::uint64_t saved_ms_ = 0;
  std::uint64_t bytes_ = 0;
  bool has_instances_ = false;
  bool has_failed_ = false;  ///< the last time
};

}  // namespace troupe::naming
