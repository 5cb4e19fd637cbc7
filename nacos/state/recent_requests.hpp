// recent_requests: the last requests that a group has applied, with their answers, so that one that
// arrives twice takes effect once (nacos/behaviour#stamps). Replicated: it is part of the group's
// state and the same on every node. Knows nothing of what the requests ask.
//
// Bounded by `kept`: a request that comes again behind so many others is applied again.
//
// On disk: do not change. Numbers are 8 bytes big-endian; ID is node, then request id.
//   "rn"      → requests remembered so far
//   "rs" slot → ID of the request in this slot; slots are used in turn
//   "rq" ID   → its answer
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "nacos/state/stamp.hpp"
#include "troupe/processor.hpp"

namespace troupe::processors {

class recent_requests {
 public:
  static constexpr std::uint64_t kept_default = 10'000;

  explicit recent_requests(std::uint64_t kept = kept_default) : kept_(kept) {}

  /// What was answered when the request was applied.
  [[nodiscard]] std::optional<std::string> answer(const persistence::state_view& view,
                                                  const stamp& request) const;
  void remember(persistence::state_batch& batch, const stamp& request,
                std::string_view answer) const;

 private:
  std::uint64_t kept_;
};

/// The same rows, with a copy of the slots in memory, so that a new request reads only the count.
/// The copy is used while it has the count of the batch, and is read again otherwise, as after a
/// rollback. Not thread-safe. Limit: `kept` IDs of about 60 bytes each.
class cached_requests {
 public:
  explicit cached_requests(std::uint64_t kept) : kept_(kept) {}

  [[nodiscard]] std::optional<std::string> answer(const persistence::state_view& view,
                                                  const stamp& request);
  /// Only for a request without an answer().
  void remember(persistence::state_batch& batch, const stamp& request, std::string_view answer);
  /// Call it when the state has been replaced.
  void invalidate() { count_.reset(); }

 private:
  using request_id = std::array<char, 2 * sizeof(std::uint64_t)>;
  struct id_hash {
    std::size_t operator()(const request_id& id) const noexcept;
  };

  /// Makes the copy current. False if the slots cannot be read.
  bool refresh(const persistence::state_view& view);

  std::uint64_t kept_;
  std::optional<std::uint64_t> count_;  ///< of the state that the copy shows
  std::vector<request_id> slots_;
  std::unordered_set<request_id, id_hash> ids_;
};

}  // namespace troupe::processors
