// big_endian: fixed-width numbers as bytes whose order is the order of the numbers.
#pragma once

#include <cstddef>
#include <cstdint>

namespace troupe::codec {

// Unrolled, each loop compiles to one byte swap.

template <class Unsigned>
void store_big_endian(Unsigned value, char* to) {
#pragma GCC unroll 8
  for (std::size_t i = 0; i < sizeof(Unsigned); ++i) {
    to[sizeof(Unsigned) - 1 - i] = static_cast<char>(value & 0xffU);
    value = static_cast<Unsigned>(value >> 8U);
  }
}

template <class Unsigned>
Unsigned load_big_endian(const char* from) {
  Unsigned value = 0;
#pragma GCC unroll 8
  for (std::size_t i = 0; i < sizeof(Unsigned); ++i) {
    value = static_cast<Unsigned>(value << 8U) | static_cast<unsigned char>(from[i]);
  }
  return value;
}

}  // namespace troupe::codec
