#include "nacos/transfer/zip_packing.hpp"

#include <zip.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <optional>
#include <utility>

#include "nacos/transfer/zip_reader.hpp"

namespace troupe::http {

namespace {

/// zlib's default. That of libzip is 9, which is much slower.
constexpr zip_uint32_t deflate_level = 6;

/// Opens the archive in `buffer`, and writes it if `edit` returns true. Returns the error, if any.
template <class Edit>
std::optional<std::string> edit_zip(zip_source_t* buffer, int flags, const Edit& edit) {
  zip_t* const zip = zip_open_from_source(buffer, flags, nullptr);
  if (zip == nullptr) return "cannot open the new archive";
  zip_source_keep(buffer);  // closing the archive releases one reference
  if (edit(zip) && zip_close(zip) == 0) return std::nullopt;
  auto error = std::string("cannot write the archive: ") + zip_strerror(zip);
  zip_discard(zip);
  return error;
}

/// libzip reads the content only when the archive is closed.
bool add_to_zip(zip_t* zip, const packed_file& file, std::time_t time) {
  if (file.comment.size() > zip_comment_bytes_max) {
    zip_error_set(zip_get_error(zip), ZIP_ER_INVAL, 0);
    return false;
  }
  auto* const content = zip_source_buffer(zip, file.content.data(), file.content.size(), 0);
  if (content == nullptr) return false;
  const auto added = zip_file_add(zip, file.name.c_str(), content, 0);
  if (added < 0) {
    zip_source_free(content);
    return false;
  }
  const auto index = static_cast<zip_uint64_t>(added);
  // With libzip's default attributes, unzip would make the files writable for all users.
  return zip_file_set_external_attributes(zip, index, 0, ZIP_OPSYS_DOS, 0) == 0 &&
         zip_set_file_compression(zip, index, ZIP_CM_DEFLATE, deflate_level) == 0 &&
         zip_file_set_mtime(zip, index, time, 0) == 0 &&
         zip_file_set_comment(zip, index, file.comment.data(),
                              static_cast<zip_uint16_t>(file.comment.size()), 0) == 0;
}

bool store_beyond_ratio(zip_t* zip, const zip_limits& limits) {
  const auto entries = static_cast<zip_uint64_t>(zip_get_num_entries(zip, 0));
  for (zip_uint64_t i = 0; i < entries; ++i) {
    zip_stat_t entry;
    if (zip_stat_index(zip, i, ZIP_FL_ENC_RAW, &entry) != 0) return false;
    if (!limits.exceeds_ratio(entry.size, entry.comp_size)) continue;
    if (zip_set_file_compression(zip, i, ZIP_CM_STORE, 0) != 0) return false;
  }
  return true;
}

std::optional<std::string> bytes_of_source(zip_source_t* buffer) {
  zip_stat_t about;
  if (zip_source_stat(buffer, &about) != 0 || zip_source_open(buffer) != 0) return std::nullopt;
  std::string bytes(about.size, '\0');
  const auto read = zip_source_read(buffer, bytes.data(), bytes.size());
  zip_source_close(buffer);
  if (std::cmp_not_equal(read, bytes.size())) return std::nullopt;
  return bytes;
}

}  // namespace

raft::expected<std::string, std::string> pack_zip(std::vector<packed_file> files,
                                                  std::uint64_t time_ms, std::size_t ratio_max) {
  // libzip writes nothing for an empty archive, which consists of the 22 bytes of its end record.
  if (files.empty()) return "PK\5\6" + std::string(18, '\0');
  const std::unique_ptr<zip_source_t, decltype(&zip_source_free)> buffer(
      zip_source_buffer_create(nullptr, 0, 0, nullptr), zip_source_free);
  const auto time = static_cast<std::time_t>(time_ms / 1'000);
  auto error = edit_zip(buffer.get(), ZIP_TRUNCATE, [&](zip_t* zip) {
    return std::ranges::all_of(files, [&](const auto& f) { return add_to_zip(zip, f, time); });
  });
  if (error) return raft::unexpected(std::move(*error));
  files.clear();  // frees the contents before the archive is copied
  error = edit_zip(buffer.get(), 0,
                   [&](zip_t* zip) { return store_beyond_ratio(zip, {.ratio_max = ratio_max}); });
  if (error) return raft::unexpected(std::move(*error));
  auto archive = bytes_of_source(buffer.get());
  if (!archive) return raft::unexpected<std::string>("cannot read the new archive");
  return std::move(*archive);
}

}  // namespace troupe::http
