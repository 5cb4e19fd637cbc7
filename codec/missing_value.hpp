// missing_value: what reading the value of a failed result throws. Independent of the result.
#pragma once

namespace troupe::codec {

/// While it is active, this thread's exception does not name the error. What a command throws may
/// be stored, so its text must be the same on the replicas of an earlier release.
class unnamed_missing_values {
 public:
  explicit unnamed_missing_values(bool activates);
  ~unnamed_missing_values();
  unnamed_missing_values(const unnamed_missing_values&) = delete;
  unnamed_missing_values& operator=(const unnamed_missing_values&) = delete;

 private:
  bool before_;
};

}  // namespace troupe::codec
