// config_archive: the archive layout that Nacos consoles export and import: one file GROUP/DATAID
// per configuration, and a metadata file, .metadata.yml or the older .meta.yml. Independent of
// requests and of where configurations are stored.
//
// `exportV2=true` and Nacos 3 write .metadata.yml, with each group, data id, type, description,
// application and tags. `export=true` writes .meta.yml, with GROUP.NAME~EXTENSION.app=APPLICATION,
// and the other details in each file's ZIP comment, which repacking loses. Without either file, the
// type follows the extension.
//
// The metadata is UTF-8, and may have a byte order mark and CRLF. Contents are stored byte for
// byte. A data id "cipher-…" is rejected unless its metadata has `encryptedDataKey`, which is empty
// if it is not encrypted. An export fails beyond the import's limits.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "nacos/state/configuration/configuration_messages.hpp"
#include "nacos/transfer/metadata_list.hpp"
#include "nacos/transfer/zip_packing.hpp"
#include "nacos/transfer/zip_reader.hpp"
#include "raft/expected.hpp"

namespace troupe::http {

/// The tags separated by commas, as in request parameters.
std::string tag_list(const processors::config::item& i);

/// Whether Nacos and its clients would pass the configuration to an encryption plugin.
bool is_named_encrypted(std::string_view data_id);

enum class archive_form : std::uint8_t {
  /// Its metadata file holds only application names. Each file has its details in its ZIP comment,
  /// which Nacos ignores.
  older,
  newer,
};

class config_archive_writer {
 public:
  config_archive_writer(archive_form form, std::uint64_t time_ms)
      : form_(form), time_ms_(time_ms) {}

  void add(const processors::config::item& i, std::string_view content);
  /// Of the files so far, which stay uncompressed until finish().
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Do not call this on a socket thread. The error is a message for the user.
  raft::expected<std::string, std::string> finish() &&;

 private:
  const archive_form form_;
  const std::uint64_t time_ms_;
  std::vector<packed_file> files_;
  std::size_t bytes_ = 0;
  std::vector<metadata_item> details_;  ///< for the newer metadata file
  std::string older_lines_;
  std::string error_;
};

/// One configuration in an archive. The keys of `details` are those of .metadata.yml.
struct archived_config {
  metadata_item details;
  const zip_reader::file* file = nullptr;  ///< owned by the archive's reader
};

struct archived_configs {
  std::vector<archived_config> found;
  std::vector<std::string> unrecognized;  ///< files that are not configurations, with the reason
};

/// The error is a message for the user.
raft::expected<archived_configs, std::string> read_config_archive(const zip_reader& files);

}  // namespace troupe::http
