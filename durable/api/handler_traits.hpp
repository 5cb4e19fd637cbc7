// handler_traits: what the compiler can find out about an actor type: its messages, which of them
// are queries, and their results. Independent of how handlers are run.
#pragma once

#include <string_view>
#include <type_traits>
#include <utility>

#include "durable/encoding/type_of.hpp"
#include "troupe/outcome.hpp"

namespace troupe {
class context;
}

namespace troupe::durable {

template <class Actor>
struct api_of : std::type_identity<list<>> {};
template <class Actor>
requires requires {
  typename Actor::api;
}
struct api_of<Actor> : std::type_identity<typename Actor::api> {};

template <class Actor>
struct internal_of : std::type_identity<list<>> {};
template <class Actor>
requires requires {
  typename Actor::internal;
}
struct internal_of<Actor> : std::type_identity<typename Actor::internal> {};

template <class Actor>
struct event_of : std::type_identity<void> {};
template <class Actor>
requires requires {
  typename Actor::event;
}
struct event_of<Actor> : std::type_identity<typename Actor::event> {};
template <class Actor>
using event_t = typename event_of<Actor>::type;

template <class T, class List>
inline constexpr bool is_listed = false;
template <class T, class... Messages>
inline constexpr bool is_listed<T, list<Messages...>> = (std::is_same_v<T, Messages> || ...);

template <class Actor, class Message>
concept in_api = is_listed<Message, typename api_of<Actor>::type>;
template <class Actor, class Message>
concept accepts = in_api<Actor, Message> || is_listed<Message, typename internal_of<Actor>::type>;

/// The name under which the actor receives the message.
template <class Actor, class Message>
inline constexpr std::string_view handler_name = Message::troupe_name();

template <class Actor, class Message>
concept handles = requires(Actor& actor, context& c, Message m) {
  actor.on(c, std::move(m));
};
template <class Actor, class Message>
concept is_query = requires(const Actor& actor, const context& c, Message m) {
  actor.on(c, std::move(m));
};

template <class T>
struct without_outcome : std::type_identity<T> {};
template <class T>
struct without_outcome<outcome<T>> : std::type_identity<T> {};

/// Void if there is no handler, so that the static_assert about it is the first error.
template <class Actor, class Message>
struct result_of : std::type_identity<void> {};
template <class Actor, class Message>
requires handles<Actor, Message>
struct result_of<Actor, Message>
    : without_outcome<std::remove_cvref_t<decltype(std::declval<Actor&>().on(
          std::declval<context&>(), std::declval<Message>()))>> {
};
/// The handler's return type without outcome<>.
template <class Actor, class Message>
using result_t = typename result_of<Actor, Message>::type;

}  // namespace troupe::durable
