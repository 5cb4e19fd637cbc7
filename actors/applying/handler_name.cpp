#include "actors/applying/handler_name.hpp"

#include <charconv>

namespace troupe::actors {
namespace {

/// Letters, digits and the characters of `kept` stay as they are.
void append_percent_encoded(signal_safe_line& line, std::string_view text,
                            std::string_view kept = "-_.:/@") noexcept {
  constexpr std::string_view digits = "0123456789ABCDEF";
  for (const char& c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_plain = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') ||
                          (c >= 'A' && c <= 'Z') || kept.find(c) != std::string_view::npos;
    if (is_plain) {
      line << std::string_view(&c, 1);
    } else {
      line << "%" << std::string_view(&digits[byte / 16U], 1)
           << std::string_view(&digits[byte % 16U], 1);
    }
  }
}

}  // namespace

signal_safe_line handler_site::actor_text() const noexcept {
  signal_safe_line line;
  append_percent_encoded(line, type);
  // A final dot would end the sentence that names the actor.
  const bool ends_in_dot = key.ends_with('.');
  append_percent_encoded(line << "/", key.substr(0, key.size() - (ends_in_dot ? 1 : 0)));
  if (ends_in_dot) line << "%2E";
  return line;
}

signal_safe_line handler_site::handler_text() const noexcept {
  signal_safe_line line;
  append_percent_encoded(line, handler, "-_.:<>*");  // as in response_of<T>
  return line;
}

handler_name handler_site::name() const {
  return {std::string(actor_text().text()), std::string(handler_text().text())};
}

std::string percent_decoded(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<unsigned char>(text[i]);
    if (byte == '%' && i + 2 < text.size()) {
      std::from_chars(text.data() + i + 1, text.data() + i + 3, byte, 16);
      i += 2;
    }
    out += static_cast<char>(byte);
  }
  return out;
}

signal_safe_line handler_phrase(std::string_view group, std::string_view actor,
                                std::string_view handler) noexcept {
  if (const auto colon = group.find(':'); colon != std::string_view::npos) {
    group.remove_suffix(group.size() - colon);
  }
  signal_safe_line line;
  line << "handler " << handler << " of actor " << actor << " of app " << group;
  return line;
}

}  // namespace troupe::actors
