// config_archive: the archive layout that Nacos consoles export and import: one file GROUP/DATAID
// per configuration, and a metadata file, .metadata.yml or the older .meta.yml. Independent of
// requests and of where configurations are stored.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "nacos/state/configuration/configuration_messages.hpp"
#include "nacos/transfer/metadata_list.hpp"
#include "nacos/transfer/zip_reader.hpp"
#include "nacos/transfer/zip_writer.hpp"
#include "raft/expected.hpp"

namespace troupe::http {

/// The tags separated by commas, as in request parameters.
std::string tag_list(const processors::config::item& i);

enum class archive_form : std::uint8_t {
  older,  ///< contains only application names
  newer,
};

class config_archive_writer {
 public:
  config_archive_writer(archive_form form, std::uint64_t time_ms) : form_(form), files_(time_ms) {}

  void add(const processors::config::item& i, std::string_view content);
  [[nodiscard]] std::size_t bytes() const { return files_.bytes(); }
  std::string finish() &&;

 private:
  const archive_form form_;
  zip_writer files_;
  std::vector<metadata_item> details_;
};

/// One configuration in an archive. The keys of `details` are the publish parameter names.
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
