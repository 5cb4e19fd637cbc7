// zip_format: the numbers of the ZIP format (PKWARE's APPNOTE, 4.3 and 4.4) that reader and writer
// share. Of its many extensions none is written, and what needs one is refused.
#pragma once

#include <cstddef>
#include <cstdint>

namespace troupe::http::zip {

constexpr std::uint32_t file_signature = 0x04034b50;
constexpr std::uint32_t directory_signature = 0x02014b50;
constexpr std::uint32_t end_signature = 0x06054b50;

// Without names, extra fields and comments.
constexpr std::size_t file_header_bytes = 30;
constexpr std::size_t directory_header_bytes = 46;
constexpr std::size_t end_bytes = 22;
constexpr std::size_t comment_bytes_max = 0xffff;

constexpr std::uint16_t method_stored = 0;
constexpr std::uint16_t method_deflated = 8;

constexpr std::uint16_t flag_encrypted = 1U << 0U;
constexpr std::uint16_t flag_utf8_name = 1U << 11U;

/// 2.0: deflated files and folders.
constexpr std::uint16_t version_needed = 20;

/// zlib writes and reads deflated data without a header of its own.
constexpr int raw_window_bits = -15;

}  // namespace troupe::http::zip
