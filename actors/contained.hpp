// contained: runs work on a thread that must survive unexpected failures. An exception is logged
// and aborts only that work. Independent of the work.
#pragma once

#include <exception>
#include <string_view>

#include "actors/logging.hpp"

namespace troupe::actors {

/// False if `work` threw. `whose` is the prefix of the log message.
template <class Work>
bool contained(std::string_view whose, const Work& work) {
  try {
    work();
    return true;
  } catch (const std::exception& e) {
    log_error("{}: unexpected failure: {}", whose, e.what());
  } catch (...) {
    log_error("{}: unexpected failure", whose);
  }
  return false;
}

}  // namespace troupe::actors
