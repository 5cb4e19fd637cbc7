#include "nacos/transfer/zip_reader.hpp"

#include <zip.h>

#include <algorithm>
#include <mutex>
#include <optional>
#include <utility>

namespace troupe::http {

namespace {

// Record signatures and sizes from PKWARE's APPNOTE, section 4.3.
constexpr std::string_view directory_entry_mark = "PK\1\2";
constexpr std::string_view end_record_mark = "PK\5\6";
constexpr std::string_view zip64_locator_mark = "PK\6\7";
constexpr std::size_t end_record_bytes = 22;
constexpr std::size_t zip64_locator_bytes = 20;
/// libzip looks for the end record within about 64 KiB of the end.
constexpr std::size_t searched_tail_bytes = 66'000;

using zip_failure = raft::unexpected<std::string>;

/// False for an end record that cannot belong to this archive, such as that of a stored ZIP file.
bool may_locate_directory(std::string_view archive, std::size_t end_record) {
  if (archive.size() - end_record < end_record_bytes) return false;
  const auto has_mark = [&](std::size_t at, std::string_view mark) {
    return at < archive.size() && archive.substr(at).starts_with(mark);
  };
  const auto number_at = [&](std::size_t offset) {
    std::size_t value = 0;
    for (std::size_t i = 4; i-- > 0;) {
      value = value << 8U | static_cast<unsigned char>(archive[end_record + offset + i]);
    }
    return value;
  };
  const bool is_empty = number_at(12) == 0;
  return is_empty || has_mark(number_at(16), directory_entry_mark) ||
         has_mark(end_record - zip64_locator_bytes, zip64_locator_mark);
}

/// libzip has no limits of its own. It loads the whole directory before it reports its size, and
/// loads and compares one directory for every end record. This rejects both cases beforehand.
std::optional<std::string> reject_unopened(std::string_view archive, const zip_limits& limits) {
  std::size_t entries = 0;
  std::size_t directories = 0;
  for (auto at = archive.find("PK"); at != std::string_view::npos;
       at = archive.find("PK", at + 2)) {
    const auto rest = archive.substr(at);
    if (rest.starts_with(directory_entry_mark)) ++entries;
    if (rest.starts_with(end_record_mark) && rest.size() <= searched_tail_bytes &&
        may_locate_directory(archive, at)) {
      ++directories;
    }
  }
  if (directories == 0) return "not a ZIP archive, or truncated";
  if (directories > 1) return "the archive has more than one directory";
  if (entries > limits.files_max) {
    return "the archive has " + std::to_string(entries) + " files; the limit is " +
           std::to_string(limits.files_max);
  }
  return std::nullopt;
}

std::optional<std::string> reject_file(const std::string& name, const zip_stat_t& entry,
                                       const zip_limits& limits) {
  if (entry.size > limits.file_bytes_max) {
    return name + " has " + std::to_string(entry.size) + " bytes; the limit is " +
           std::to_string(limits.file_bytes_max);
  }
  if (limits.exceeds_ratio(entry.size, entry.comp_size)) {
    return name + " unpacks to more than " + std::to_string(limits.ratio_max) +
           " times its compressed size";
  }
  return std::nullopt;
}

raft::expected<zip_t*, std::string> open_with_libzip(std::string_view archive) {
  zip_error_t error;
  zip_error_init(&error);
  auto* source = zip_source_buffer_create(archive.data(), archive.size(), 0, &error);
  auto* zip = source != nullptr ? zip_open_from_source(source, ZIP_RDONLY, &error) : nullptr;
  const std::string cause = zip_error_strerror(&error);
  zip_error_fini(&error);
  if (zip != nullptr) return zip;  // it owns the source now
  zip_source_free(source);
  return zip_failure("cannot open the archive: " + cause);
}

}  // namespace

struct zip_reader::handle {
  std::unique_ptr<zip_t, decltype(&zip_discard)> zip{nullptr, zip_discard};
  std::mutex mutex;  ///< a zip_t is not thread-safe
};

raft::expected<zip_reader, std::string> zip_reader::open(std::string_view archive,
                                                         const zip_limits& limits) {
  if (auto why = reject_unopened(archive, limits)) return zip_failure(std::move(*why));
  zip_reader reader;
  reader.handle_ = std::make_shared<handle>();
  const auto zip = open_with_libzip(archive);
  if (!zip) return zip_failure(zip.error());
  reader.handle_->zip.reset(*zip);

  std::size_t total_bytes = 0;
  std::size_t unclaimed_bytes = archive.size();
  const auto entries = static_cast<std::size_t>(zip_get_num_entries(*zip, 0));
  for (std::size_t i = 0; i < entries; ++i) {
    zip_stat_t entry;
    if (zip_stat_index(*zip, i, ZIP_FL_ENC_RAW, &entry) != 0) {
      return zip_failure(zip_strerror(*zip));
    }
    std::string name = entry.name;
    // Some Windows programs write backslashes, although the format forbids them.
    std::replace(name.begin(), name.end(), '\\', '/');
    if (name.ends_with('/')) continue;
    if (auto why = reject_file(name, entry, limits)) return zip_failure(std::move(*why));
    // Files that share their compressed data would multiply the time to unpack the archive.
    if (entry.comp_size > unclaimed_bytes) {
      return zip_failure(name + " overlaps other files or the end of the archive");
    }
    unclaimed_bytes -= entry.comp_size;
    total_bytes += entry.size;
    const auto* const comment = zip_file_get_comment(*zip, i, nullptr, ZIP_FL_ENC_RAW);
    reader.files_.push_back({std::move(name), entry.size, i, comment != nullptr ? comment : ""});
  }
  if (total_bytes > limits.total_bytes_max) {
    return zip_failure("the archive unpacks to " + std::to_string(total_bytes) +
                       " bytes; the limit is " + std::to_string(limits.total_bytes_max));
  }
  return reader;
}

raft::expected<std::string, std::string> zip_reader::unpack(const file& f) const {
  const auto failed = [&f](const char* cause) {
    return zip_failure("cannot unpack " + f.name + ": " + cause);
  };
  const std::lock_guard lock(handle_->mutex);
  auto* zip = handle_->zip.get();
  zip_stat_t entry;
  if (zip_stat_index(zip, f.index, ZIP_FL_ENC_RAW, &entry) != 0) return failed(zip_strerror(zip));
  if (entry.encryption_method != ZIP_EM_NONE) return failed("it is encrypted");
  // Other methods need far more time and memory, and depend on how libzip was built.
  if (entry.comp_method != ZIP_CM_STORE && entry.comp_method != ZIP_CM_DEFLATE) {
    return failed("unsupported compression method; use deflate");
  }
  const std::unique_ptr<zip_file_t, decltype(&zip_fclose)> in(zip_fopen_index(zip, f.index, 0),
                                                              zip_fclose);
  if (!in) return failed(zip_strerror(zip));
  std::string content(f.bytes, '\0');
  const auto read = zip_fread(in.get(), content.data(), content.size());
  // libzip verifies the checksum only when a read reaches the end of the file.
  char extra = 0;
  const auto read_extra = zip_fread(in.get(), &extra, 1);
  if (read < 0 || read_extra < 0) return failed(zip_file_strerror(in.get()));
  if (std::cmp_not_equal(read, f.bytes) || read_extra != 0) {
    return failed("its size differs from the directory entry");
  }
  return content;
}

}  // namespace troupe::http
