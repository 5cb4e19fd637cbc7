// field_rules: the field lists and rules that entries, rows and reports share; see
// codec/fields.hpp. Only for the sources of this folder.
//
// Values are msgpack; brackets are arrays, and braces are maps with ascending keys. An optional
// value, marked ?, is an array of zero or one elements. Enumerations are numbered from 0 in the
// order of their declaration. tests/cluster/placement/format_test.cpp pins the bytes.
//
//   position      = [term, index]
//   configuration = [[voter…], [learner…], [outgoing…], [next learner…], auto_leave]
//   description   = storage_id, zone, weight, {name: [first version, last version]},
//                   {app: shard count}
//   app           = [name, shard count, active version], with the registration of a worker app
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/placement/directory/records.hpp"
#include "codec/fields.hpp"
#include "codec/kind_layout_fields.hpp"
#include "codec/quota_fields.hpp"

namespace troupe::placement {

namespace as = codec::as;

inline constexpr std::size_t name_bytes_max = 255;
inline constexpr as::name name_rule{name_bytes_max};
/// Above nodes_max, so that `apply` rejects a long list and can say why.
inline constexpr as::list<> node_list_rule{255, "node"};

/// A std::map. Keys must ascend, so that a map has one encoding.
template <class KeyRule = as::plain, class ValueRule = as::plain>
struct map_rule {
  std::size_t pairs_max = 0;
  KeyRule key_rule = {};
  ValueRule value_rule = {};

  void write(codec::field_writer& w, const auto& pairs) const {
    w.map(pairs.size());
    for (const auto& [key, value] : pairs) {
      key_rule.write(w, key);
      value_rule.write(w, value);
    }
  }
  template <class Map>
  void read(codec::field_reader& r, std::string_view field, Map& pairs) const {
    const auto count = r.map(field, pairs_max);
    for (std::size_t i = 0; i < count && r.ok(); ++i) {
      typename Map::key_type key;
      key_rule.read(r, field, key);
      if (!pairs.empty() && !(pairs.rbegin()->first < key)) r.fail(field, "is not sorted");
      value_rule.read(r, field, pairs[key]);
    }
  }
};

/// A generation or a raft::log_position.
struct position_rule {
  static void write(codec::field_writer& w, const auto& position) {
    w.array(2);
    w("term", position.term);
    w("index", position.index);
  }
  static void read(codec::field_reader& r, std::string_view field, auto& position) {
    r.tuple(field, 2);
    r("term", position.term);
    r("index", position.index);
  }
};

struct configuration_rule {
  static void list(auto& f, auto& peers) {
    f.tuple("configuration", 5);
    f("voters", peers.voters, node_list_rule);
    f("learners", peers.learners, node_list_rule);
    f("outgoing", peers.outgoing, node_list_rule);
    f("learners_next", peers.learners_next, node_list_rule);
    f("auto_leave", peers.auto_leave);
  }
  static void write(codec::field_writer& w, const raft::configuration& peers) { list(w, peers); }
  static void read(codec::field_reader& r, std::string_view /*field*/, raft::configuration& peers) {
    list(r, peers);
  }
};

/// The last value of an entry or row, left out if it is zero or false. Later levels add these.
struct trailing_rule {
  template <class T>
  static void write(codec::field_writer& w, const T& value) {
    if (value != T{}) w({}, value);
  }
  template <class T>
  static void read(codec::field_reader& r, std::string_view field, T& value) {
    if (r.bytes_left() == 0) return;
    r(field, value);
    if (value == T{}) r.fail(field, "must be left out");
  }
};

template <class Enum>
constexpr as::at_most up_to(Enum last) {
  return {static_cast<std::uint64_t>(last)};
}

void fields(auto& f, codec::is<version_range> auto& m) {
  f("first", m.first);
  f("last", m.last);
}

void fields(auto& f, codec::is<node_description> auto& m) {
  f("storage_id", m.storage_id);
  f("zone", m.zone, as::name_or_empty(name_bytes_max));
  f("weight", m.weight);
  f("supported", m.supported, map_rule<as::name, as::tuple>{groups_max, name_rule, {2}});
  f("shard_counts", m.shard_counts, map_rule<as::name>{groups_max, name_rule});
}

void fields(auto& f, codec::is<app_record> auto& m) {
  f("name", m.name, name_rule);
  f("shard_count", m.shard_count);
  f("active_version", m.active_version);
  f("registration", m.registration, trailing_rule{});
}

/// One array that holds the fields of all `parts`.
std::string encode_array(const auto&... parts) {
  codec::field_writer w;
  w.open_array();
  (w({}, parts), ...);
  w.close_array();
  return std::move(w).take();
}

/// A reader at the first element of what encode_array() wrote.
inline codec::field_reader array_reader(std::string_view bytes) {
  codec::field_reader r(bytes);
  r.array("payload", SIZE_MAX);
  return r;
}

}  // namespace troupe::placement
