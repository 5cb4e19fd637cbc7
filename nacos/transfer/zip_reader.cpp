#include "nacos/transfer/zip_reader.hpp"

#include <zlib.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "nacos/transfer/zip_format.hpp"

namespace troupe::http {

namespace {

/// Texts repeat themselves a lot while they are short.
constexpr std::size_t ratio_counts_from_bytes = 1U << 20U;

using failure = raft::unexpected<std::string>;

/// Numbers at the start of a record; whoever asks has checked its length.
std::uint32_t number(std::string_view record, std::size_t at, std::size_t bytes) {
  std::uint32_t value = 0;
  for (std::size_t i = bytes; i > 0; --i) {
    value = value << 8U | static_cast<unsigned char>(record[at + i - 1]);
  }
  return value;
}

struct record {
  std::string_view bytes;
  [[nodiscard]] std::uint16_t u16(std::size_t at) const {
    return static_cast<std::uint16_t>(number(bytes, at, 2));
  }
  [[nodiscard]] std::uint32_t u32(std::size_t at) const { return number(bytes, at, 4); }
};

/// `size` bytes from `at` on, when the archive has them.
std::optional<std::string_view> part(std::string_view archive, std::size_t at, std::size_t size) {
  if (at > archive.size() || size > archive.size() - at) return std::nullopt;
  return archive.substr(at, size);
}

/// A comment may follow the end, of any bytes: the last signature whose comment fits is it.
std::optional<record> find_end(std::string_view archive) {
  if (archive.size() < zip::end_bytes) return std::nullopt;
  const auto last = archive.size() - zip::end_bytes;
  const auto first = last - std::min(last, zip::comment_bytes_max);
  for (auto at = last + 1; at-- > first;) {
    const record found{archive.substr(at)};
    if (found.u32(0) != zip::end_signature) continue;
    if (found.u16(20) <= found.bytes.size() - zip::end_bytes) return found;
  }
  return std::nullopt;
}

/// What is too much about a file, by what the directory says of it; empty: nothing.
std::string excess_of(const zip_reader::file& f, const zip_limits& limits) {
  if (f.bytes > limits.file_bytes_max) {
    return f.name + " has " + std::to_string(f.bytes) + " bytes, at most " +
           std::to_string(limits.file_bytes_max) + " are read";
  }
  if (f.bytes > ratio_counts_from_bytes && f.bytes / limits.ratio_max > f.packed_bytes) {
    return f.name + " unpacks to more than " + std::to_string(limits.ratio_max) +
           " times its length";
  }
  return {};
}

/// Nothing when the data is damaged, or longer than was said.
std::optional<std::string> inflated(std::string_view packed, std::size_t size) {
  z_stream z{};
  if (inflateInit2(&z, zip::raw_window_bits) != Z_OK) return std::nullopt;
  std::string out(size, '\0');
  Bytef nothing = 0;  // where an empty file would begin
  // zlib does not write to it, but its interface is older than const.
  z.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed.data()));
  z.avail_in = static_cast<uInt>(packed.size());
  z.next_out = size == 0 ? &nothing : reinterpret_cast<Bytef*>(out.data());
  z.avail_out = static_cast<uInt>(size);
  const auto ended = inflate(&z, Z_FINISH);
  const bool is_whole = ended == Z_STREAM_END && z.total_out == size;
  inflateEnd(&z);
  return is_whole ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace

raft::expected<zip_reader, std::string> zip_reader::open(std::string_view archive,
                                                         const zip_limits& limits) {
  const auto end = find_end(archive);
  if (!end) return failure("it is no ZIP archive, or its end is missing");
  const std::size_t count = end->u16(10);
  if (count > limits.files_max) {
    return failure("it has " + std::to_string(count) + " files, at most " +
                   std::to_string(limits.files_max) + " are read");
  }
  std::vector<file> files;
  std::size_t at = end->u32(16);
  if (at == UINT32_MAX) return failure("it is in the ZIP64 format; pack it as a plain ZIP archive");
  std::size_t total = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const auto bytes = part(archive, at, zip::directory_header_bytes);
    const record r{bytes.value_or(std::string_view())};
    if (!bytes || r.u32(0) != zip::directory_signature) return failure("its directory is damaged");
    const auto name = part(archive, at + zip::directory_header_bytes, r.u16(28));
    if (!name) return failure("its directory is damaged");
    at += zip::directory_header_bytes + r.u16(28) + r.u16(30) + r.u16(32);
    file f{std::string(*name), r.u16(8), r.u16(10), r.u32(16), r.u32(20), r.u32(24), r.u32(42)};
    // Some programs of Windows write them so, against the format.
    std::replace(f.name.begin(), f.name.end(), '\\', '/');
    if (f.name.ends_with('/')) continue;
    if (auto excess = excess_of(f, limits); !excess.empty()) return failure(std::move(excess));
    total += f.bytes;
    files.push_back(std::move(f));
  }
  if (total > limits.total_bytes_max) {
    return failure("its files have " + std::to_string(total) + " bytes, at most " +
                   std::to_string(limits.total_bytes_max) + " are read");
  }
  return zip_reader(archive, std::move(files));
}

raft::expected<std::string, std::string> zip_reader::unpack(const file& f) const {
  const auto damaged = [&f] { return failure(f.name + " is damaged"); };
  if ((f.flags & zip::flag_encrypted) != 0) return failure(f.name + " is encrypted");
  const auto header = part(archive_, f.at, zip::file_header_bytes);
  const record r{header.value_or(std::string_view())};
  if (!header || r.u32(0) != zip::file_signature) return damaged();
  const auto packed = part(
      archive_, std::size_t{f.at} + zip::file_header_bytes + r.u16(26) + r.u16(28), f.packed_bytes);
  if (!packed) return damaged();
  std::optional<std::string> content;
  if (f.method == zip::method_deflated) {
    content = inflated(*packed, f.bytes);
  } else if (f.method != zip::method_stored) {
    return failure(f.name + " is packed in a way that is not known here");
  } else if (f.bytes == f.packed_bytes) {
    content = std::string(*packed);
  }
  if (!content) return damaged();
  const auto* const begin = reinterpret_cast<const Bytef*>(content->data());
  if (crc32(0, begin, static_cast<uInt>(content->size())) != f.checksum) return damaged();
  return std::move(*content);
}

}  // namespace troupe::http
