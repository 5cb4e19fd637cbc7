#include "cluster/health/remedy.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

namespace troupe::health {
namespace {

/// An address is whatever a peer has claimed, so it may hold anything.
std::string shell_word(const std::string& text) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == ':' || c == '_' || c == '-';
  };
  if (std::ranges::all_of(text, is_plain)) return text;
  std::string quoted = "'";
  for (const char c : text) quoted += c == '\'' ? "'\\''" : std::string(1, c);
  return quoted + "'";
}

std::string arguments_of(const step& s) {
  const auto node = to_string(s.node);
  const auto name = shell_word(s.name);
  const auto at = s.address.empty() ? node : node + " " + shell_word(s.address);
  switch (s.what) {
    case action::start_node:
    case action::stop_node:
    case action::restart_empty:
    case action::fix_program:
    case action::fix_network:
      break;
    case action::add_member:
      return "member add " + at + " --promote";
    case action::remove_member:
      return "member remove " + node;
    case action::replace_member:
      return "member replace " + at;
    case action::cancel_drain:
      return "node drain " + node + " --cancel";
    case action::resume_placement:
      return "placement resume";
    case action::cancel_move:
      return "group move " + name + " --cancel";
    case action::rescue:
      return "rescue";
    case action::adopt_replicas:
      return "rescue --adopt";
    case action::keep_replica:
      return "group keep " + name + " --node " + node;
    case action::skip_entry:
      return "group skip " + name + " --index " + to_string(s.index) + " --term " +
             to_string(s.term);
    case action::set_aside:
      if (s.index.is_none()) return "group set-aside " + name;
      return "group set-aside " + name + " --index " + to_string(s.index) + " --term " +
             to_string(s.term);
    case action::show_group:
      return "group show " + name;
    case action::back_up:
      return "backup " + name;
    case action::remove_group:
      return "group remove " + name;
    case action::remove_app:
      return "app remove " + name;
    case action::start_app:
      return "app start " + name;
    case action::resume_app:
      return "app resume " + name;
    case action::reset_app_time:
      return "app reset-time " + name;
    case action::finish_upgrade:
      return "finish-upgrade";
  }
  return {};
}

}  // namespace

std::string command_of(const step& to_take) {
  const auto arguments = arguments_of(to_take);
  return arguments.empty() ? arguments : "troupectl " + arguments;
}

remedy& remedy::say(std::string_view words) {
  text += words;
  return *this;
}

remedy& remedy::offer(std::string_view words, step first) {
  options.emplace_back();
  return then(words, std::move(first));
}

remedy& remedy::then(std::string_view words, step next) {
  say(words).say(command_of(next));
  options.back().push_back(std::move(next));
  return *this;
}

}  // namespace troupe::health
