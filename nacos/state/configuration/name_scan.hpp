// name_scan: visits the configurations whose group and data id match two patterns, and skips the
// key ranges that cannot match. Independent of the records' format.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "troupe/processor.hpp"

namespace troupe::processors::config {

class name_pattern {
 public:
  /// An empty text matches every name. If `has_wildcards`, '*' stands for any characters.
  name_pattern(std::string_view text, bool has_wildcards);

  [[nodiscard]] bool matches(std::string_view name) const;
  /// Every match starts with this.
  [[nodiscard]] std::string_view prefix() const { return prefix_; }
  /// Only prefix() matches.
  [[nodiscard]] bool is_exact() const { return !text_.empty() && prefix_.size() == text_.size(); }
  /// Every name that starts with prefix() matches.
  [[nodiscard]] bool is_prefix() const;

 private:
  std::string_view text_;
  std::string_view prefix_;
};

class name_scan {
 public:
  name_scan(std::string_view tenant, name_pattern group, name_pattern data_id);

  /// Every match starts with this, in the form of joined().
  [[nodiscard]] const std::string& prefix() const { return prefix_; }
  /// Every configuration that starts with prefix() matches.
  [[nodiscard]] bool is_one_range() const;

  /// Visits the records of the matches in key order, until `visit` returns false. Starts at `from`,
  /// which is empty or in the form of joined().
  void run(const persistence::state_view& view, std::string_view from,
           const std::function<bool(std::string_view record)>& visit) const;

 private:
  name_pattern group_;
  name_pattern data_id_;
  std::string prefix_;
};

}  // namespace troupe::processors::config
