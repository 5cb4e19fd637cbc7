// owner_records: the ephemeral instances of one owner in the order of their changes, so that the
// changes after any revision can be listed. Used by the owner and for copies. The caller supplies
// the time. Independent of links and liveness.
//
// Limits: one record per address, and removals_max removed ones for removals_kept_ms. A node that
// is further behind gets a full sync.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "nacos/naming/copies/copy_messages.hpp"

namespace troupe::naming {

class owner_records {
 public:
  static constexpr std::uint64_t removals_kept_ms = 600'000;
  static constexpr std::size_t removals_max = 100'000;

  struct record {
    const service_key* service = nullptr;
    const std::string* address = nullptr;
    host_ptr instance;  ///< null: removed
    std::uint64_t revision = 0;
    std::uint64_t registered_us = 0;
    bool beats = false;
    /// Its client deregistered it at another node, and the owner has not confirmed that yet.
    bool is_withdrawn = false;
    /// When a later registration superseded it; 0 if none has.
    std::uint64_t superseded_ms = 0;
    /// The later registration has ended, and this record's owner has not responded since.
    bool is_hidden = false;
    std::uint64_t last_full_sync = 0;  ///< the last full sync that included it

    [[nodiscard]] instance_name name() const { return {*service, *address}; }
  };

  owner_records() = default;
  owner_records(const owner_records&) = delete;
  owner_records& operator=(const owner_records&) = delete;

  /// Null if unknown. The record may be that of a removed instance.
  [[nodiscard]] record* find(const service_key& service, std::string_view address);
  [[nodiscard]] const record* find(const service_key& service, std::string_view address) const;

  /// `c.revision` has to be later than that of the record, if there is one.
  record& put(const copied_instance& c, std::uint64_t now_ms);
  void drop(const record& r);

  /// Visits the records after this revision in order, until `visit` returns false.
  template <class Visit>
  void each_after(std::uint64_t revision, const Visit& visit) const {
    for (auto at = by_revision_.upper_bound(revision); at != by_revision_.end(); ++at) {
      if (!visit(*at->second)) return;
    }
  }
  /// At most `most` names, including those of removed instances.
  [[nodiscard]] std::vector<instance_name> first_names(std::size_t most) const;

  /// A node below this revision has missed removals that are no longer recorded.
  [[nodiscard]] std::uint64_t forgotten() const { return forgotten_; }
  void forget_removals(std::uint64_t now_ms);
  /// Declares that removals up to this revision are not recorded here.
  void begin_at(std::uint64_t revision) { forgotten_ = std::max(forgotten_, revision); }

  [[nodiscard]] std::uint64_t last_revision() const {
    return by_revision_.empty() ? forgotten_ : std::max(forgotten_, by_revision_.rbegin()->first);
  }
  /// Excludes removed instances.
  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] bool is_empty() const { return by_revision_.empty(); }

 private:
  struct removal {
    std::uint64_t revision = 0;
    std::uint64_t at_ms = 0;
  };

  using by_address = std::map<std::string, record, std::less<>>;

  std::unordered_map<service_key, by_address, service_key_hash> services_;
  std::map<std::uint64_t, record*> by_revision_;
  std::deque<removal> removals_;  ///< some may have been registered again
  std::uint64_t forgotten_ = 0;
  std::size_t count_ = 0;
};

}  // namespace troupe::naming
