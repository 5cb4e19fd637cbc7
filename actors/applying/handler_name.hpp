// handler_name: names a handler of a durable actor in the log, the fault log and control entries.
// Independent of how handlers run.
#pragma once

#include <string>
#include <string_view>

#include "actors/applying/signal_safe_line.hpp"
#include "codec/control.hpp"

namespace troupe::actors {

using codec::handler_name;

/// A handler_name as views of the raw text, which cost nothing until they are needed.
struct handler_site {
  std::string_view type;
  std::string_view key;
  std::string_view handler{};

  // Async-signal-safe.
  [[nodiscard]] signal_safe_line actor_text() const noexcept;
  [[nodiscard]] signal_safe_line handler_text() const noexcept;

  [[nodiscard]] handler_name name() const;
};

/// Reverses the encoding of handler_name::actor.
std::string percent_decoded(std::string_view text);

/// "handler H of actor A of app P", for a shard's group. Async-signal-safe.
signal_safe_line handler_phrase(std::string_view group, std::string_view actor,
                                std::string_view handler) noexcept;

}  // namespace troupe::actors
