// Archives from other programs, including corrupt and oversized ones.
#include <catch2/catch.hpp>
#include <random>

#include "http/wire/text_forms.hpp"
#include "nacos/transfer/zip_packing.hpp"
#include "nacos/transfer/zip_reader.hpp"

namespace zip_test {

using namespace troupe::http;

namespace {

constexpr zip_limits limits{10, 4U << 20U, 6U << 20U, 200};
constexpr std::uint64_t now_ms = 1'700'000'000'000;

std::string archive_of(std::vector<packed_file> files) {
  return pack_zip(std::move(files), now_ms).value();
}

std::string refusal_of(const std::string& archive, const zip_limits& l = limits) {
  const auto opened = zip_reader::open(archive, l);
  if (!opened) return opened.error();
  for (const auto& f : opened->files()) {
    if (const auto content = opened->unpack(f); !content) return content.error();
  }
  return {};
}

/// Made by Python's zipfile: "G/a" stored, "G/b" deflated, and a comment.
const std::string by_python =
    "UEsDBBQAAAAAAAAAIQCGphA2BQAAAAUAAAADAAAARy9haGVsbG9QSwMEFAAAAAgAAAAhAGR6cK8GAAAAZAAAAAMAAABH"
    "L2JLTKQ9AABQSwECFAMUAAAAAAAAACEAhqYQNgUAAAAFAAAAAwAAAAAAAAAAAAAAgAEAAAAARy9hUEsBAhQDFAAAAAgA"
    "AAAhAGR6cK8GAAAAZAAAAAMAAAAAAAAAAAAAAIABJgAAAEcvYlBLBQYAAAAAAgACAGIAAABNAAAAAgBoaQ==";

}  // namespace

TEST_CASE("packed files unpack unchanged, including empty and incompressible ones") {
  std::string noise;
  std::uint32_t state = 1;
  for (int i = 0; i < 10'000; ++i) {
    state = state * 1'664'525U + 1'013'904'223U;
    noise.push_back(static_cast<char>(state >> 24U));
  }
  const std::vector<packed_file> files{{"G/a", "hello", "a: \xe7\xbb\x84\n"},
                                       {"G/empty", ""},
                                       {"\xe7\xbb\x84/b", std::string(100'000, 'a')},
                                       {"G/noise", noise}};
  const auto archive = archive_of(files);
  const auto opened = zip_reader::open(archive, limits);
  REQUIRE(opened);
  REQUIRE(opened->files().size() == files.size());
  for (std::size_t i = 0; i < files.size(); ++i) {
    CHECK(opened->files()[i].name == files[i].name);
    CHECK(opened->files()[i].comment == files[i].comment);
    CHECK(*opened->unpack(opened->files()[i]) == files[i].content);
  }
}

TEST_CASE("only a file that would exceed the reader's ratio is left uncompressed") {
  const std::string large(2U << 20U, 'a');
  const auto archive =
      pack_zip({{"large", large}, {"small", std::string(1U << 20U, 'b')}}, now_ms, limits.ratio_max)
          .value();
  CHECK(archive.size() < large.size() + 10'000);
  const auto opened = zip_reader::open(archive, limits);
  REQUIRE(opened);
  CHECK((opened->unpack(opened->files().at(0)).value() == large));
}

TEST_CASE("packing fails for a repeated name, and for a comment that the format cannot hold") {
  CHECK_FALSE(pack_zip({{"a", "1"}, {"a", "2"}}, now_ms));
  CHECK(pack_zip({{"a", "1", std::string(zip_comment_bytes_max, 'c')}}, now_ms));
  CHECK_FALSE(pack_zip({{"a", "1", std::string(zip_comment_bytes_max + 1, 'c')}}, now_ms));
}

TEST_CASE("archives from other programs are read, with backslashes, folders and comments") {
  const auto archive = *base64_decode(by_python);
  const auto opened = zip_reader::open(archive, limits);
  REQUIRE(opened);
  REQUIRE(opened->files().size() == 2);
  CHECK(*opened->unpack(opened->files()[0]) == "hello");
  CHECK(*opened->unpack(opened->files()[1]) == std::string(100, 'a'));
  const auto windows = archive_of({{"G\\", ""}, {"G\\a", "1"}});
  const auto read = zip_reader::open(windows, limits);
  REQUIRE(read);
  REQUIRE(read->files().size() == 1);
  CHECK(read->files()[0].name == "G/a");
}

TEST_CASE("an archive that exceeds a limit is rejected before it is unpacked") {
  CHECK(refusal_of(archive_of({{"a", std::string((4U << 20U) + 1, 'a')}}))
            .find("the limit is 4194304") != std::string::npos);
  CHECK(refusal_of(archive_of({{"a", std::string(3U << 20U, 'a')}})).find("more than 200 times") !=
        std::string::npos);
  auto generous = limits;
  generous.ratio_max = 10'000;
  const auto three = archive_of(
      {{"a", std::string(3U << 20U, 'a')}, {"b", std::string(3U << 20U, 'a')}, {"c", "1"}});
  CHECK(refusal_of(three, generous).find("the archive unpacks to 6291457 bytes") == 0);
  generous.files_max = 2;
  CHECK(refusal_of(three, generous).find("the archive has 3 files") == 0);
}

TEST_CASE("a truncated or corrupt archive is rejected, unless its contents are intact") {
  const auto good = archive_of({{"G/a", "hello"}, {"G/b", std::string(1'000, 'a')}});
  for (std::size_t cut = 0; cut < good.size(); ++cut) {
    CHECK_FALSE(refusal_of(good.substr(0, cut)).empty());
  }
  // A changed date or attribute is harmless, and no checksum covers a name.
  for (std::size_t at = 0; at < good.size(); ++at) {
    for (const char other : {'\0', '\x7f', '\xff'}) {
      auto bad = good;
      bad[at] = other;
      if (!refusal_of(bad).empty()) continue;
      CAPTURE(at, int{other});
      const auto opened = zip_reader::open(bad, limits).value();
      std::vector<std::string> contents;
      for (const auto& f : opened.files()) contents.push_back(opened.unpack(f).value());
      CHECK(contents == std::vector<std::string>{"hello", std::string(1'000, 'a')});
    }
  }
}

TEST_CASE("a file that cannot be unpacked is reported with its name and the cause") {
  const auto good = archive_of({{"G/a", std::string(1'000, 'a')}});
  const auto with_entry_byte = [&good](std::size_t offset, char value) {
    auto bad = good;
    bad[good.find("PK\1\2") + offset] = value;
    return refusal_of(bad);
  };
  CHECK(with_entry_byte(8, 1) == "cannot unpack G/a: it is encrypted");
  CHECK_THAT(with_entry_byte(10, 12), Catch::Contains("unsupported compression method"));
  CHECK(with_entry_byte(16, 0) == "cannot unpack G/a: CRC error");
  CHECK_THAT(with_entry_byte(22, 1), Catch::StartsWith("G/a overlaps"));
  // The directory understates or overstates the size.
  CHECK_THAT(with_entry_byte(25, 0), Catch::StartsWith("cannot unpack G/a: "));
  CHECK_THAT(with_entry_byte(25, 9), Catch::StartsWith("cannot unpack G/a: "));
}

TEST_CASE("a second directory is rejected, but a file may itself be an archive") {
  const auto good = archive_of({{"G/a", "hello"}});
  const auto end_record = good.substr(good.size() - 22);
  CHECK(refusal_of(good + end_record) == "the archive has more than one directory");
  // Noise keeps the inner archive from being compressed.
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed)
  std::string noise(60'000, '\0');
  for (auto& c : noise) c = static_cast<char>(random());
  const auto outer = archive_of({{"G/inner.zip", archive_of({{"a", noise}})}});
  REQUIRE(outer.find("PK\5\6") != outer.rfind("PK\5\6"));
  CHECK(refusal_of(outer).empty());
  CHECK(refusal_of(archive_of({})).empty());
}

}  // namespace zip_test
