// Compares the routes that docs/nacos/routes.md lists with those that a node serves.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "tests/http/running_server.hpp"

namespace documented_routes_test {

using namespace troupe::test;

namespace {

using routes = std::set<std::string>;  ///< "GET /nacos/v1/ns/instance"

/// Of the tree that this was built in.
std::string page() {
  const std::filesystem::path name = "docs/nacos/routes.md";
  auto root = std::filesystem::current_path();
  while (!std::filesystem::exists(root / name) && root != root.root_path()) {
    root = root.parent_path();
  }
  std::ifstream in(root / name);
  REQUIRE(in);
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

/// Of rows "| `GET PUT /v1/…`, `/v2/…` | effect |": those that say "none", or the others.
routes documented(bool served) {
  routes all;
  std::istringstream lines(page());
  for (std::string line; std::getline(lines, line);) {
    if (line.rfind("| `", 0) != 0) continue;
    const auto end = line.find("` | ");
    REQUIRE(end != std::string::npos);
    if ((line.compare(end + 4, 4, "none") == 0) == served) continue;
    auto cell = line.substr(3, end - 3);
    std::erase_if(cell, [](char c) { return c == '`' || c == ','; });
    std::istringstream words(cell);
    std::vector<std::string> methods;
    for (std::string word; words >> word;) {
      if (word[0] != '/') {
        methods.push_back(word);
      } else {
        word.insert(0, " /nacos");
        for (const auto& method : methods) all.insert(method + word);
      }
    }
  }
  return all;
}

routes served() {
  routes all;
  for (const auto& [method, path] : running_server().routes()) {
    const bool is_page = path == "/nacos" || path == "/nacos/";
    const bool is_other_name =
        path.find("/ns/ops/") != std::string::npos && path.rfind("/nacos/v3", 0) != 0;
    // What answers GET there answers all methods.
    const bool is_for_all = path.find("/ns/instance/statuses") != std::string::npos;
    if (path.rfind("/nacos", 0) != 0 || is_page || is_other_name) continue;
    all.insert((is_for_all ? "GET" : method) + " " + path);
  }
  return all;
}

std::string without(const routes& these, const routes& those) {
  std::string all;
  for (const auto& r : these) {
    if (those.count(r) == 0) all += r + "\n";
  }
  return all;
}

}  // namespace

TEST_CASE("the page of Nacos's routes names all that are served, and no others") {
  CHECK(without(served(), documented(true)) == "");
  CHECK(without(documented(true), served()) == "");
  for (const auto& r : documented(false)) {
    INFO(r);
    CHECK(served().count(r) == 0);
  }
}

}  // namespace documented_routes_test
