// step_set: a set of step numbers. It stores ranges, so that thousands of parallel steps take a few
// bytes. Independent of what the steps are.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "durable/workflow/run_record.hpp"

namespace troupe::codec {
class field_writer;
}

namespace troupe::durable {

class step_set {
 public:
  [[nodiscard]] bool empty() const { return ranges_.empty(); }
  [[nodiscard]] bool contains(step_number number) const;
  /// The lowest `count_max` that are not below `from`.
  [[nodiscard]] std::vector<step_number> first(std::size_t count_max, step_number from = 1) const;

  void insert(step_number number);
  /// Returns whether it was there.
  bool erase(step_number number);
  void clear() { ranges_.clear(); }

  friend void fields(codec::field_writer& out, const step_set& set);
  friend void fields(codec::field_reader& in, step_set& set);

 private:
  using range = std::pair<step_number, step_number>;  ///< the first and the last

  std::vector<range> ranges_;  ///< sorted, with gaps between them
};

}  // namespace troupe::durable
