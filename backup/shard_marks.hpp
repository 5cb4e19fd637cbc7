// shard_marks: implements restore_marks with restore_command, on whichever nodes hold the shards.
// Independent of the steps of a restore.
#pragma once

#include <memory>
#include <utility>

#include "backup/restore_marks.hpp"

namespace troupe {
class node;
}

namespace troupe::durable {

class shard_marks final : public groups::restore_marks {
 public:
  explicit shard_marks(std::shared_ptr<node> running) : node_(std::move(running)) {}

  raft::expected<std::uint64_t, error> highest(const std::vector<std::string>& shards) override;
  raft::expected<bool, error> needs_mark(const std::string& app) override;
  raft::expected<bool, error> is_restoring(const std::string& shard) override;
  error mark(const std::vector<std::string>& shards, std::uint64_t number,
             bool is_finished) override;

 private:
  std::shared_ptr<node> node_;
};

}  // namespace troupe::durable
