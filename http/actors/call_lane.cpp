#include "http/actors/call_lane.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <limits>
#include <new>

#include "durable/ownership.hpp"
#include "http/wire/error_answer.hpp"
#include "http/wire/json_answer.hpp"

namespace troupe::http {

or_refusal<shard_positions> parse_positions(std::string_view json) {
  const auto malformed = [] {
    return malformed_part("positions: is not a list of up to " +
                          std::to_string(durable::shard_count_max) + " whole numbers");
  };
  if (!json.starts_with('[') || !json.ends_with(']')) return malformed();
  auto all = std::make_shared<std::vector<std::uint64_t>>();
  auto rest = trimmed(json.substr(1, json.size() - 2));
  for (bool has_more = !rest.empty(); has_more;) {
    const auto end = std::min(rest.find(','), rest.size());
    const auto position =
        parse_number(trimmed(rest.substr(0, end)), 0, std::numeric_limits<std::uint64_t>::max());
    if (!position || all->size() == durable::shard_count_max) return malformed();
    all->push_back(*position);
    has_more = end < rest.size();
    rest.remove_prefix(has_more ? end + 1 : end);
  }
  return shard_positions(std::move(all));
}

durable::call_id call_lane::id_for(std::string_view user, const durable::schema& active,
                                   const durable::actor_address& actor) const {
  // EVP_sha256() alone would be looked up again for every hash.
  static const EVP_MD* const fetched = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  thread_local std::string owned;
  owned.assign(std::to_string(user.size())).append(":").append(user).append(name);
  std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
  if (EVP_Digest(owned.data(), owned.size(), hash.data(), nullptr,
                 fetched != nullptr ? fetched : EVP_sha256(), nullptr) != 1) {
    throw std::bad_alloc();
  }
  const auto count = static_cast<std::uint32_t>(positions->size());
  return {std::string(hash.begin(), hash.begin() + durable::lane_bytes), sequence,
          durable::is_valid_shard_count(count)
              ? (*positions)[durable::shard_of(active, actor, count)]
              : 0};
}

std::string position_text(durable::shard_place shard, std::uint64_t position) {
  std::string text = "[";
  text.append(std::to_string(shard.index)).append(",").append(std::to_string(shard.count));
  text.append(",").append(std::to_string(position)).append("]");
  return text;
}

response stale_position_response(bool has_position) {
  return json_answer(
      stale_position_status,
      {{"code", "stale_position"},
       {"message", "this attempt has not run, because the shard's position is missing or too old"},
       {"retriable", false},
       {"has_position", has_position}});
}

response no_lane_response(std::string_view why) {
  return answer_of(no_lane_status, "no_lane", std::string(why) + "; use an idempotency key");
}

response tenant_lane_response(std::string_view tenant) {
  return json_answer(no_lane_status,
                     {{"code", "no_lane"},
                      {"message", "a lane needs the member tenant, and that tenant's positions"},
                      {"retriable", false},
                      {"tenant", tenant}});
}

}  // namespace troupe::http
