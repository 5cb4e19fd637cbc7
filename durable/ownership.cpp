#include "durable/ownership.hpp"

#include "codec/feature.hpp"

namespace troupe::durable {
namespace {

// Clients depend on these two.
constexpr std::string_view wrong_shard_start = "the actor belongs to shard ";
constexpr std::string_view separator_label = ", because its type has the shard separator '";

}  // namespace

std::string_view separator_of(const schema& described, std::string_view type) {
  const auto found = described.actors.find(type);
  return found == described.actors.end() ? std::string_view() : found->second.shard_separator;
}

std::string_view tenant_of(const schema& described, const actor_address& actor) {
  const auto separator = separator_of(described, actor.type);
  return std::string_view(actor.key).substr(0, actor.key.find(separator));
}

std::uint32_t shard_of(const schema& described, const actor_address& actor,
                       std::uint32_t shard_count) {
  if (shard_count == 1) return 0;
  return shard_of(actor.type, actor.key, shard_count, separator_of(described, actor.type));
}

error check_owner(const schema& described, const actor_address& actor, const shard_place& place) {
  const auto owner = shard_of(described, actor, place.count);
  if (owner == place.index) return {};
  auto why = std::string(wrong_shard_start) + std::to_string(owner) + " of " +
             std::to_string(place.count) + ", not to shard " + std::to_string(place.index);
  if (const auto separator = separator_of(described, actor.type); !separator.empty()) {
    why.append(separator_label).append(separator).append("'; upgrade the client");
  }
  return {error_code::invalid_argument, std::move(why), {}};
}

std::optional<std::string> separator_named_by(const error& why) {
  std::string_view text = why.message;
  if (why.code != error_code::invalid_argument || !text.starts_with(wrong_shard_start)) {
    return std::nullopt;
  }
  const auto label = text.find(separator_label);
  if (label == std::string_view::npos) return std::string();
  text.remove_prefix(label + separator_label.size());
  return std::string(text.substr(0, text.rfind('\'')));
}

error check_separators_at(const schema& described, codec::group_level level) {
  if (codec::supports(level, codec::feature::shard_separators)) return {};
  for (const auto& [name, type] : described.actors) {
    if (type.shard_separator.empty()) continue;
    return {error_code::refused,
            "the shard separator of " + name +
                " needs feature level 4. Upgrade every node, then run troupectl finish-upgrade",
            {}};
  }
  return {};
}

}  // namespace troupe::durable
