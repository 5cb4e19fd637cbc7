// actor_warnings: finds the hooks and handlers of an actor type that would never run. They are
// warnings, because such a program is valid. Independent of how the warnings are logged.
#pragma once

#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "durable/api/handler_traits.hpp"
#include "durable/encoding/compile_warning.hpp"

namespace troupe::durable {

TROUPE_DEFINE_WARNING(unusable_migrate,
                      "migrate never runs; declare it in the public part of the actor, as "
                      "void migrate(troupe::context&, int from)");
TROUPE_DEFINE_WARNING(misread_migrate,
                      "the result of migrate is ignored, or its version is cut to a bool; declare "
                      "it as void migrate(troupe::context&, int from), and throw to fail");
TROUPE_DEFINE_WARNING(unusable_list,
                      "the handlers have no public list; declare `using api = troupe::list<...>;` "
                      "and `using internal = troupe::list<...>;` in the public part of the actor");
TROUPE_DEFINE_WARNING(unlisted_response,
                      "a handler for a response_of<T> never runs, and the results of effects are "
                      "dropped; add that response to the `internal` list");
TROUPE_DEFINE_WARNING(hidden_command,
                      "a message has both a command and a query handler, and only the query runs; "
                      "use two messages");

template <class Actor, template <class...> class Warning, class... About>
constexpr const char* raise_warning() {
  Actor::troupe_warner()(Warning<Actor, About...>{});
  return Warning<Actor, About...>::text;
}

// Names. One is ambiguous in `beside_hooks` if the actor has it too, whatever its access and type.

struct hook_names {
  int migrate;
  int on;
};
template <class Actor>
struct beside_hooks : Actor, hook_names {};

// clang-format off
template <class Actor>
concept names_migrate = !std::is_final_v<Actor> && !requires { &beside_hooks<Actor>::migrate; };
template <class Actor>
concept names_handler = requires { &Actor::on; } ||
                        (!std::is_final_v<Actor> && !requires { &beside_hooks<Actor>::on; });

template <class Actor>
concept has_migrate = requires(Actor& a, context& c) { a.migrate(c, 1); };
/// 1 converts to a bool without narrowing, but 2 does not.
template <class Actor>
concept migrates_from_bool = requires(Actor& a, context& c) { a.migrate(c, {1}); } &&
                             !requires(Actor& a, context& c) { a.migrate(c, {2}); };
template <class Actor>
concept misspells_migrate =
    requires(Actor& a, context& c) { a.Migrate(c, 1); } ||
    requires(Actor& a, context& c) { a.on_migrate(c, 1); } ||
    requires(Actor& a, context& c) { a.onMigrate(c, 1); } ||
    requires(Actor& a, context& c) { a.migrate_from(c, 1); } ||
    requires(Actor& a, context& c) { a.migration(c, 1); } ||
    requires(Actor& a, context& c) { a.migarte(c, 1); } ||
    requires(Actor& a, context& c) { a.migrat(c, 1); };
// clang-format on

template <class Actor>
void check_migrate(std::vector<std::string>& warnings) {
  if constexpr (has_migrate<Actor>) {
    using result = decltype(std::declval<Actor&>().migrate(std::declval<context&>(), 1));
    if constexpr (migrates_from_bool<Actor> || is_instance<result, raft::expected>) {
      warnings.emplace_back(raise_warning<Actor, misread_migrate>());
    }
  } else if constexpr (!member_access::can_migrate<Actor, context>() &&
                       (misspells_migrate<Actor> ||
                        // One private function with other parameters is the actor's own business.
                        (names_migrate<Actor> && !member_access::has_one_migrate<Actor>()))) {
    warnings.emplace_back(raise_warning<Actor, unusable_migrate>());
  }
}

// Handlers. Deduction from `&Actor::on` fails if any overload is a template.

template <class Parameter, class Result, class Owner, class Context>
void take_command(Result (Owner::*)(Context, Parameter));
template <class Parameter, class Result, class Owner, class Context>
void take_const_handler(Result (Owner::*)(Context, Parameter) const);

// clang-format off
template <class Actor, class Message>
concept has_plain_command = requires { durable::take_command<Message>(&Actor::on); } ||
                            requires { durable::take_command<const Message&>(&Actor::on); };
template <class Actor, class Message>
concept has_plain_handler = has_plain_command<Actor, Message> ||
                            requires { durable::take_const_handler<Message>(&Actor::on); } ||
                            requires { durable::take_const_handler<const Message&>(&Actor::on); };
// clang-format on

/// Filled before main(), because the compiler cannot return the overloads that it has considered.
template <class Actor>
std::vector<std::string>& unlisted_handler_warnings() {
  static std::vector<std::string> warnings;
  return warnings;
}

template <class Actor, class Message>
bool register_unlisted_handler() noexcept {
  if constexpr (has_fields<Message>) {
    // No compiler warning: it may be a helper, and any attempt to send it fails with an error.
    unlisted_handler_warnings<Actor>().push_back(
        "the handler for " + std::string(Message::troupe_name()) +
        " receives no messages; add it to the `api` or `internal` list, or rename the function");
  } else {
    unlisted_handler_warnings<Actor>().push_back(
        raise_warning<Actor, unlisted_response, Message>());
  }
  return true;
}
template <class Actor, class Message>
inline const bool is_registered_handler = register_unlisted_handler<Actor, Message>();

template <class Actor, class Parameter, class... Listed>
constexpr bool note_parameter() {
  if constexpr (has_fields<Parameter> || is_instance<Parameter, response_of>) {
    if constexpr (!(std::is_convertible_v<Listed, Parameter> || ...)) {
      static_cast<void>(&is_registered_handler<Actor, Parameter>);
    }
  }
  return false;
}

/// Converts to nothing, but overload resolution tries it on the parameter of every handler.
template <class Actor, class... Listed>
struct parameter_probe {
  template <class Parameter, class Bare = std::remove_cv_t<Parameter>,
            class = std::enable_if_t<note_parameter<Actor, Bare, Listed...>()>>
  operator Parameter() const;
};

template <class Actor, class... Api, class... Internal>
void check_handlers(std::vector<std::string>& warnings, list<Api...> /*api*/,
                    list<Internal...> /*internal*/) {
  if constexpr ((sizeof...(Api) + sizeof...(Internal) == 0 && names_handler<Actor>) ||
                (sizeof...(Api) == 0 && member_access::has_api<Actor>(list<>{})) ||
                (sizeof...(Internal) == 0 && member_access::has_internal<Actor>(list<>{}))) {
    warnings.emplace_back(raise_warning<Actor, unusable_list>());
  } else if constexpr ((has_plain_handler<Actor, Api> || ...) ||
                       (has_plain_handler<Actor, Internal> || ...)) {
    // A template would accept the probe, and might not compile with it.
    static_cast<void>(handles<Actor, parameter_probe<Actor, Api..., Internal...>>);
    if constexpr (((is_query<Actor, Api> && has_plain_command<Actor, Api>) || ...) ||
                  ((is_query<Actor, Internal> && has_plain_command<Actor, Internal>) || ...)) {
      warnings.emplace_back(raise_warning<Actor, hidden_command>());
    }
  }
}

/// Call it after main() has started.
template <class Actor>
std::vector<std::string> warnings_of_actor() {
  std::vector<std::string> warnings = unlisted_handler_warnings<Actor>();
  check_migrate<Actor>(warnings);
  check_handlers<Actor>(warnings, typename api_of<Actor>::type{},
                        typename internal_of<Actor>::type{});
  return warnings;
}

}  // namespace troupe::durable
