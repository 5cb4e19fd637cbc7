// owner_records: the ephemeral instances of one owner, and in which order they changed: so whoever
// says what he has got can be told what came since. The same at the owner and at those who hold
// copies. Told the time; knows neither links nor who is alive.
//
// Bound: one record an address, and removals_max of those that are gone, for removals_kept_ms;
// who lacks more than that is told everything.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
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
    host_ptr instance;  ///< null: taken away
    std::uint64_t revision = 0;
    std::uint64_t registered_us = 0;
    bool beats = false;
    /// Its client deregistered it elsewhere, and the owner has not said so yet.
    bool is_withdrawn = false;
    /// Since when a later registration has stood in its place; 0: none has.
    std::uint64_t outdone_ms = 0;
    /// That later registration has gone, and this one's node has not been heard since.
    bool is_hidden = false;
    std::uint64_t told_in = 0;  ///< the count of full tellings in which it came up last

    [[nodiscard]] instance_name name() const { return {*service, *address}; }
  };

  owner_records() = default;
  owner_records(const owner_records&) = delete;
  owner_records& operator=(const owner_records&) = delete;

  /// Null when nothing is known of it; else it may be one that is gone.
  [[nodiscard]] record* find(const service_key& service, std::string_view address);
  [[nodiscard]] const record* find(const service_key& service, std::string_view address) const;

  /// `c.revision` has to be later than that of the record, if there is one.
  record& put(const copied_instance& c, std::uint64_t now_ms);
  void drop(const record& r);

  /// The records with a later revision than this, in their order, until `visit` says false.
  template <class Visit>
  void each_after(std::uint64_t revision, const Visit& visit) const {
    for (auto at = by_revision_.upper_bound(revision); at != by_revision_.end(); ++at) {
      if (!visit(*at->second)) return;
    }
  }
  /// Also those that are gone; at most `most`.
  [[nodiscard]] std::vector<instance_name> first_names(std::size_t most) const;

  /// Whoever has got less than this has missed removals that nobody remembers.
  [[nodiscard]] std::uint64_t forgotten() const { return forgotten_; }
  void forget_removals(std::uint64_t now_ms);
  /// Of removals up to this revision nothing was ever known here.
  void begin_at(std::uint64_t revision) { forgotten_ = std::max(forgotten_, revision); }

  [[nodiscard]] std::uint64_t last_revision() const {
    return by_revision_.empty() ? forgotten_ : std::max(forgotten_, by_revision_.rbegin()->first);
  }
  /// Of those that are not gone.
  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] bool is_empty() const { return by_revision_.empty(); }

 private:
  struct removal {
    std::uint64_t revision = 0;
    std::uint64_t at_ms = 0;
  };

  std::map<service_key, std::map<std::string, record, std::less<>>> services_;
  std::map<std::uint64_t, record*> by_revision_;
  std::deque<removal> removals_;  ///< some of them may stand again
  std::uint64_t forgotten_ = 0;
  std::size_t count_ = 0;
};

}  // namespace troupe::naming
