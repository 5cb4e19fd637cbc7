#include "durable/testing/explore/plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <stdexcept>
#include <utility>

namespace troupe::durable::explorer {
namespace {

constexpr std::string_view plan_heading = "troupe-plan 1";
constexpr std::string_view leader_prefix = "leader-";

struct action_syntax {
  std::string_view word;
  /// t: type, k: key, m: message, j: JSON, n: node, i: index, a: amount.
  std::string_view arguments;
};

/// In the order of action_kind.
constexpr std::array<action_syntax, 16> action_syntaxes{{{"call", "tkmj"},
                                                         {"wait", "ia"},
                                                         {"upgrade", "a"},
                                                         {"stall", "ia"},
                                                         {"kill-worker", "a"},
                                                         {"pause-worker", "a"},
                                                         {"crash", "na"},
                                                         {"isolate", "na"},
                                                         {"pause", "na"},
                                                         {"outage", "a"},
                                                         {"effect-late", "ta"},
                                                         {"effect-slow", "ta"},
                                                         {"effect-error", "ta"},
                                                         {"effect-lost", "ta"},
                                                         {"effect-repeat", "ta"},
                                                         {"effect-reject", "t"}}};

std::string percent_encoded(std::string_view text) {
  std::string word;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte > ' ' && c != '%' && byte != 0x7f) {
      word += c;
    } else {
      word += fmt::format("%{:02X}", byte);
    }
  }
  return word;
}

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view blanks = " \t\r";
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

/// Its functions throw std::invalid_argument.
class line_reader {
 public:
  explicit line_reader(std::string_view line) : rest_(line) {}

  std::string_view word(std::string_view what) {
    const auto found = rest_.substr(0, rest_.find_first_of(" \t"));
    if (found.empty()) throw std::invalid_argument(std::string(what) + " is missing");
    rest_ = trimmed(rest_.substr(found.size()));
    return found;
  }

  void expect(std::string_view wanted) {
    if (const auto found = word(wanted); found != wanted) reject(found, wanted);
  }

  std::string text(std::string_view what) {
    const auto encoded = word(what);
    std::string decoded;
    for (std::size_t at = 0; at < encoded.size(); ++at) {
      if (encoded[at] != '%') {
        decoded += encoded[at];
        continue;
      }
      const auto digits = encoded.substr(at + 1, 2);
      unsigned byte = 0;
      const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16);
      if (read.ptr - digits.data() != 2) reject(encoded, "two hexadecimal digits after each %");
      decoded += static_cast<char>(byte);
      at += 2;
    }
    return decoded;
  }

  std::string_view rest() { return std::exchange(rest_, {}); }
  void finish() const {
    if (!rest_.empty()) reject(rest_, "the end of the line");
  }

  template <class Number>
  static Number number(std::string_view digits, Number highest) {
    Number value = 0;
    const auto* const end = digits.data() + digits.size();
    const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), value);
    if (read.ec != std::errc{} || read.ptr != end || value > highest) {
      reject(digits, "a number from 0 to " + std::to_string(highest));
    }
    return value;
  }

  [[noreturn]] static void reject(std::string_view found, std::string_view expected) {
    throw std::invalid_argument("expected " + std::string(expected) + ", but found '" +
                                percent_encoded(found.substr(0, 40)) + "'");
  }

 private:
  std::string_view rest_;
};

std::uint32_t action_number(std::string_view digits) {
  return line_reader::number(digits, action_number_max);
}

void read_node(std::string_view word, action& into) {
  if (word.starts_with(leader_prefix)) {
    into.index = action_number(word.substr(leader_prefix.size()));
    return;
  }
  into.node = action_number(word);
  if (into.node == 0) line_reader::reject(word, "a node from 1, or leader-SHARD");
}

action read_action(line_reader& line) {
  action read;
  const auto delay = line.word("the delay");
  if (!delay.starts_with('+')) line_reader::reject(delay, "a delay such as +100");
  read.delay_ms = action_number(delay.substr(1));
  const auto word = line.word("the action");
  const auto syntax = std::ranges::find(action_syntaxes, word, &action_syntax::word);
  if (syntax == action_syntaxes.end()) line_reader::reject(word, "an action such as call or crash");
  read.kind = static_cast<action_kind>(syntax - action_syntaxes.begin());
  for (const char argument : syntax->arguments) {
    if (argument == 't') read.type = line.text("the type");
    if (argument == 'k') read.key = line.text("the key");
    if (argument == 'm') read.message = line.text("the message's name");
    if (argument == 'j') read.json = line.rest();
    if (argument == 'n') read_node(line.word("the node"), read);
    if (argument == 'i') read.index = action_number(line.word("a number"));
    if (argument == 'a') read.amount = action_number(line.word("a number"));
  }
  return read;
}

/// `position` counts the lines that are neither empty nor comments.
void read_plan_line(std::string_view text, std::size_t position, plan& into) {
  line_reader line(text);
  if (position == 0) {
    if (line.rest() != plan_heading) line_reader::reject(text, plan_heading);
  } else if (position == 1) {
    line.expect("exploration");
    into.exploration = line.text("the name");
  } else if (position == 2) {
    line.expect("seed");
    into.seed = line_reader::number<std::uint64_t>(line.word("the number"), UINT64_MAX);
  } else if (into.actions.size() == plan_actions_max) {
    throw std::invalid_argument("a plan has at most " + std::to_string(plan_actions_max) +
                                " actions");
  } else {
    into.actions.push_back(read_action(line));
  }
  line.finish();
}

}  // namespace

std::string to_text(const action& one) {
  const auto& syntax = action_syntaxes.at(static_cast<std::size_t>(one.kind));
  auto text = '+' + std::to_string(one.delay_ms) + ' ' + std::string(syntax.word);
  for (const char argument : syntax.arguments) {
    text += ' ';
    if (argument == 't') text += percent_encoded(one.type);
    if (argument == 'k') text += percent_encoded(one.key);
    if (argument == 'm') text += percent_encoded(one.message);
    if (argument == 'j') text += one.json;
    if (argument == 'n' && one.node == 0) text += leader_prefix;
    if (argument == 'n') text += std::to_string(one.node == 0 ? one.index : one.node);
    if (argument == 'i') text += std::to_string(one.index);
    if (argument == 'a') text += std::to_string(one.amount);
  }
  return text;
}

std::string to_text(const plan& all) {
  auto text = std::string(plan_heading) + "\nexploration " + percent_encoded(all.exploration) +
              "\nseed " + std::to_string(all.seed) + '\n';
  for (const auto& one : all.actions) text += to_text(one) + '\n';
  return text;
}

raft::expected<plan, error> parse_plan(std::string_view text) {
  const auto invalid = [](std::string why) {
    return raft::unexpected(error{error_code::invalid_argument, std::move(why), {}});
  };
  constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
  if (text.starts_with(byte_order_mark)) text.remove_prefix(byte_order_mark.size());
  plan parsed;
  std::size_t position = 0;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto length = std::min(text.find('\n'), text.size() - 1) + 1;
    const auto line = trimmed(text.substr(0, text[length - 1] == '\n' ? length - 1 : length));
    text.remove_prefix(length);
    if (line.empty() || line.starts_with('#')) continue;
    try {
      read_plan_line(line, position++, parsed);
    } catch (const std::invalid_argument& e) {
      return invalid("line " + std::to_string(number) + ": " + e.what());
    }
  }
  if (position < 3) {
    return invalid("it must start with the lines troupe-plan, exploration and seed");
  }
  return parsed;
}

}  // namespace troupe::durable::explorer
