#include "cluster/health/remedy.hpp"

#include <algorithm>
#include <utility>

#include "cluster/health/shell_word.hpp"

namespace troupe::health {
namespace {

bool destroys_data(action what) {
  using enum action;
  return what == remove_member || what == replace_member || what == rescue ||
         what == keep_replica || what == skip_entry || what == remove_group || what == remove_app;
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

remedy& remedy::run(std::string_view words, const std::vector<std::string>& arguments,
                    bool is_destructive) {
  std::string line;
  for (const auto& each : arguments) line.append(line.empty() ? "" : " ").append(shell_word(each));
  commands.push_back({line, is_destructive});
  return say(words).say(line);
}

remedy& remedy::ctl(std::string_view words, std::vector<std::string> arguments,
                    bool is_destructive) {
  arguments.insert(arguments.begin(), "troupectl");
  return run(words, arguments, is_destructive);
}

remedy& remedy::offer(std::string_view words, step first) {
  options.emplace_back();
  return then(words, std::move(first));
}

remedy& remedy::then(std::string_view words, step next) {
  const auto line = command_of(next);
  say(words).say(line);
  if (!line.empty()) commands.push_back({line, destroys_data(next.what)});
  options.back().push_back(std::move(next));
  return *this;
}

}  // namespace troupe::health
