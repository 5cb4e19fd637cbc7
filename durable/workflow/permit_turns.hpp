// permit_turns: the order in which the waiting requests of one limit get their permits. Retries
// come first, because their idempotency keys grow old. Then workflow types take turns, as do the
// tenants of a type. Retries, and a tenant's other requests, are first in, first out.
// Independent of how many permits there are. Needs level 5.
//
// It is a tree in one table of the limit's actor, in which each node's children form a circular
// list. So every operation reads a few rows, scans none, and leaves nothing behind. A second tree
// has the requests in the order of their arrival, to find the oldest.
#pragma once

#include <string>
#include <string_view>

#include "durable/app_definition.hpp"

namespace troupe::durable {

struct permit_turn;

inline constexpr std::string_view permit_turns_table = "turns";
/// The row with the table's waiting_requests. It exists while a request waits.
inline constexpr std::string_view permit_waits_key = "waits";

class permit_turns {
 public:
  explicit permit_turns(context_backend& limit) : limit_(limit) {}

  [[nodiscard]] bool empty() const;
  void add(const std::string& type, std::string_view tenant, const std::string& holder);
  void add_retry(const std::string& holder);
  /// Returns whether the holder was waiting.
  bool remove(const std::string& holder);
  /// Removes and returns the next holder. There must be one.
  std::string pop();

 private:
  [[nodiscard]] permit_turn load(const std::string& node) const;
  void set(const std::string& node, std::string permit_turn::* link, const std::string& to);
  void append(const std::string& parent, const std::string& node);
  bool unlink(std::string node);
  void count(bool is_added);

  context_backend& limit_;
};

}  // namespace troupe::durable
