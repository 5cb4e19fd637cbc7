#include "actors/applying/control_entry.hpp"

#include <algorithm>
#include <string>

#include "codec/control.hpp"
#include "persistence/apply_records.hpp"

namespace troupe::actors {

std::optional<entry_id> skipped_by(const raft::entry& e) {
  if (e.type != raft::entry_type::control) return std::nullopt;
  const auto decided = codec::decode_control(e.data.view());
  if (!decided || (decided->kind != codec::control_kind::skip &&
                   decided->kind != codec::control_kind::set_aside)) {
    return std::nullopt;
  }
  return entry_id{raft::log_index{decided->number}, decided->term};
}

bool is_comparison(const raft::entry& e) {
  if (e.type != raft::entry_type::control) return false;
  const auto decided = codec::decode_control(e.data.view());
  return decided && decided->kind == codec::control_kind::compare;
}

void record_skip(persistence::state_batch& own, raft::log_index index) {
  if (persistence::was_skipped(own, index)) return;
  persistence::put_skipped(own, index);
  auto digest = persistence::digest_of(own);
  digest.last_skipped = std::max(digest.last_skipped, index);
  persistence::put_digest(own, digest);
}

reply apply_control(persistence::state_batch& own, const raft::entry& e) {
  const auto decided = codec::decode_control(e.data.view());
  if (!decided) return reply::refused(decided.error().what);
  auto version = persistence::version_of(own);
  const auto number = static_cast<std::uint32_t>(decided->number);
  switch (decided->kind) {
    case codec::control_kind::activate:
      if (number <= version.active || (version.pinned != 0 && number > version.pinned)) break;
      version.active = number;
      persistence::put_version(own, version);
      break;
    case codec::control_kind::pin:
      if (number != 0 && number < version.active) {
        return reply::refused("version " + std::to_string(version.active) +
                              " is already active, and a group cannot go back to version " +
                              std::to_string(number));
      }
      version.pinned = number;
      persistence::put_version(own, version);
      break;
    case codec::control_kind::skip:
    case codec::control_kind::set_aside:
      record_skip(own, raft::log_index{decided->number});
      break;
    case codec::control_kind::reset_time:
      persistence::put_time(own, 0);
      break;
    case codec::control_kind::keep:
    case codec::control_kind::halt:
    case codec::control_kind::rebuild:
    case codec::control_kind::reject_queries:
    case codec::control_kind::compare:
      break;
  }
  return reply::ok();
}

}  // namespace troupe::actors
