#include "codec/applied_level.hpp"

#include <utility>

namespace troupe::codec {
namespace {

thread_local group_level level_of_this_thread = newest_group_level;

}  // namespace

group_level applied_level() {
  return level_of_this_thread;
}

applying_at::applying_at(group_level level) : before_(std::exchange(level_of_this_thread, level)) {}

applying_at::~applying_at() {
  level_of_this_thread = before_;
}

}  // namespace troupe::codec
