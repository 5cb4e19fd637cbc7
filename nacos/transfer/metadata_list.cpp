#include "nacos/transfer/metadata_list.hpp"

#include <yaml.h>

#include <algorithm>
#include <cctype>
#include <new>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

// libyaml rejects or alters two things that real exports contain: the surrogate pair escapes of
// SnakeYAML ("\ud83d\ude00"), and the control characters and separators that JSON strings leave
// unescaped. They pass through the parser percent-encoded, between two noncharacters.
constexpr std::string_view shield = "\xef\xb7\x90";  // U+FDD0
constexpr std::size_t shielded_max = 1'000'000;

/// The length of the sequence at the start of `text` that needs shielding, or 0.
std::size_t shielded_length(std::string_view text) {
  const auto has_escape = [text](std::size_t at, std::string_view second_digits) {
    return equal_ignoring_case(text.substr(at, 3), "\\ud") &&
           second_digits.find(text[at + 3]) != std::string_view::npos;
  };
  if (text.front() == '\\') {
    return text.size() >= 12 && has_escape(0, "89abAB") && has_escape(6, "cdefCDEF") ? 12 : 0;
  }
  if (text.front() == '\x7f') return 1;
  if (static_cast<unsigned char>(text.front()) < 0xc2) return 0;
  if (const auto two = text.substr(0, 2); two >= "\xc2\x80" && two <= "\xc2\x9f") return 2;
  const auto three = text.substr(0, 3);
  const bool is_special =
      three == "\u2028" || three == "\u2029" || three == "\ufffe" || three == "\uffff";
  return is_special || three == shield ? 3 : 0;
}

std::string shielded(std::string_view yaml) {
  std::string out;
  for (std::size_t count = 0; !yaml.empty() && count < shielded_max;) {
    auto length = shielded_length(yaml);
    if (length != 0) {
      out.append(shield).append(percent_encode(yaml.substr(0, length))).append(shield);
      ++count;
    } else {
      length = yaml.starts_with("\\\\") ? 2 : 1;  // an escaped backslash starts no escape
      out.append(yaml.substr(0, length));
    }
    yaml.remove_prefix(length);
  }
  return out.append(yaml);
}

std::string unshielded(std::string_view text, bool has_escapes) {
  std::string out;
  for (;;) {
    const auto open = text.find(shield);
    const auto close = open == std::string_view::npos ? open : text.find(shield, open + 1);
    if (close == std::string_view::npos) return out.append(text);
    const auto encoded = text.substr(open + shield.size(), close - open - shield.size());
    auto original = percent_decode(encoded).value_or("");
    if (has_escapes && original.starts_with('\\')) {
      const auto unescaped = nlohmann::json::parse('"' + original + '"', nullptr, false);
      if (unescaped.is_string()) original = unescaped.get<std::string>();
    }
    out.append(text.substr(0, open)).append(original);
    text.remove_prefix(close + shield.size());
  }
}

/// Field names look like "dataId" or "config_tags".
bool is_field_name(std::string_view name) {
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.';
  };
  return !name.empty() && name.size() <= 128 && std::all_of(name.begin(), name.end(), is_allowed);
}

