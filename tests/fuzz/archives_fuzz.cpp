// Imported configuration archives and their metadata list. An input that does not start with "PK"
// is a list.
#include "nacos/transfer/metadata_list.hpp"
#include "nacos/transfer/zip_reader.hpp"
#include "tests/fuzz/demands.hpp"

using namespace troupe;

namespace {

constexpr http::zip_limits limits{100, 1U << 20U, 4U << 20U, 200};

void check_list(std::string_view text) {
  const auto read = http::read_metadata_list(text);
  if (!read) return fuzz::demand(read.error().rfind("line ", 0) == 0, "an error names its line");
  const auto again = http::read_metadata_list(http::write_metadata_list(*read));
  fuzz::demand(again && again->size() == read->size(), "what was read can be written", text);
}

void check_archive(std::string_view bytes) {
  const auto archive = http::zip_reader::open(bytes, limits);
  if (!archive) return fuzz::demand(!archive.error().empty(), "an error has a cause");
  for (const auto& f : archive->files()) {
    const auto content = archive->unpack(f);
    fuzz::demand(!content || content->size() == f.bytes, "a file has its stated size", f.name);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto input = fuzz::view_of(data, size);
  const bool is_archive = input.starts_with("PK");
  is_archive ? check_archive(input) : check_list(input);
  return 0;
}
