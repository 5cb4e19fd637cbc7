// The endpoint lists of tests/sdk/access_cases.json, which the SDKs read in the same way.
#include "apps/ctl/endpoints.hpp"

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "codec/address.hpp"
#include "codec/saved_text.hpp"

namespace endpoints_test {

using namespace troupe;

TEST_CASE("troupectl reads endpoints as the shared table says") {
  const std::filesystem::path name = "tests/sdk/access_cases.json";
  auto root = std::filesystem::current_path();
  while (!std::filesystem::exists(root / name) && root != root.root_path()) {
    root = root.parent_path();
  }
  const auto table = nlohmann::json::parse(std::ifstream(root / name));
  for (const auto& row : table.at("endpoints")) {
    INFO(row);
    const auto given = codec::decode_variable(row.at("given").get<std::string>()).text;
    const auto endpoints = apps::read_endpoints(given, row.value("tls", false));
    nlohmann::json nodes;
    for (const auto& each : endpoints ? *endpoints : std::vector<std::string>{}) {
      const bool has_tls = each.starts_with(apps::tls_scheme);
      const auto at = codec::split_address(each.substr(has_tls ? apps::tls_scheme.size() : 0));
      nodes.push_back((has_tls ? "https://" : "http://") +
                      codec::join_address(at.value().host, at.value().port));
    }
    CHECK(nodes.dump() == row.at("nodes").dump());
  }
}

}  // namespace endpoints_test
