// Archives as other programs write and damage them.
#include <catch2/catch.hpp>

#include "http/wire/text_forms.hpp"
#include "nacos/transfer/zip_reader.hpp"
#include "nacos/transfer/zip_writer.hpp"

namespace zip_test {

using namespace troupe::http;

namespace {

constexpr zip_limits limits{10, 4U << 20U, 6U << 20U, 200};
constexpr std::uint64_t now_ms = 1'700'000'000'000;

std::string archive_of(const std::vector<std::pair<std::string, std::string>>& files) {
  zip_writer w(now_ms);
  for (const auto& [name, content] : files) w.add(name, content);
  return std::move(w).finish();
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

TEST_CASE("what was packed is unpacked to the same, also nothing and what cannot be packed") {
  std::string noise;
  std::uint32_t state = 1;
  for (int i = 0; i < 10'000; ++i) {
    state = state * 1'664'525U + 1'013'904'223U;
    noise.push_back(static_cast<char>(state >> 24U));
  }
  const std::vector<std::pair<std::string, std::string>> files{
      {"G/a", "hello"},
      {"G/empty", ""},
      {"\xe7\xbb\x84/b", std::string(100'000, 'a')},
      {"G/noise", noise}};
  const auto archive = archive_of(files);
  const auto opened = zip_reader::open(archive, limits);
  REQUIRE(opened);
  REQUIRE(opened->files().size() == files.size());
  for (std::size_t i = 0; i < files.size(); ++i) {
    CHECK(opened->files()[i].name == files[i].first);
    CHECK(*opened->unpack(opened->files()[i]) == files[i].second);
  }
}

TEST_CASE("archives of other programs are read, with backslashes, folders and comments") {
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

TEST_CASE("an archive that would unpack to more than is allowed is refused before it does") {
  CHECK(refusal_of(archive_of({{"a", std::string((4U << 20U) + 1, 'a')}}))
            .find("at most 4194304 are read") != std::string::npos);
  CHECK(refusal_of(archive_of({{"a", std::string(3U << 20U, 'a')}}))
            .find("more than 200 times its length") != std::string::npos);
  auto patient = limits;
  patient.ratio_max = 10'000;
  const auto three = archive_of(
      {{"a", std::string(3U << 20U, 'a')}, {"b", std::string(3U << 20U, 'a')}, {"c", "1"}});
  CHECK(refusal_of(three, patient).find("its files have 6291457 bytes") == 0);
  patient.files_max = 2;
  CHECK(refusal_of(three, patient).find("it has 3 files") == 0);
}

TEST_CASE("a damaged archive is refused, wherever it was cut or changed") {
  const auto good = archive_of({{"G/a", "hello"}, {"G/b", std::string(1'000, 'a')}});
  for (std::size_t cut = 0; cut < good.size(); ++cut) {
    CHECK_FALSE(refusal_of(good.substr(0, cut)).empty());
  }
  int noticed = 0;
  for (std::size_t at = 0; at < good.size(); ++at) {
    for (const char other : {'\0', '\x7f', '\xff'}) {
      auto bad = good;
      bad[at] = other;
      noticed += refusal_of(bad).empty() ? 0 : 1;
    }
  }
  CHECK(noticed > 100);
}

}  // namespace zip_test
