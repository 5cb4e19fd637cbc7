// stored_run: what the stored state of a workflow's run says about it, whichever engine has written
// it. Reads no other row, and is independent of the app's schema.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::durable {

struct stored_run {
  std::string phase{};  ///< empty unless it has started
  std::uint32_t version = 0;
  std::string error{};
  bool is_live = false;
  // Nullopt if the journal is corrupt.
  std::optional<std::uint64_t> started_ms{};
  std::optional<std::uint64_t> ended_ms{};  ///< only once it has completed or failed
  bool is_held = false;                     ///< it has completed, and its parent may still undo it
  bool waits_long = false;                  ///< see run_mark::waits_long
};

/// Accepts any bytes.
stored_run read_stored_run(std::string_view state);

}  // namespace troupe::durable
