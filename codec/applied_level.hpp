// applied_level: the feature level of the command that this thread is applying, by which Troupe's
// own processors choose their rules. Independent of the processors.
//
// It belongs to the thread and not to troupe::command, so it also reaches a processor that a user's
// class wraps, and code that has no command, such as the text of an exception.
#pragma once

#include "codec/group_level.hpp"

namespace troupe::codec {

/// The newest level outside an applying_at.
[[nodiscard]] group_level applied_level();

/// Sets applied_level() for its lifetime.
class applying_at {
 public:
  explicit applying_at(group_level level);
  ~applying_at();
  applying_at(const applying_at&) = delete;
  applying_at& operator=(const applying_at&) = delete;

 private:
  group_level before_;
};

}  // namespace troupe::codec
