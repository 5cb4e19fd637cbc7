// define_actor: turns an actor type into an actor_definition, and reports mistakes in it at compile
// time. Keep these templates small: every program instantiates them for each handler.
#pragma once

#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "durable/api/actor_options.hpp"
#include "durable/api/actor_warnings.hpp"
#include "durable/api/handler_traits.hpp"
#include "durable/app_definition.hpp"
#include "troupe/context.hpp"

namespace troupe::durable {

/// These four throw handler_failure. `what` starts its message, as in "the message".
void require_key(std::string_view what, std::string_view key);
std::string encode_or_fail(std::string_view what, const type_info& type, const void* value,
                           value_facts* facts = nullptr);
void decode_or_fail(std::string_view what, const type_info& type, std::string_view bytes,
                    void* value);
template <class T>
T decode_or_fail(std::string_view what, std::string_view bytes) {
  T value = T();
  decode_or_fail(what, type_of<T>(), bytes, std::addressof(value));
  return value;
}

/// Such as "response_of<held>".
std::string response_name_of(const type_info& result);
/// Derives the handler's names from its types.
void add_handler(actor_definition& actor, handler_definition handler);

/// Calls a handler or an effect and encodes what it returns: void, a T or an outcome<T>.
template <class Call>
encoded_outcome encode_result_of(const Call& call) {
  using returned = std::remove_cvref_t<decltype(call())>;
  using value = typename without_outcome<returned>::type;
  if constexpr (std::is_void_v<returned>) {
    call();
    return std::string(encoded_nothing);
  } else if constexpr (std::is_same_v<returned, value>) {
    const auto& result = call();
    return encode_or_fail("the response", type_of<value>(), std::addressof(result));
  } else {
    const auto& result = call();
    if (!result) return raft::unexpected(result.error());
    if constexpr (std::is_void_v<value>) {
      return std::string(encoded_nothing);
    } else {
      return encode_or_fail("the response", type_of<value>(), std::addressof(*result));
    }
  }
}

template <class Message>
Message message_from(const handler_input& input) {
  if constexpr (is_instance<Message, response_of>) {
    using value = typename Message::result_type;
    if (input.failure.code != error_code::ok) {
      return {outcome<value>(raft::unexpected(input.failure)), input.request_id};
    }
    if constexpr (std::is_void_v<value>) {
      return {outcome<void>(), input.request_id};
    } else {
      return {outcome<value>(decode_or_fail<value>("the response", input.message)),
              input.request_id};
    }
  } else {
    return decode_or_fail<Message>("the message", input.message);
  }
}

template <class Actor, class Message>
encoded_outcome invoke_handler(void* actor, context& c, const handler_input& input) {
  return encode_result_of([&]() -> decltype(auto) {
    if constexpr (is_query<Actor, Message>) {
      return static_cast<const Actor*>(actor)->on(std::as_const(c), message_from<Message>(input));
    } else {
      return static_cast<Actor*>(actor)->on(c, message_from<Message>(input));
    }
  });
}

/// The type that travels for a message.
template <class Message>
struct payload_of : std::type_identity<Message> {};
template <class T>
struct payload_of<response_of<T>> : std::type_identity<T> {};

template <class Actor, class Message, bool IsPublic>
void define_handler(actor_definition& actor) {
  constexpr bool is_response = is_instance<Message, response_of>;
  if constexpr (!is_response && !has_fields<Message>) {
    static_assert(never<Message>, "troupe: add TROUPE_FIELDS(type, fields...) to this message");
  } else if constexpr (!handles<Actor, Message>) {
    static_assert(never<Message>,
                  "troupe: add a public handler on(troupe::context&, Message) to the actor, or "
                  "remove the message from its `api` or `internal` list");
  } else {
    static_assert(!is_response || !IsPublic,
                  "troupe: move response_of<T> from the `api` list to the `internal` list");
    static_assert(IsPublic || !in_api<Actor, Message>,
                  "troupe: remove this message from `internal`; actors may also send what is in "
                  "`api`");
    add_handler(actor, {.message = &type_of<typename payload_of<Message>::type>,
                        .result = &type_of<result_t<Actor, Message>>,
                        .is_public = IsPublic,
                        .is_query = is_query<Actor, Message>,
                        .is_response = is_response,
                        .invoke = &invoke_handler<Actor, Message>});
  }
}

template <class Actor, bool IsPublic, class... Messages>
void define_handlers([[maybe_unused]] actor_definition& actor, list<Messages...> /*listed*/) {
  (define_handler<Actor, Messages, IsPublic>(actor), ...);
}

template <class Actor>
actor_object create_actor() {
  // The actor may have deleted its operator new.
  struct holder {
    Actor actor = Actor();
  };
  return {new holder, {[](void* actor) { delete static_cast<holder*>(actor); }}};
}

template <class Actor>
actor_definition define_actor() {
  actor_definition actor;
  if constexpr (!has_fields<Actor>) {
    static_assert(never<Actor>, "troupe: add TROUPE_FIELDS(type, fields...) to this actor");
  } else {
    actor.name = Actor::troupe_name();
    actor.state = &type_of<Actor>;
    actor.event = &type_of<event_t<Actor>>;
    actor.create = &create_actor<Actor>;
    if constexpr (member_access::can_migrate<Actor, context>()) {
      actor.migrate = &member_access::migrate<Actor, context>;
      actor.has_private_migrate = !has_migrate<Actor>;
    } else {
      static_assert(
          !requires { &Actor::migrate; },
          "troupe: declare migrate as void migrate(troupe::context&, int from)");
    }
    actor.warnings = &warnings_of_actor<Actor>;
    define_options<Actor>(actor);
    define_handlers<Actor, true>(actor, typename api_of<Actor>::type{});
    define_handlers<Actor, false>(actor, typename internal_of<Actor>::type{});
  }
  return actor;
}

// Wire names must be unique in an app. This checks the actors of one call to app::actors(), with
// their messages, results and events; building the schema checks the rest.

template <class... A, class... B>
list<A..., B...> operator+(list<A...>, list<B...>);

template <class Actor, class... Messages>
list<typename payload_of<Messages>::type..., result_t<Actor, Messages>...> types_in(
    list<Messages...>);

template <class Actor>
using types_of = decltype(list<Actor, event_t<Actor>>{} +
                          types_in<Actor>(typename api_of<Actor>::type{}) +
                          types_in<Actor>(typename internal_of<Actor>::type{}));

template <class T>
constexpr std::string_view wire_name() {
  if constexpr (has_fields<T>) {
    return T::troupe_name();
  } else {
    return {};
  }
}

template <class T, class... All>
constexpr bool check_wire_name() {
  if constexpr (has_fields<T>) {
    constexpr auto same_type = (std::size_t{std::is_same_v<T, All>} + ...);
    constexpr auto same_name = [] {
      std::size_t count = 0;
      for (const auto name : {wire_name<All>()...}) count += name == wire_name<T>() ? 1 : 0;
      return count;
    }();
    static_assert(same_name == same_type,
                  "troupe: two structs of this app have the same name; rename one, or give it "
                  "another wire name with TROUPE_NAMED_FIELDS");
  }
  return true;
}

template <class... All>
constexpr bool check_wire_names(list<All...> /*all*/) {
  return (check_wire_name<All, All...>() && ...);
}

template <class... Actors>
constexpr bool has_unique_wire_names = check_wire_names(decltype((list<>{} + ... +
                                                                  types_of<Actors>{})){});

}  // namespace troupe::durable
