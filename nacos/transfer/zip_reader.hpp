// zip_reader: the files of a ZIP archive, which may be made to do harm: every place and length in
// it is checked, and nothing is unpacked that is longer than allowed. Knows nothing of what the
// files are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::http {

struct zip_limits {
  std::size_t files_max = 0;
  std::size_t file_bytes_max = 0;   ///< of one, unpacked
  std::size_t total_bytes_max = 0;  ///< of all, unpacked
  /// How many times its packed length a long file may have.
  std::size_t ratio_max = 200;
};

class zip_reader {
 public:
  struct file {
    std::string name;  ///< '/' between folders, whatever the archive has
    std::uint16_t flags = 0;
    std::uint16_t method = 0;
    std::uint32_t checksum = 0;
    std::uint32_t packed_bytes = 0;
    std::uint32_t bytes = 0;
    std::uint32_t at = 0;
  };

  /// Reads the directory of an archive, which must outlive the reader. The error says what is
  /// wrong.
  static raft::expected<zip_reader, std::string> open(std::string_view archive,
                                                      const zip_limits& limits);

  /// Without folders, in the archive's order.
  [[nodiscard]] const std::vector<file>& files() const { return files_; }
  /// Takes some 20 ms for 10 MiB.
  [[nodiscard]] raft::expected<std::string, std::string> unpack(const file& f) const;

 private:
  zip_reader(std::string_view archive, std::vector<file> files)
      : archive_(archive), files_(std::move(files)) {}

  std::string_view archive_;
  std::vector<file> files_;
};

}  // namespace troupe::http
