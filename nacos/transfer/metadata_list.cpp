#include "nacos/transfer/metadata_list.hpp"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

constexpr std::string_view list_name = "metadata:";
constexpr std::string_view empty_list = "metadata: []";
constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";

void append_utf8(std::string& out, std::uint32_t point) {
  const auto put = [&out](std::uint32_t byte) { out.push_back(static_cast<char>(byte)); };
  if (point < 0x80) return put(point);
  if (point < 0x800) {
    put(0xc0U | point >> 6U);
  } else if (point < 0x10000) {
    put(0xe0U | point >> 12U);
    put(0x80U | (point >> 6U & 0x3fU));
  } else {
    put(0xf0U | (point >> 18U & 7U));
    put(0x80U | (point >> 12U & 0x3fU));
    put(0x80U | (point >> 6U & 0x3fU));
  }
  put(0x80U | (point & 0x3fU));
}

std::size_t indent_of(std::string_view line) {
  return std::min(line.find_first_not_of(' '), line.size());
}

/// What fields are called: "dataId", "config_tags".
bool is_plain(std::string_view name) {
  const auto is_of_names = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.';
  };
  return !name.empty() && std::all_of(name.begin(), name.end(), is_of_names);
}

class metadata_reader {
 public:
  explicit metadata_reader(std::string_view yaml) : rest_(yaml) {
    if (rest_.starts_with(byte_order_mark)) rest_.remove_prefix(byte_order_mark.size());
  }

  raft::expected<std::vector<described>, std::string> read() {
    bool is_in_list = false;
    for (auto line = next_line(); line && !fault_; line = next_line()) {
      const auto text = trimmed(*line);
      if (text.empty() || text.starts_with('#') || text == "---") continue;
      if (!is_in_list) {
        is_in_list = text == list_name || text == empty_list;
        if (!is_in_list) fail("expected " + std::string(list_name));
        continue;
      }
      take_field(*line);
    }
    if (fault_) return raft::unexpected(*fault_);
    std::erase_if(items_, [](const described& item) { return item.empty(); });
    return std::move(items_);
  }

 private:
  std::optional<std::string_view> next_line() {
    if (rest_.empty()) return std::nullopt;
    const auto end = rest_.find('\n');
    auto line = rest_.substr(0, end);
    rest_.remove_prefix(end == std::string_view::npos ? rest_.size() : end + 1);
    if (line.ends_with('\r')) line.remove_suffix(1);
    ++number_;
    return line;
  }

  void fail(const std::string& why) {
    if (!fault_) fault_ = "line " + std::to_string(number_) + ": " + why;
  }

  /// `  name: value`, or the first of an item behind `- `.
  void take_field(std::string_view line) {
    auto indent = indent_of(line);
    auto text = line.substr(indent);
    if (text == "-" || text.starts_with("- ")) {
      items_.emplace_back();
      const auto after = indent_of(text.substr(1)) + 1;
      indent += after;
      text = text.substr(std::min(after, text.size()));
      if (trimmed(text).empty()) return;
    }
    const auto colon = text.find(':');
    const auto name = trimmed(text.substr(0, std::min(colon, text.size())));
    if (items_.empty() || colon == std::string_view::npos || !is_plain(name)) {
      return fail("expected a name and a value");
    }
    if (auto value = take_value(trimmed(text.substr(colon + 1)), indent)) {
      items_.back().insert_or_assign(std::string(name), std::move(*value));
    }
  }

  /// Nothing when it is null.
  std::optional<std::string> take_value(std::string_view begun, std::size_t indent) {
    if (begun.starts_with('"')) return take_double_quoted(begun.substr(1));
    if (begun.starts_with('\'')) return take_single_quoted(begun.substr(1));
    if (begun.find_first_of("|>[{&*!") == 0) fail("a text of this form is not read here");
    std::string value(begun.substr(0, begun.starts_with('#') ? 0 : begun.find(" #")));
    value.resize(trimmed(value).size());
    // Long texts go on in lines that stand further in.
    while (!rest_.empty()) {
      const auto line = rest_.substr(0, rest_.find('\n'));
      const auto more = trimmed(line);
      if (more.empty() || indent_of(line) <= indent) break;
      static_cast<void>(next_line());
      value.append(" ").append(more);
    }
    if (value.empty() || value == "~" || equal_ignoring_case(value, "null")) return std::nullopt;
    return value;
  }

