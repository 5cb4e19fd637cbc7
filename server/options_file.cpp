#include "server/options_file.hpp"

#include <optional>

#include "codec/saved_text.hpp"

namespace troupe::apps {
namespace {

constexpr std::string_view blanks = " \t";

raft::unexpected<file_fault> fault_at(std::size_t line, std::string reason) {
  return raft::unexpected<file_fault>({line, std::move(reason)});
}

/// Reads through the text of a file and tracks the line number.
class reader {
 public:
  explicit reader(std::string text) : text_(std::move(text)) {}

  [[nodiscard]] bool is_at_end() const { return at_ >= text_.size(); }
  [[nodiscard]] std::size_t line() const { return line_; }
  [[nodiscard]] char next() const { return is_at_end() ? '\n' : text_[at_]; }
  [[nodiscard]] bool is_at_line_end() const { return next() == '\n'; }
  [[nodiscard]] bool is_at_comment() const { return next() == '#' || next() == ';'; }

  char take() {
    const char c = next();
    if (c == '\n') ++line_;
    ++at_;
    return c;
  }
  void skip_blanks() {
    while (blanks.find(next()) != std::string_view::npos) take();
  }
  void skip_line() {
    while (!is_at_line_end()) take();
    take();
  }
  /// Skips what may appear between list elements: blanks, comments and line endings.
  void skip_space() {
    for (skip_blanks(); !is_at_end() && (is_at_line_end() || next() == '#'); skip_blanks()) {
      skip_line();
    }
  }

  /// Up to one of `ends`, the end of the line or a comment, without blanks around it.
  std::string take_words(std::string_view ends) {
    std::string words;
    while (!is_at_line_end() && next() != '#' && ends.find(next()) == std::string_view::npos) {
      words += take();
    }
    const auto last = words.find_last_not_of(blanks);
    return words.substr(0, last == std::string::npos ? 0 : last + 1);
  }

  /// Empty if the line ends before the closing quote.
  std::optional<std::string> take_quoted() {
    const char quote = take();
    std::string words;
    while (!is_at_line_end() && next() != quote) words += take();
    if (is_at_line_end()) return std::nullopt;
    take();
    return words;
  }
  [[nodiscard]] bool is_at_quote() const { return next() == '"' || next() == '\''; }

 private:
  const std::string text_;
  std::size_t at_ = 0;
  std::size_t line_ = 1;
};

using text_or_fault = raft::expected<std::string, file_fault>;

text_or_fault read_element(reader& in, std::string_view ends) {
  if (!in.is_at_quote()) return in.take_words(ends);
  const auto line = in.line();
  auto words = in.take_quoted();
  if (!words) return fault_at(line, "the closing quote is missing in this line");
  return *std::move(words);
}

text_or_fault read_list(reader& in) {
  const auto line = in.line();
  in.take();
  std::string all;
  for (in.skip_space(); in.next() != ']'; in.skip_space()) {
    if (in.is_at_end()) return fault_at(line, "the list is not closed; add ]");
    auto element = read_element(in, ",]");
    if (!element) return element;
    if (!all.empty()) all += ',';
    all += *element;
    in.skip_space();
    if (in.next() == ',') in.take();
  }
  in.take();
  return all;
}

text_or_fault read_value(reader& in) {
  in.skip_blanks();
  if (in.next() == '[') {
    const auto line = in.line();
    auto list = read_list(in);
    // An IPv6 address begins like a list: [::1]:8101.
    if (!list || in.is_at_line_end() || in.next() != ':' || line != in.line()) return list;
    return '[' + *list + ']' + in.take_words({});
  }
  const auto line = in.line();
  const bool is_quoted = in.is_at_quote();
  auto value = read_element(in, {});
  in.skip_blanks();
  if (value && is_quoted && !in.is_at_line_end() && !in.is_at_comment()) {
    return fault_at(line, "text follows the closing quote; quote the whole value");
  }
  return value;
}

}  // namespace

raft::expected<std::vector<file_line>, file_fault> read_lines(std::string_view text) {
  reader in(codec::with_plain_line_ends(text));
  std::vector<file_line> lines;
  for (in.skip_blanks(); !in.is_at_end(); in.skip_blanks()) {
    if (in.is_at_line_end() || in.is_at_comment()) {
      in.skip_line();
      continue;
    }
    file_line found{in.line(), {}, "true"};
    auto name = read_element(in, "=:");
    if (!name) return raft::unexpected<file_fault>(name.error());
    found.name = *std::move(name);
    in.skip_blanks();
    if (in.next() == '=' || in.next() == ':') {
      in.take();
      auto value = read_value(in);
      if (!value) return raft::unexpected<file_fault>(value.error());
      found.text = *std::move(value);
    }
    in.skip_line();
    lines.push_back(std::move(found));
  }
  return lines;
}

}  // namespace troupe::apps
