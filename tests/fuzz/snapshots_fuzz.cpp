// The parts in which a snapshot travels, the manifest that its directory begins with, and the
// header of a backup.
#include <algorithm>

#include "codec/backup_format.hpp"
#include "codec/big_endian.hpp"
#include "codec/checksum.hpp"
#include "codec/snapshot_codec.hpp"
#include "persistence/sealed_record.hpp"
#include "persistence/snapshot.hpp"
#include "tests/fuzz/demands.hpp"
#include "tests/fuzz/forms.hpp"

using namespace troupe;

namespace {

// On disk, so that it will not change; without it no mutated manifest would be read.
constexpr std::string_view manifest_seal = "troupe snapshot 1";

void check_manifest(std::string_view record) {
  const auto refused = [](const auto& result) {
    fuzz::demand(result.error().code() == persistence::status_code::corrupt,
                 "what is refused counts as damaged", result.error().message());
    fuzz::demand_named(result.error().message());
  };
  const bool accepted = fuzz::demand_survival(record, persistence::decode_manifest,
                                              persistence::encode_manifest, refused);
  if (!accepted) return;
  const auto manifest = persistence::decode_manifest(record);
  fuzz::demand(manifest->files.size() <= persistence::snapshot_files_max, "files are counted");
  for (const auto& file : manifest->files) {
    // Names become paths below the snapshot's directory.
    fuzz::demand(!file.name.empty() && file.name.front() != '.' &&
                     file.name.find('/') == std::string::npos &&
                     file.name.find('\0') == std::string::npos && file.name != "manifest",
                 "a file's name stays within its directory", file.name);
  }
}

auto read_backup_head(std::string_view file) {
  return codec::backup_reader([&file](std::size_t bytes) {
           const auto piece = file.substr(0, bytes);
           file.remove_prefix(piece.size());
           return std::string(piece);
         })
      .begin();
}

/// In a frame with a valid checksum, or no mutated header would be read.
void check_backup_head(std::string_view body) {
  auto frame = "b" + std::string(sizeof(std::uint32_t), '\0') + std::string(body);
  codec::store_big_endian(static_cast<std::uint32_t>(body.size()), &frame[1]);
  std::string sum(sizeof(std::uint64_t), '\0');
  codec::store_big_endian(codec::checksum64(sum, frame), sum.data());
  frame += sum;
  for (const char format : {'\2', '\3', '\4', '\5'}) {
    const auto head = read_backup_head("TROUPEBK" + std::string{0, 0, 0, format} + frame);
    if (!head) continue;
    const auto again = read_backup_head(codec::backup_writer().begin(*head));
    fuzz::demand(again && *again == *head, "a header is equal after it was written and read");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const auto [form, rest] = fuzz::split_form<fuzz::snapshot_form>(fuzz::view_of(data, size));
  switch (form) {
    case fuzz::snapshot_form::part:
      fuzz::demand_form(
          rest, [](std::string_view record) { return codec::decode_part(fuzz::borrowed(record)); },
          codec::encode_part);
      break;
    case fuzz::snapshot_form::manifest:
      check_manifest(rest);
      break;
    case fuzz::snapshot_form::backup_head:
      check_backup_head(rest);
      break;
    default:
      check_manifest(persistence::seal(manifest_seal, std::string(rest)));
  }
  return 0;
}
