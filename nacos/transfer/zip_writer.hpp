// zip_writer: builds a ZIP archive in memory. Independent of what the files contain.
//
// It does not use libzip, which compresses only when the archive is closed and would therefore hold
// all contents at once. This writer compresses each file as it is added and knows its current size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::http {

class zip_writer {
 public:
  static constexpr std::size_t files_max = 0xffff;
  static constexpr std::size_t comment_bytes_max = 0xffff;

  /// `time_ms`: the modification time of all files, since the epoch. `ratio_max`: that of the
  /// reader's zip_limits, at least 8; a file that would exceed it is compressed less.
  explicit zip_writer(std::uint64_t time_ms, std::size_t ratio_max = SIZE_MAX);

  /// A name with '/' between folders, in UTF-8. At most files_max, and 4 GiB in all.
  void add(std::string_view name, std::string_view content, std::string_view comment = {});
  [[nodiscard]] std::size_t bytes() const { return files_.size() + directory_.size(); }
  /// Returns the finished archive.
  std::string finish() &&;

 private:
  std::size_t ratio_max_;
  std::string files_;
  std::string directory_;
  std::uint16_t count_ = 0;
  std::uint16_t time_ = 0;
  std::uint16_t date_ = 0;
};

}  // namespace troupe::http
