#include "nacos/transfer/zip_writer.hpp"

#include <zlib.h>

#include <algorithm>
#include <ctime>

#include "codec/invariant.hpp"
#include "nacos/transfer/zip_reader.hpp"

namespace troupe::http {

namespace {

// From PKWARE's APPNOTE, sections 4.3 and 4.4.
constexpr std::uint32_t file_signature = 0x04034b50;
constexpr std::uint32_t directory_signature = 0x02014b50;
constexpr std::uint32_t end_signature = 0x06054b50;
constexpr std::uint16_t method_stored = 0;
constexpr std::uint16_t method_deflated = 8;
constexpr std::uint16_t flag_utf8_name = 1U << 11U;
constexpr std::uint16_t version_needed = 20;  ///< 2.0: deflate and folders

constexpr int raw_window_bits = -15;  ///< deflate without a zlib header
constexpr int memory_level_default = 8;

void append_16(std::string& out, std::uint16_t value) {
  out.push_back(static_cast<char>(value & 0xffU));
  out.push_back(static_cast<char>(value >> 8U));
}

void append_32(std::string& out, std::uint32_t value) {
  append_16(out, static_cast<std::uint16_t>(value & 0xffffU));
  append_16(out, static_cast<std::uint16_t>(value >> 16U));
}

std::string deflated(std::string_view plain, int strategy) {
  z_stream z{};
  const auto begun = deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, raw_window_bits,
                                  memory_level_default, strategy);
  if (begun != Z_OK) codec::broken_invariant("zlib rejected its default parameters");
  std::string out(deflateBound(&z, plain.size()), '\0');
  // zlib does not modify the input, but its interface is not const.
  z.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(plain.data()));
  z.avail_in = static_cast<uInt>(plain.size());
  z.next_out = reinterpret_cast<Bytef*>(out.data());
  z.avail_out = static_cast<uInt>(out.size());
  const auto ended = deflate(&z, Z_FINISH);
  out.resize(z.total_out);
  deflateEnd(&z);
  if (ended != Z_STREAM_END) codec::broken_invariant("deflate output exceeded deflateBound()");
  return out;
}

std::uint32_t checksum(std::string_view bytes) {
  const auto* const begin = reinterpret_cast<const Bytef*>(bytes.data());
  return static_cast<std::uint32_t>(crc32(0, begin, static_cast<uInt>(bytes.size())));
}

}  // namespace

zip_writer::zip_writer(std::uint64_t time_ms, std::size_t ratio_max) : ratio_max_(ratio_max) {
  const auto seconds = static_cast<std::time_t>(time_ms / 1'000);
  std::tm t{};
  gmtime_r(&seconds, &t);
  // The format counts years from 1980, in seven bits, and seconds in pairs.
  const auto year = static_cast<unsigned>(std::clamp(t.tm_year - 80, 0, 127));
  date_ = static_cast<std::uint16_t>(year << 9U | static_cast<unsigned>(t.tm_mon + 1) << 5U |
                                     static_cast<unsigned>(t.tm_mday));
  time_ = static_cast<std::uint16_t>(static_cast<unsigned>(t.tm_hour) << 11U |
                                     static_cast<unsigned>(t.tm_min) << 5U |
                                     static_cast<unsigned>(t.tm_sec / 2));
}

void zip_writer::add(std::string_view name, std::string_view content, std::string_view comment) {
  if (count_ == files_max) codec::broken_invariant("too many files for a ZIP archive");
  if (comment.size() > comment_bytes_max) codec::broken_invariant("a ZIP comment is too long");
  auto packed = deflated(content, Z_DEFAULT_STRATEGY);
  if (zip_limits{.ratio_max = ratio_max_}.exceeds_ratio(content.size(), packed.size())) {
    packed = deflated(content, Z_HUFFMAN_ONLY);  // at least one bit per byte
  }
  // Readers search for signatures, all of which start with "PK".
  const bool is_deflated =
      packed.size() < content.size() || content.find("PK") != std::string_view::npos;
  const std::string_view data = is_deflated ? std::string_view(packed) : content;
  // The file header and the directory entry share these fields.
  std::string about;
  append_16(about, version_needed);
  append_16(about, flag_utf8_name);
  append_16(about, is_deflated ? method_deflated : method_stored);
  append_16(about, time_);
  append_16(about, date_);
  append_32(about, checksum(content));
  append_32(about, static_cast<std::uint32_t>(data.size()));
  append_32(about, static_cast<std::uint32_t>(content.size()));
  append_16(about, static_cast<std::uint16_t>(name.size()));
  append_16(about, 0);  // no extra field

  append_32(directory_, directory_signature);
  append_16(directory_, version_needed);  // version made by
  directory_.append(about);
  append_16(directory_, static_cast<std::uint16_t>(comment.size()));
  append_16(directory_, 0);  // on the first disk
  append_16(directory_, 0);
  append_32(directory_, 0);  // no attributes
  append_32(directory_, static_cast<std::uint32_t>(files_.size()));
  directory_.append(name).append(comment);

  append_32(files_, file_signature);
  files_.append(about).append(name).append(data);
  ++count_;
}

std::string zip_writer::finish() && {
  const auto begin = static_cast<std::uint32_t>(files_.size());
  auto out = std::move(files_);
  out.append(directory_);
  append_32(out, end_signature);
  append_32(out, 0);  // one disk
  append_16(out, count_);
  append_16(out, count_);
  append_32(out, static_cast<std::uint32_t>(directory_.size()));
  append_32(out, begin);
  append_16(out, 0);  // no comment
  return out;
}

}  // namespace troupe::http
