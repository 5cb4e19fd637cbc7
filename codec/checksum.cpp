#include "codec/checksum.hpp"

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <memory>
#include <new>

// These variants use the widest vector instructions that this CPU has. Only xxHash's shared library
// has them, and a program that uses Troupe may link the static one, so the linker decides.
#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#define XXH_DISPATCH_DISABLE_REPLACE
#include <xxh_x86dispatch.h>
#pragma weak XXH3_64bits_dispatch
#pragma weak XXH3_64bits_update_dispatch
#define TROUPE_FASTEST(function) (&function##_dispatch != nullptr ? function##_dispatch : function)
#else
#define TROUPE_FASTEST(function) function
#endif

namespace troupe::codec {

std::uint64_t checksum64(std::string_view bytes) {
  return TROUPE_FASTEST(XXH3_64bits)(bytes.data(), bytes.size());
}

std::uint64_t checksum64(std::string_view first, std::string_view second) {
  // Copying a short input takes less time than setting up a state.
  std::array<char, 1024> both;  // NOLINT(cppcoreguidelines-pro-type-member-init)
  if (const auto size = first.size() + second.size(); size <= both.size()) {
    std::ranges::copy(second, std::ranges::copy(first, both.begin()).out);
    return checksum64({both.data(), size});
  }
  // On the heap, because the shared library promises no layout.
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state(XXH3_createState(),
                                                                       &XXH3_freeState);
  if (!state) throw std::bad_alloc();
  XXH3_64bits_reset(state.get());
  TROUPE_FASTEST(XXH3_64bits_update)(state.get(), first.data(), first.size());
  TROUPE_FASTEST(XXH3_64bits_update)(state.get(), second.data(), second.size());
  return XXH3_64bits_digest(state.get());
}

}  // namespace troupe::codec
