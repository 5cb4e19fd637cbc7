// log_records: see the header.
#include "persistence/segments/log_records.hpp"

#include <utility>

#include "codec/raft_codec.hpp"
#include "persistence/big_endian.hpp"
#include "persistence/replica_record.hpp"

namespace troupe::persistence {
namespace {

constexpr std::uint32_t configuration_flag = 1U << 31U;
constexpr std::uint32_t bundle_flag = 1U << 30U;
constexpr std::uint32_t leap_flags = configuration_flag | bundle_flag;
constexpr std::size_t integer_bytes = sizeof(std::uint64_t);
constexpr std::size_t size_bytes = sizeof(std::uint32_t);

constexpr std::uint32_t created_flag = 1;
constexpr std::uint32_t tombstone_flag = 2;
constexpr std::uint32_t registration_flag = 4;
constexpr std::uint32_t key_flag = 8;
/// Flags, three positions, term and vote, shard, shard count and the size of the app's name.
constexpr std::size_t replica_head_bytes = 8 * integer_bytes + 4 * size_bytes;

template <class Position>
void append_position(const Position& position, std::string& body) {
  append_big_endian(body, position.term.value());
  append_big_endian(body, position.index.value());
}

void append_sized(std::string_view bytes, std::string& body) {
  append_big_endian(body, static_cast<std::uint32_t>(bytes.size()));
  body += bytes;
}

void append_kind(log_record kind, raft::group_id group, std::string& body) {
  body.push_back(static_cast<char>(kind));
  append_big_endian(body, group.value());
}

}  // namespace

void append_begin(segment_number segment, std::string& body) {
  body.push_back(static_cast<char>(log_record::begin));
  append_big_endian(body, std::uint64_t{segment});
}

void append_hard_state(raft::group_id group, const raft::hard_state& hard, std::string& body) {
  append_kind(log_record::hard_state, group, body);
  append_big_endian(body, hard.term.value());
  append_big_endian(body, hard.vote.value());
}

void append_point(log_record kind, raft::group_id group, const raft::snapshot_point& point,
                  std::string& body) {
  append_kind(kind, group, body);
  append_big_endian(body, point.index.value());
  append_big_endian(body, point.term.value());
  append_sized(codec::encode_configuration(point.peers), body);
}

void append_replica(raft::group_id group, const replica_record& record, std::string& body) {
  append_kind(log_record::replica, group, body);
  append_big_endian(body, (record.created ? created_flag : 0U) |
                              (record.tombstone ? tombstone_flag : 0U) |
                              (record.registration != 0 ? registration_flag : 0U) |
                              (record.is_of_kind() ? key_flag : 0U));
  append_position(record.created.value_or(codec::generation{}), body);
  const auto tombstone = record.tombstone.value_or(codec::tombstone{});
  append_position(tombstone.order, body);
  append_big_endian(body, tombstone.hard.term.value());
  append_big_endian(body, tombstone.hard.vote.value());
  append_position(tombstone.converged, body);
  append_big_endian(body, record.shard);
  append_big_endian(body, record.shard_count);
  append_sized(record.app, body);
  append_sized(codec::encode_configuration(record.initial), body);
  if (record.registration != 0) append_big_endian(body, record.registration);
  if (record.is_of_kind()) append_sized(record.key, body);
}

void append_run(log_record kind, raft::group_id group, raft::log_index first, raft::term term,
                std::uint32_t count, std::string& body) {
  append_kind(kind, group, body);
  append_big_endian(body, first.value());
  append_big_endian(body, term.value());
  append_big_endian(body, count);
}

std::size_t append_run_entry(const raft::entry& e, std::string& body) {
  const auto size_at = body.size();
  body.resize(size_at + size_bytes);
  auto flags = e.peers ? configuration_flag : 0U;
  if (e.type == raft::entry_type::leap) {
    flags = leap_flags;
    append_big_endian(body, e.count);
  } else if (e.count > 1) {
    flags = bundle_flag;
    append_big_endian(body, static_cast<std::uint32_t>(e.count));
  }
  const auto at = body.size();
  codec::append_entry(e, body);
  codec::store_big_endian(static_cast<std::uint32_t>(body.size() - at) | flags,
                          body.data() + size_at);
  return at;
}

std::uint64_t log_record_reader::number() {
  at_ += integer_bytes;
  return read_big_endian<std::uint64_t>(body_, at_ - integer_bytes);
}

std::uint32_t log_record_reader::small_number() {
  at_ += size_bytes;
  return read_big_endian<std::uint32_t>(body_, at_ - size_bytes);
}

template <class Position>
Position log_record_reader::position() {
  const raft::term term{number()};
  return {term, raft::log_index{number()}};
}

bool log_record_reader::read_peers(raft::configuration& to) {
  if (!holds(size_bytes)) return false;
  const auto bytes = small_number();
  if (!holds(bytes)) return false;
  auto peers = codec::decode_configuration(body_.substr(at_, bytes));
  at_ += bytes;
  if (!peers) return false;
  to = *std::move(peers);
  return true;
}

bool log_record_reader::read_replica(log_record_view& to) {
  if (!holds(replica_head_bytes)) return false;
  replica_record record;
  const auto flags = small_number();
  const auto created = position<codec::generation>();
  codec::tombstone tombstone;
  tombstone.order = position<codec::generation>();
  tombstone.hard.term = raft::term{number()};
  tombstone.hard.vote = raft::node_id{number()};
  tombstone.converged = position<raft::log_position>();
  if ((flags & created_flag) != 0) record.created = created;
  if ((flags & tombstone_flag) != 0) record.tombstone = tombstone;
  record.shard = small_number();
  record.shard_count = small_number();
  const auto app_bytes = small_number();
  if (flags >= 2 * key_flag || !holds(app_bytes)) return false;
  record.app = body_.substr(at_, app_bytes);
  at_ += app_bytes;
  if (!read_peers(record.initial)) return false;
  if ((flags & registration_flag) != 0) {
    record.registration = holds(integer_bytes) ? number() : 0;
    if (record.registration == 0) return false;
  }
  if ((flags & key_flag) != 0) {
    const auto key_bytes = holds(size_bytes) ? small_number() : 0;
    if (key_bytes == 0 || !holds(key_bytes)) return false;
    record.key = body_.substr(at_, key_bytes);
    at_ += key_bytes;
  }
  to.replica = std::make_shared<const replica_record>(std::move(record));
  return true;
}

bool log_record_reader::read_point(log_record_view& to) {
  if (!holds(2 * integer_bytes)) return false;
  to.index = raft::log_index{number()};
  to.term = raft::term{number()};
  return read_peers(to.peers);
}

bool log_record_reader::read(log_record_view& to) {
  if (!holds(1 + integer_bytes)) return false;
  to.kind = static_cast<log_record>(body_[at_++]);
  if (to.kind == log_record::begin) {
    const auto segment = number();
    to.segment = static_cast<segment_number>(segment);
    return segment == to.segment;
  }
  to.group = raft::group_id{number()};
  switch (to.kind) {
    case log_record::hard_state:
      if (!holds(2 * integer_bytes)) return false;
      to.term = raft::term{number()};
      to.vote = raft::node_id{number()};
      return true;
    case log_record::point:
    case log_record::install:
      return read_point(to);
    case log_record::replica:
      return read_replica(to);
    case log_record::entries:
    case log_record::copies:
      if (!holds(2 * integer_bytes + size_bytes)) return false;
      to.index = raft::log_index{number()};
      to.term = raft::term{number()};
      to.count = small_number();
      // An index that overflows would pass every comparison that follows.
      return to.count > 0 && !to.index.is_none() && to.index.value() + to.count > to.index.value();
    default:
      return false;
  }
}

std::optional<log_record_view> log_record_reader::next() {
  if (damaged_ || at_ == body_.size()) return std::nullopt;
  const auto start = at_;
  std::optional<log_record_view> found(std::in_place);
  if (!read(*found)) {
    damaged_ = true;
    return std::nullopt;
  }
  found->bytes = at_ - start;
  return found;
}

std::optional<run_entry_view> log_record_reader::next_entry() {
  if (damaged_ || !holds(size_bytes)) {
    damaged_ = true;
    return std::nullopt;
  }
  const auto size = small_number();
  const std::size_t bytes = size & ~leap_flags;
  const auto flags = size & leap_flags;
  std::uint64_t count = 1;
  if (flags == leap_flags) count = holds(integer_bytes) ? number() : 0;
  if (flags == bundle_flag) count = holds(size_bytes) ? small_number() : 0;
  // Each command of a bundle takes space.
  if (count == 0 || !holds(bytes) || (flags == bundle_flag && (count < 2 || count > bytes))) {
    damaged_ = true;
    return std::nullopt;
  }
  at_ += bytes;
  return run_entry_view{at_ - bytes, body_.substr(at_ - bytes, bytes), flags == configuration_flag,
                        count};
}

}  // namespace troupe::persistence
