// The msgpack of `#peers`, and of the state that is also in the file `foundings` and in a founding
// entry. tests/codec/founding_test.cpp pins the bytes.
//
//   report       = [node address [[node address accepted_round]…] version seen_version state:bin
//                   [wanted_group_name…]]
//   state        = [[founding…] [confirmation…] [group…] deciders [node_with_history…] is_complete]
//   group        = [id removals founded confirmed lineage is_registered is_held]
//   confirmation = [electorate founding]
//   electorate   = [order anchor index uses_entries members]
//   founding     = [members order is_confirmed]
//   members      = [id storage is_voter id storage is_voter …]          ascending by id
//
// `deciders` is an electorate or nil. A group's `founded` and `confirmed` are positions in the
// state's lists, from 1, or 0 for none.
#include "codec/founding.hpp"

#include "codec/fields.hpp"
#include "codec/limits.hpp"
#include "codec/packing.hpp"
#include "codec/tape.hpp"

namespace troupe::codec {
namespace {

constexpr std::uint32_t founding_state_fields = 6;
constexpr std::uint32_t group_record_fields = 7;
constexpr std::uint32_t group_records_max = 1U << 20U;
/// Distinct foundings, and distinct confirmations, in one state.
constexpr std::uint32_t distinct_values_max = 4096;
/// Records share their lists when encoded but not when decoded, so the sum needs its own limit.
constexpr std::size_t decoded_members_max = 1U << 23U;

template <class Container>
void pack_size(string_packer& p, const Container& items) {
  p.pack_array(static_cast<std::uint32_t>(items.size()));
}

void pack_initial_members(string_packer& p, const initial_members& members) {
  p.pack_array(static_cast<std::uint32_t>(3 * members.size()));
  for (const auto& member : members) {
    pack(p, member.id);
    p.pack_uint64(member.storage);
    pack(p, member.is_voter);
  }
}

initial_members take_initial_members(cursor& c) {
  initial_members members;
  const auto fields = c.array("members", 0, 3 * members_max);
  if (fields % 3 != 0) c.refuse("members", "must have 3 fields for each member");
  for (std::uint32_t i = 0; i < fields / 3 && c.ok(); ++i) {
    const auto previous = members.empty() ? raft::node_id{} : members.back().id;
    auto& member = members.emplace_back();
    member.id = raft::node_id{c.number("member.id")};
    member.storage = c.number("member.storage");
    member.is_voter = c.boolean("member.is_voter");
    if (c.ok() && member.id <= previous) c.refuse("member.id", "must be positive and ascend");
  }
  return members;
}

void pack_founding(string_packer& p, const founding& f) {
  p.pack_array(3);
  pack_initial_members(p, f.members);
  p.pack_uint32(f.order);
  pack(p, f.is_confirmed);
}

founding take_founding(cursor& c) {
  founding f;
  c.array("founding", 3, 3);
  f.members = take_initial_members(c);
  f.order = static_cast<std::uint32_t>(c.number("founding.order", UINT32_MAX));
  f.is_confirmed = c.boolean("founding.is_confirmed");
  return f;
}

void pack_electorate(string_packer& p, const electorate& e) {
  p.pack_array(5);
  p.pack_uint32(e.order);
  pack(p, e.anchor);
  pack(p, e.index);
  pack(p, e.uses_entries);
  pack_initial_members(p, e.members);
}

electorate take_electorate(cursor& c) {
  electorate e;
  c.array("electorate", 5, 5);
  e.order = static_cast<std::uint32_t>(c.number("electorate.order", UINT32_MAX));
  e.anchor = raft::group_id{c.number("electorate.anchor")};
  e.index = raft::log_index{c.number("electorate.index")};
  e.uses_entries = c.boolean("electorate.uses_entries");
  e.members = take_initial_members(c);
  return e;
}

/// Numbers the distinct values of one field from 1, in ascending order.
template <class Value>
std::map<Value, std::uint32_t> distinct(const founding_state& state,
                                        std::optional<Value> group_record::*field) {
  std::map<Value, std::uint32_t> numbers;
  for (const auto& [id, record] : state.groups) {
    if (const auto& value = record.*field) numbers.try_emplace(*value, 0);
  }
  std::uint32_t last = 0;
  for (auto& [value, number] : numbers) number = ++last;
  return numbers;
}

template <class Value>
std::optional<Value> take_reference(cursor& c, const char* field, const std::vector<Value>& all) {
  const auto number = c.number(field, all.size());
  if (number == 0) return std::nullopt;
  return all[number - 1];
}

std::size_t members_in(const group_record& record) {
  const auto& confirmed = record.confirmed;
  return (record.founded ? record.founded->members.size() : 0) +
         (confirmed ? confirmed->by.members.size() + confirmed->value.members.size() : 0);
}

founding_state take_founding_state(cursor& c) {
  auto members_left = decoded_members_max;
  founding_state state;
  c.array("state", founding_state_fields, founding_state_fields);
  std::vector<founding> foundings;
  for (auto n = c.array("foundings", 0, distinct_values_max); n > 0 && c.ok(); --n) {
    foundings.push_back(take_founding(c));
  }
  std::vector<confirmation> confirmations;
  for (auto n = c.array("confirmations", 0, distinct_values_max); n > 0 && c.ok(); --n) {
    c.array("confirmation", 2, 2);
    auto by = take_electorate(c);
    confirmations.push_back({std::move(by), take_founding(c)});
  }
  for (auto n = c.array("groups", 0, group_records_max); n > 0 && c.ok(); --n) {
    c.array("group", group_record_fields, group_record_fields);
    auto& record = state.groups[raft::group_id{c.number("group.id")}];
    record.removals = static_cast<std::uint32_t>(c.number("group.removals", UINT32_MAX));
    record.founded = take_reference(c, "group.founded", foundings);
    record.confirmed = take_reference(c, "group.confirmed", confirmations);
    record.lineage = c.number("group.lineage");
    record.is_registered = c.boolean("group.is_registered");
    record.is_held = c.boolean("group.is_held");
    if (members_in(record) > members_left) c.refuse("groups", "refer to too many members");
    members_left -= members_in(record);
  }
  if (!c.nil()) state.deciders = take_electorate(c);
  for (auto n = c.array("nodes_with_history", 0, members_max); n > 0 && c.ok(); --n) {
    state.nodes_with_history.emplace(c.number("nodes_with_history.id"));
  }
  state.is_complete = c.boolean("state.is_complete");
  return state;
}

/// Too long an address is cut, since the receiver would reject the whole report.
struct as_address : as::text {
  as_address() : as::text{address_bytes_max} {}
  static void write(field_writer& w, std::string_view value) {
    w.text(cut_text(value, address_bytes_max));
  }
};

}  // namespace

std::string encode_founding_state(const founding_state& state) {
  std::string out;
  string_sink sink{out};
  string_packer p(sink);
  p.pack_array(founding_state_fields);
  const auto foundings = distinct(state, &group_record::founded);
  pack_size(p, foundings);
  for (const auto& [value, number] : foundings) pack_founding(p, value);
  const auto confirmations = distinct(state, &group_record::confirmed);
  pack_size(p, confirmations);
  for (const auto& [confirmed, number] : confirmations) {
    p.pack_array(2);
    pack_electorate(p, confirmed.by);
    pack_founding(p, confirmed.value);
  }
  pack_size(p, state.groups);
  for (const auto& [id, record] : state.groups) {
    p.pack_array(group_record_fields);
    pack(p, id);
    p.pack_uint32(record.removals);
    p.pack_uint32(record.founded ? foundings.at(*record.founded) : 0);
    p.pack_uint32(record.confirmed ? confirmations.at(*record.confirmed) : 0);
    p.pack_uint64(record.lineage);
    pack(p, record.is_registered);
    pack(p, record.is_held);
  }
  if (state.deciders) {
    pack_electorate(p, *state.deciders);
  } else {
    p.pack_nil();
  }
  pack_size(p, state.nodes_with_history);
  for (const auto node : state.nodes_with_history) pack(p, node);
  pack(p, state.is_complete);
  return out;
}

raft::expected<founding_state, decode_error> decode_founding_state(std::string_view record) {
  return decode_whole(record, "founding state", record.size(), take_founding_state);
}

void fields(auto& f, is<process_claim> auto& m) {
  f("claim.node", m.node);
  f("claim.address", m.address, as_address{});
  f("claim.accepted_round", m.accepted_round);
}

void fields(auto& f, is<peer_report> auto& m) {
  f.tuple("report", 7);
  f("report.node", m.node);
  f("report.address", m.address, as_address{});
  f("report.claims", m.claims, as::list{members_max, "claim", as::tuple{3}});
  f("report.version", m.version);
  f("report.seen_version", m.seen_version);
  f("report.state", m.state, as::binary{});
  f("report.wanted", m.wanted,
    as::list{wanted_groups_max, "report.wanted.name", as::text{request_group_bytes_max}});
}

std::string encode_peer_report(const peer_report& report) {
  field_writer w;
  fields(w, report);
  return std::move(w).take();
}

raft::expected<peer_report, decode_error> decode_peer_report(std::string_view record) {
  field_reader r(record);
  return r.finish(r.read<peer_report>());
}

}  // namespace troupe::codec
