// config_archive: configurations as the files of an archive, GROUP/DATAID, with a list of what else
// is known of them, as consoles of Nacos export and import them: .metadata.yml, or in the older
// form .meta.yml. Knows nothing of requests and of who keeps configurations.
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

/// As parameters have them: with commas between them.
std::string tag_list(const processors::config::item& i);

enum class archive_form : std::uint8_t {
  older,  ///< tells nothing but the names of applications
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
  std::vector<described> details_;
};

/// What an archive has of one configuration. `details` has the names of a publication's parameters.
struct archived_config {
  described details;
  const zip_reader::file* file = nullptr;  ///< in the archive's reader
};

struct archived_configs {
  std::vector<archived_config> found;
  std::vector<std::string> unrecognized;  ///< files that are no configurations, and why
};

/// The error is a text for whoever made the archive.
raft::expected<archived_configs, std::string> read_config_archive(const zip_reader& files);

}  // namespace troupe::http