  /// A quoted text goes on in the next line: one line end is a blank, more are one less.
  std::string_view folded_line(std::string& value) {
    std::size_t ends = 0;
    while (auto line = next_line()) {
      ++ends;
      const auto text = line->substr(std::min(line->find_first_not_of(" \t"), line->size()));
      if (text.empty()) continue;
      value.append(ends == 1 ? " " : std::string(ends - 1, '\n'));
      return text;
    }
    fail("a quotation mark is not closed");
    return {};
  }

  std::string take_single_quoted(std::string_view text) {
    std::string value;
    while (!fault_) {
      const auto quote = text.find('\'');
      value.append(text.substr(0, quote));
      if (quote == std::string_view::npos) {
        value.resize(value.find_last_not_of(" \t") + 1);
        text = folded_line(value);
      } else if (text.substr(quote + 1).starts_with('\'')) {
        value.push_back('\'');
        text.remove_prefix(quote + 2);
      } else {
        break;
      }
    }
    return value;
  }

  std::string take_double_quoted(std::string_view text) {
    std::string value;
    while (!fault_) {
      const auto mark = text.find_first_of("\"\\");
      value.append(text.substr(0, mark));
      if (mark == std::string_view::npos) {
        value.resize(value.find_last_not_of(" \t") + 1);
        text = folded_line(value);
      } else if (text[mark] == '"') {
        break;
      } else if (mark + 1 == text.size()) {  // the line end is none
        const auto line = next_line().value_or(std::string_view());
        text = line.substr(std::min(line.find_first_not_of(" \t"), line.size()));
        if (rest_.empty() && text.empty()) fail("a quotation mark is not closed");
      } else {
        text = take_escaped(value, text.substr(mark + 1));
      }
    }
    return value;
  }

  /// What stands behind the escaped character, which `text` begins with.
  std::string_view take_escaped(std::string& value, std::string_view text) {
    constexpr std::string_view letters = "0abtnvfre";
    constexpr std::string_view meant("\0\a\b\t\n\v\f\r\x1b", 9);
    const char c = text.front();
    text.remove_prefix(1);
    const std::size_t digits = c == 'x' ? 2 : c == 'u' ? 4 : c == 'U' ? 8 : 0;
    if (digits == 0) {
      const auto at = letters.find(c);
      value.push_back(at == std::string_view::npos ? c : meant[at]);
      return text;
    }
    std::uint32_t point = 0;
    for (std::size_t i = 0; i < digits; ++i) {
      const auto digit = i < text.size() ? hex_digits.find(text[i]) : std::string_view::npos;
      if (digit == std::string_view::npos) {
        fail("an escaped character is cut off");
        return {};
      }
      point = point << 4U | static_cast<std::uint32_t>(digit >= 16 ? digit - 6 : digit);
    }
    text.remove_prefix(digits);
    // Characters beyond 16 bits may come as two halves.
    if (high_ != 0 && point >= 0xdc00 && point < 0xe000) {
      point = 0x10000 + (high_ - 0xd800) * 0x400 + (point - 0xdc00);
    }
    high_ = point >= 0xd800 && point < 0xdc00 ? point : 0;
    if (high_ == 0) append_utf8(value, point);
    return text;
  }

  static constexpr std::string_view hex_digits = "0123456789abcdefABCDEF";

  std::string_view rest_;
  std::size_t number_ = 0;
  std::uint32_t high_ = 0;
  std::vector<described> items_;
  std::optional<std::string> fault_;
};

}  // namespace

raft::expected<std::vector<described>, std::string> read_metadata_list(std::string_view yaml) {
  return metadata_reader(yaml).read();
}

std::string write_metadata_list(const std::vector<described>& items) {
  std::string out(items.empty() ? empty_list : list_name);
  out.push_back('\n');
  for (const auto& item : items) {
    const char* before = "- ";
    for (const auto& [name, value] : item) {
      // A text of JSON is one of YAML.
      const auto quoted =
          nlohmann::json(value).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
      out.append(before).append(name).append(": ").append(quoted).append("\n");
      before = "  ";
    }
  }
  return out;
}

}  // namespace troupe::http
