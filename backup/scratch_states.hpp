// scratch_states: numbered states in a temporary database, for data that may not fit in memory.
// Independent of their content. Nothing is durable. Not thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "persistence/status.hpp"
#include "troupe/processor.hpp"

namespace rocksdb {
class DB;
}

namespace troupe::groups {

class scratch_states {
 public:
  /// `path` must not exist, and is deleted with this object. Being cancelled is a failure.
  scratch_states(std::string path, std::function<bool()> is_cancelled);
  ~scratch_states();
  scratch_states(const scratch_states&) = delete;
  scratch_states& operator=(const scratch_states&) = delete;

  /// A new, empty state, which lives as long as this object.
  state_batch& add();
  /// The first failure. From then on, every state looks empty and ignores writes.
  [[nodiscard]] const persistence::status& status() const { return status_; }

 private:
  class state;

  std::string directory_;
  std::function<bool()> is_cancelled_;
  persistence::status status_;
  std::unique_ptr<rocksdb::DB> database_;
  std::vector<std::unique_ptr<state_batch>> states_;
};

}  // namespace troupe::groups
