// file_checksum: the streaming checksum of a snapshot file: XXH3-64 over each MiB and the previous
// sum (docs/specification/disk-format.md). Independent of the source of the bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::persistence {

class file_checksum {
 public:
  /// Adds the next bytes, in chunks of any size.
  void add(std::string_view bytes);
  /// The checksum of everything added so far.
  [[nodiscard]] std::uint64_t value() const;

 private:
  std::uint64_t sum_ = 0;  ///< of the complete blocks
  std::string block_;      ///< the incomplete block
};

}  // namespace troupe::persistence
