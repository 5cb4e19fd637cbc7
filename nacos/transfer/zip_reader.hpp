// zip_reader: reads the files of an untrusted ZIP archive with libzip, within size limits.
// Independent of what the files contain.
//
// ZIP64 is accepted. An archive is rejected for encrypted or overlapping files, compression other
// than store or deflate, or a second directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::http {

struct zip_limits {
  std::size_t files_max = 0;        ///< including folders
  std::size_t file_bytes_max = 0;   ///< of one file, unpacked
  std::size_t total_bytes_max = 0;  ///< of all files, unpacked
  /// The highest compression ratio of a file larger than 1 MiB.
  std::size_t ratio_max = 200;

  [[nodiscard]] bool exceeds_ratio(std::size_t bytes, std::size_t compressed_bytes) const {
    // Small text files can legitimately have a very high compression ratio.
    return bytes > 1U << 20U && bytes / ratio_max > compressed_bytes;
  }
};

class zip_reader {
 public:
  struct file {
    std::string name;  ///< with '/' between folders, even if the archive has '\'
    std::size_t bytes = 0;
    std::size_t index = 0;  ///< in the archive's directory
    std::string comment{};
  };

  /// Reads the directory and checks the limits. `archive` must outlive the reader. Do not call this
  /// on a socket thread: 65,535 files take 0.3 s, and about 20 s if their names were chosen to
  /// collide in libzip's hash table.
  static raft::expected<zip_reader, std::string> open(std::string_view archive,
                                                      const zip_limits& limits);

  /// In the archive's order, without folders.
  [[nodiscard]] const std::vector<file>& files() const { return files_; }
  /// Takes about 20 ms for 10 MiB. Thread-safe; concurrent calls wait for each other.
  [[nodiscard]] raft::expected<std::string, std::string> unpack(const file& f) const;

 private:
  struct handle;

  zip_reader() = default;

  std::shared_ptr<handle> handle_;
  std::vector<file> files_;
};

}  // namespace troupe::http
