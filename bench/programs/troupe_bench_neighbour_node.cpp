// troupe-bench-neighbour-node: the server of bench/neighbour, with the kind `tenant`. It uses only
// the public headers of 0.6.0, so that it can be built against that release for a comparison.
//
//   commands   put KEY VALUE     fill COUNT, which writes that many rows
//   queries    get KEY           scan, which counts those rows
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "troupe/processor.hpp"
#include "troupe/server.hpp"

namespace {

using troupe::reply;

constexpr std::size_t row_bytes = 32;

/// Removes the first word from `text`, and returns it.
std::string_view take_word(std::string_view& text) {
  const auto word = text.substr(0, text.find(' '));
  text.remove_prefix(word.size() < text.size() ? word.size() + 1 : word.size());
  return word;
}

class tenant final : public troupe::processor {
 public:
  reply apply(const troupe::command& entry, troupe::state_batch& batch) override {
    auto text = entry.data.view();
    const auto verb = take_word(text);
    if (verb == "put") {
      const auto key = take_word(text);
      batch.put(key, text);
      return reply::ok();
    }
    if (verb != "fill") return reply::refused("use put KEY VALUE or fill COUNT");
    const std::string row(row_bytes, 'r');
    for (int left = std::stoi(std::string(text)); left > 0; --left) {
      batch.put("row/" + std::to_string(left), row);
    }
    return reply::ok();
  }

  [[nodiscard]] reply query(std::string_view text, const troupe::state_view& view) const override {
    const auto verb = take_word(text);
    if (verb == "get") return reply::ok(view.get(text).value_or(""));
    if (verb != "scan") return reply::refused("use get KEY or scan");
    std::size_t rows = 0;
    view.scan("row/", {}, [&rows](std::string_view, std::string_view) {
      ++rows;
      return true;
    });
    return reply::ok(std::to_string(rows));
  }

  /// As in a processor that cannot tell what a query will cost, such as one for SQL.
  [[nodiscard]] bool query_may_scan(std::string_view) const override { return true; }
};

}  // namespace

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): ends the benchmark
  troupe::server server(troupe::without_nacos);
  server.add_kind(
      "tenant", [](const std::string&) { return std::make_shared<tenant>(); }, troupe::text_form{});
  return server.run(argc, argv);
}
