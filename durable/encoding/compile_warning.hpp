// compile_warning: lets a template raise a compiler warning at the TROUPE_FIELDS of a struct.
// Independent of what is reported.
//
// GCC hides a warning if its tokens are in a system header, as installed headers are. A line marker
// without flags ends that status, and the pragma keeps -Wpedantic from reporting the marker.
#pragma once

// clang-format off
#ifndef __clang__
#pragma GCC system_header
# 12 __FILE__
#endif
// clang-format on

/// Part of TROUPE_FIELDS. `T::troupe_warner()(warning)` raises the warning. A lambda, because a
/// local class cannot have a member template.
#define TROUPE_WARNER                                           \
  [[maybe_unused]] static constexpr auto troupe_warner() {      \
    return [](auto troupe_warning) { troupe_warning.raise(); }; \
  }

/// Defines a warning. The compiler shows the template's arguments with the message.
#define TROUPE_DEFINE_WARNING(name, message)                           \
  template <class... About>                                            \
  struct name {                                                        \
    static constexpr const char* text = message;                       \
    [[deprecated("troupe: " message)]] constexpr void raise() const {} \
  }
