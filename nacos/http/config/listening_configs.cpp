#include "nacos/http/config/listening_configs.hpp"

#include <array>

#include "http/wire/text_forms.hpp"
#include "nacos/config/config_requests.hpp"

namespace troupe::http {

namespace {

constexpr char word_end = '\x02';
constexpr char line_end = '\x01';

/// The words of one line, at most five: one more than a line has.
struct words {
  std::array<std::string_view, 5> word;
  std::size_t count = 0;
};

words split(std::string_view line) {
  words w;
  while (w.count < w.word.size()) {
    const auto end = line.find(word_end);
    w.word[w.count++] = line.substr(0, end);
    if (end == std::string_view::npos) break;
    line.remove_prefix(end + 1);
  }
  return w;
}

}  // namespace

raft::expected<std::vector<config_belief>, std::string> read_beliefs(std::string_view text) {
  std::vector<config_belief> out;
  while (!text.empty()) {
    const auto line = text.substr(0, text.find(line_end));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    const auto [word, count] = split(line);
    if (count != 3 && count != 4) return raft::unexpected(std::string(invalid_listen_text));
    const auto tenant = count == 4 ? word[3] : std::string_view();
    if (auto bad = add_belief(out, {tenant, word[1], word[0]}, word[2])) {
      return raft::unexpected(std::move(bad->text));
    }
  }
  if (out.empty()) return raft::unexpected(std::string(invalid_listen_text));
  return out;
}

std::string decode_listening(std::string_view field) {
  if (field.find(word_end) == std::string_view::npos &&
      field.find("%02") != std::string_view::npos) {
    if (auto decoded = percent_decode(field)) return std::move(*decoded);
  }
  return std::string(field);
}

}  // namespace troupe::http
