// link: the stage's end of the protocol in ../stages.py, for one trial. Independent of programs.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>

namespace troupe::generated {

using nlohmann::json;

struct stage_link {
  /// Ends the process at the end of its input.
  static json read() {
    std::string line;
    if (!std::getline(std::cin, line)) std::_Exit(0);
    return json::parse(line);
  }

  void write(const std::string& kind, json members) const {
    members["kind"] = kind;
    members["time"] = clock();
    std::cout << members << '\n';
  }

  json ask(const std::string& kind, json members = json::object()) {
    write(kind, std::move(members));
    std::cout << std::flush;
    return read();
  }

  /// Leaves out what a replay or another replica repeats. A note gets no reply.
  void note(const std::string& run, const std::string& step, const char* what,
            const json& value = {}) {
    const auto text = run + '\n' + step + '\n' + what + (value.is_null() ? "" : value.dump());
    if (!noted.insert(text).second) return;
    write("note", {{"run", run}, {"step", step}, {"what", what}, {"value", value}});
  }

  std::function<std::int64_t()> clock = [] { return 0; };
  bool is_fixed = false;  ///< stands for a deployment that fixes the program's bugs
  std::set<std::string> noted{};
};

}  // namespace troupe::generated
