// owner_copy: what this node holds of another owner's instances, how far it has been told, and when
// somebody last confirmed it. Told the time; knows neither links nor what is shown.
//
// It is told in the order of revisions, so one number says what it has got, and it may be told by
// the owner or by any node that has got as much. Only a telling from the start is bound to whoever
// began it.
#pragma once

#include <cstdint>
#include <vector>

#include "nacos/naming/copies/copy_messages.hpp"
#include "nacos/naming/copies/owner_records.hpp"

namespace troupe::naming {

class owner_copy {
 public:
  /// Counts that differ ask for everything, once in so long: whatever the reason is, it costs
  /// little.
  static constexpr std::uint64_t full_telling_pause_ms = 30'000;

  explicit owner_copy(instance_owner whose, std::uint64_t now_ms)
      : owner_(whose), confirmed_ms_(now_ms) {}

  [[nodiscard]] instance_owner owner() const { return owner_; }
  /// What to say to `node` when it is asked.
  [[nodiscard]] copy_position position_for(raft::node_id node) const;
  /// It holds everything that the owner had at some moment: others may take it from here.
  [[nodiscard]] bool is_whole() const { return was_whole_ && !in_full_; }
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

  /// What `teller` says; adds the names of what is another now.
  void take(raft::node_id teller, const owner_news& news, std::uint64_t now_ms,
            std::vector<instance_name>& changed);

  /// When its owner was last heard to have just what is held here.
  [[nodiscard]] std::uint64_t confirmed_ms() const { return confirmed_ms_; }

  owner_records records;
  bool is_leaving = false;
  bool is_over = false;  ///< it was silent for too long, and goes portion by portion

 private:
  void begin_full(raft::node_id teller);
  void finish_full(const owner_news& news, std::vector<instance_name>& changed);
  void judge(const owner_news& news, std::uint64_t now_ms);

  instance_owner owner_;
  std::uint64_t revision_ = 0;
  std::uint64_t confirmed_ms_;
  bool was_whole_ = false;
  bool in_full_ = false;
  raft::node_id teller_;  ///< of the full telling
  std::uint64_t tellings_ = 0;
  std::uint64_t asked_again_ms_ = 0;
  bool has_asked_again_ = false;
};

}  // namespace troupe::naming
