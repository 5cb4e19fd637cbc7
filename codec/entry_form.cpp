#include "codec/entry_form.hpp"

#include <array>
#include <cstring>
#include <utility>

#include "codec/big_endian.hpp"
#include "codec/checksum.hpp"
#include "raft/bundle.hpp"

namespace troupe::codec {
namespace {

/// The fields before an entry's data. Appending them one by one costs more than copying the data.
struct entry_head {
  std::array<char, 64> bytes;  ///< seven msgpack heads of at most 9 bytes
  std::uint32_t size = 0;

  void write(const char* data, std::size_t count) {
    std::memcpy(bytes.data() + size, data, count);
    size += static_cast<std::uint32_t>(count);
  }
};

}  // namespace

// On disk and on the wire: do not change.
std::uint64_t checksum_of(const raft::entry& e) {
  constexpr std::size_t fixed_bytes = 25;
  char fixed[fixed_bytes];
  store_big_endian(e.term.value(), fixed);
  store_big_endian(e.index.value(), fixed + 8);
  fixed[16] = static_cast<char>(e.type);
  // The payload's own hash instead of the payload: one pass over it, and none of it is copied.
  store_big_endian(checksum64(e.data.view()), fixed + 17);
  std::string tail = e.peers ? encode_configuration(*e.peers) : std::string();
  if (e.count > 1 && e.type == raft::entry_type::leap) {
    tail.resize(sizeof(e.count));
    store_big_endian(e.count, tail.data());
  } else if (e.count > 1) {
    tail.resize(sizeof(std::uint32_t));
    store_big_endian(static_cast<std::uint32_t>(e.count), tail.data());
  }
  const std::uint64_t sum = checksum64({fixed, fixed_bytes}, tail);
  return sum == 0 ? 1 : sum;
}

void pack_nodes(string_packer& p, const std::vector<raft::node_id>& nodes) {
  p.pack_array(static_cast<std::uint32_t>(nodes.size()));
  for (const raft::node_id n : nodes) {
    pack(p, n);
  }
}

std::vector<raft::node_id> take_nodes(cursor& c, const char* field) {
  std::vector<raft::node_id> nodes;
  const std::uint32_t count = c.array(field, 0, configuration_nodes_max);
  nodes.reserve(count);
  raft::node_id last;
  for (std::uint32_t i = 0; i < count && c.ok(); ++i) {
    const raft::node_id n{c.number(field)};
    // raft::configuration promises it, and quorums are counted on that promise.
    if (n <= last) {
      c.refuse(field, "must be ascending and without 0");
    }
    last = n;
    nodes.push_back(n);
  }
  return nodes;
}

void pack_configuration(string_packer& p, const raft::configuration& c) {
  p.pack_array(5);
  pack_nodes(p, c.voters);
  pack_nodes(p, c.outgoing);
  pack_nodes(p, c.learners);
  pack_nodes(p, c.learners_next);
  pack(p, c.auto_leave);
}

raft::configuration take_configuration(cursor& c) {
  raft::configuration taken;
  c.array("configuration", 5, 5);
  taken.voters = take_nodes(c, "configuration.voters");
  taken.outgoing = take_nodes(c, "configuration.outgoing");
  taken.learners = take_nodes(c, "configuration.learners");
  taken.learners_next = take_nodes(c, "configuration.learners_next");
  taken.auto_leave = c.boolean("configuration.auto_leave");
  return taken;
}

[[gnu::flatten]] void pack_entry(string_packer& p, const raft::entry& e) {
  const auto data_bytes = static_cast<std::uint32_t>(e.data.size());
  const bool is_bundle = e.count > 1;
  entry_head head;
  msgpack::packer<entry_head>(head)
      .pack_array(e.peers || is_bundle ? 7 : 6)
      .pack_uint64(is_bundle ? bundle_version : entry_version)
      .pack_uint64(e.term.value())
      .pack_uint64(e.index.value())
      .pack_uint8(static_cast<std::uint8_t>(e.type))
      .pack_uint64(e.checksum != 0 ? e.checksum : checksum_of(e))
      .pack_bin(data_bytes);
  p.pack_bin_body(head.bytes.data(), head.size).pack_bin_body(e.data.view().data(), data_bytes);
  if (e.peers) {
    pack_configuration(p, *e.peers);
  } else if (is_bundle) {
    p.pack_uint64(e.count);
  }
}

raft::entry_ptr take_entry(cursor& c, const std::shared_ptr<const void>& owner) {
  const std::uint32_t fields = c.array("entry", 6, 7);
  const auto version = c.number("entry.version");
  if (version != entry_version && (version != bundle_version || fields != 7)) {
    c.refuse("entry.version", "must be 1, or 2 in a bundle");
  }
  auto e = std::make_shared<raft::entry>();
  e->term = raft::term{c.number("entry.term")};
  e->index = raft::log_index{c.number("entry.index")};
  e->type = static_cast<raft::entry_type>(
      c.number("entry.type", static_cast<std::uint64_t>(raft::entry_type::leap)));
  e->checksum = c.number("entry.checksum");
  e->data = part_of(owner, c.binary("entry.data"));
  if (version == bundle_version) {
    e->count = c.number("entry.count");
    if (c.ok() && (e->count < 2 || !has_valid_count(*e))) {
      c.refuse("entry.count", "must be the number of the bundle's commands, and at least 2");
    }
  } else if (fields == 7) {
    e->peers = take_configuration(c);
  }
  if (c.ok() && (e->term.is_none() || e->index.is_none() || e->type == raft::entry_type{})) {
    c.refuse("entry", "term, index and type must not be 0");
  }
  if (c.ok() && e->peers.has_value() != (e->type == raft::entry_type::configuration)) {
    c.refuse("entry.peers", "must be present in configuration entries, and only there");
  }
  if (c.ok() && e->checksum != checksum_of(*e)) {
    c.refuse("entry.checksum", "does not match the entry at index " + to_string(e->index));
  }
  return c.ok() ? std::move(e) : nullptr;
}

void append_entry(const raft::entry& e, std::string& out) {
  string_sink sink{out};
  string_packer p(sink);
  pack_entry(p, e);
}

raft::expected<raft::entry_ptr, decode_error> decode_entry(const raft::bytes& record) {
  thread_local tape fields;  // entries are read from disk by the thousand, one by one
  return decode_whole(
      record.view(), "entry", entry_tokens_max + configuration_tokens_max,
      [&record](cursor& c) { return take_entry(c, std::make_shared<const raft::bytes>(record)); },
      fields);
}

std::string encode_configuration(const raft::configuration& c) {
  std::string out;
  string_sink sink{out};
  string_packer p(sink);
  pack_configuration(p, c);
  return out;
}

raft::expected<raft::configuration, decode_error> decode_configuration(std::string_view record) {
  return decode_whole(record, "configuration", configuration_tokens_max, take_configuration);
}

}  // namespace troupe::codec