/// Reads libyaml's events one at a time and stops at the first unexpected one.
class metadata_reader {
 public:
  explicit metadata_reader(std::string_view yaml) : text_(shielded(yaml)) {
    if (text_.starts_with("\ufeff")) text_.erase(0, 3);
    if (yaml_parser_initialize(&parser_) == 0) throw std::bad_alloc();
    yaml_parser_set_encoding(&parser_, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(text_.data()),
                                 text_.size());
  }
  metadata_reader(const metadata_reader&) = delete;
  metadata_reader& operator=(const metadata_reader&) = delete;
  ~metadata_reader() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }

  raft::expected<std::vector<metadata_item>, std::string> read() {
    reject_tag_directives();
    next();  // the start of the stream
    if (next() == YAML_DOCUMENT_START_EVENT) read_document();
    if (error_) return raft::unexpected(*error_);
    return std::move(items_);
  }

 private:
  /// libyaml needs quadratic time for them, before it produces an event.
  void reject_tag_directives() {
    for (auto at = text_.find("%TAG"); at != std::string::npos; at = text_.find("%TAG", at + 1)) {
      const std::string_view before(text_.data(), at);
      // libyaml's other line breaks reach the parser once `shielded_max` is used up.
      const bool follows_break = before.ends_with('\n') || before.ends_with('\r') ||
                                 before.ends_with("\xc2\x85") || before.ends_with("\u2028") ||
                                 before.ends_with("\u2029");
      if (at == 0 || follows_break || before == "\ufeff") {
        return fail(line_at(at), "%TAG directives are not supported");
      }
    }
  }

  void read_document() {
    if (next(); !is_null()) {
      if (event_.type != YAML_MAPPING_START_EVENT || next() != YAML_SCALAR_EVENT ||
          scalar() != "metadata") {
        return fail("expected the key metadata");
      }
      read_items();
      if (next() != YAML_MAPPING_END_EVENT) return fail("expected no other key than metadata");
    }
    next();  // the end of the document
    if (next() != YAML_STREAM_END_EVENT) fail("expected only one document");
  }

  void read_items() {
    if (next(); is_null()) return;
    if (event_.type != YAML_SEQUENCE_START_EVENT) return fail("expected a list");
    while (next() != YAML_SEQUENCE_END_EVENT && !error_) {
      if (!is_null()) read_item();
    }
  }

  void read_item() {
    if (event_.type != YAML_MAPPING_START_EVENT) return fail("expected fields such as dataId");
    if (items_.size() == metadata_items_max) {
      return fail("more than " + std::to_string(metadata_items_max) + " items");
    }
    metadata_item item;
    while (next() != YAML_MAPPING_END_EVENT) {
      auto name = event_.type == YAML_SCALAR_EVENT ? scalar() : std::string();
      if (!is_field_name(name)) return fail("expected a field name such as dataId");
      if (next() != YAML_SCALAR_EVENT) return fail("the value of " + name + " must be a string");
      if (!is_null()) item.insert_or_assign(std::move(name), scalar());
      if (item.size() > metadata_item_fields_max) {
        return fail("more than " + std::to_string(metadata_item_fields_max) + " fields in an item");
      }
    }
    if (!item.empty()) items_.push_back(std::move(item));
  }

  /// Returns YAML_NO_EVENT after an error.
  yaml_event_type_t next() {
    yaml_event_delete(&event_);
    if (error_) return YAML_NO_EVENT;
    if (yaml_parser_parse(&parser_, &event_) == 0) {
      std::string cause = parser_.problem != nullptr ? parser_.problem : "out of memory";
      if (parser_.context != nullptr) cause.append(" ").append(parser_.context);
      const bool has_offset = parser_.error == YAML_READER_ERROR;
      fail(has_offset ? line_at(parser_.problem_offset) : parser_.problem_mark.line, cause);
    } else if (event_.type == YAML_ALIAS_EVENT) {
      fail("aliases are not supported");
    }
    return error_ ? YAML_NO_EVENT : event_.type;
  }

  [[nodiscard]] std::string_view raw_scalar() const {
    return {reinterpret_cast<const char*>(event_.data.scalar.value), event_.data.scalar.length};
  }

  [[nodiscard]] bool is_null() const {
    if (event_.type != YAML_SCALAR_EVENT || event_.data.scalar.plain_implicit == 0) return false;
    const auto text = raw_scalar();
    return text.empty() || text == "~" || equal_ignoring_case(text, "null");
  }

  std::string scalar() {
    const auto* tag = reinterpret_cast<const char*>(event_.data.scalar.tag);
    if (tag == nullptr || std::string_view(tag) != "tag:yaml.org,2002:binary") {
      return unshielded(raw_scalar(), event_.data.scalar.style == YAML_DOUBLE_QUOTED_SCALAR_STYLE);
    }
    // SnakeYAML writes a string with unprintable characters as !!binary.
    std::string base64(raw_scalar());
    std::erase_if(base64, [](unsigned char c) { return std::isspace(c) != 0; });
    auto bytes = base64_decode(base64);
    if (!bytes) fail("invalid Base64 in a !!binary value");
    return std::move(bytes).value_or("");
  }

  /// Counted from 0, as in libyaml.
  [[nodiscard]] std::size_t line_at(std::size_t offset) const {
    const auto before = std::string_view(text_).substr(0, offset);
    return std::count(before.begin(), before.end(), '\n');
  }
  void fail(const std::string& cause) { fail(event_.start_mark.line, cause); }
  void fail(std::size_t line, const std::string& cause) {
    if (!error_) error_ = "line " + std::to_string(line + 1) + ": " + cause;
  }

  std::string text_;
  yaml_parser_t parser_{};
  yaml_event_t event_{};
  std::vector<metadata_item> items_;
  std::optional<std::string> error_;
};

}  // namespace

raft::expected<std::vector<metadata_item>, std::string> read_metadata_list(std::string_view yaml) {
  return metadata_reader(yaml).read();
}

std::string write_metadata_list(const std::vector<metadata_item>& items) {
  std::string out(items.empty() ? "metadata: []\n" : "metadata:\n");
  for (const auto& item : items) {
    const char* before = "- ";
    for (const auto& [name, value] : item) {
      // A JSON string is a double-quoted YAML scalar.
      const auto quoted =
          nlohmann::json(value).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
      out.append(before).append(name).append(": ").append(quoted).append("\n");
      before = "  ";
    }
  }
  return out;
}

}  // namespace troupe::http
