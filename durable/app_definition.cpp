#include "durable/app_definition.hpp"

#include "codec/feature.hpp"
#include "codec/utf8.hpp"

namespace troupe::durable {

namespace {

template <class T>
const T* find_definition(const by_name<T>& in, std::string_view name) {
  const auto found = in.find(name);
  return found == in.end() ? nullptr : &found->second;
}

}  // namespace

std::string needs_level_message(codec::feature missing, std::string_view what) {
  const auto level = static_cast<std::uint32_t>(codec::level_of(missing));
  return std::string(what) + " needs feature level " + std::to_string(level) +
         ". Upgrade every node, then run troupectl finish-upgrade";
}

error check_key(std::string_view what, std::string_view key) {
  if (key.empty() || key.size() > key_bytes_max) {
    return {error_code::invalid_argument,
            std::string(what) + " has " + std::to_string(key.size()) +
                " bytes; it must have 1 to " + std::to_string(key_bytes_max),
            {}};
  }
  if (codec::is_utf8(key)) return {};
  return {error_code::invalid_argument, std::string(what) + " is not valid UTF-8", {}};
}

const handler_definition* actor_definition::find_handler(std::string_view handler) const {
  return find_definition(handlers, handler);
}

const handler_definition* actor_definition::find_handler(const type_info& message) const {
  const auto* named = find_handler(message.name);
  if (named != nullptr && &named->message() == &message) return named;
  if (!is_workflow) return nullptr;
  // Only a run's signals are named after their messages.
  for (const auto& entry : handlers) {
    if (entry.second.is_public && &entry.second.message() == &message) return &entry.second;
  }
  return nullptr;
}

const actor_definition* app_definition::find_actor(std::string_view type) const {
  return find_definition(actors, type);
}

const effect_definition* app_definition::find_effect(std::string_view effect) const {
  return find_definition(effects, effect);
}

}  // namespace troupe::durable
