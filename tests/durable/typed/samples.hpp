// Structs with every kind of field, and their schemas.
#pragma once

#include <catch2/catch.hpp>
#include <troupe/actor.hpp>

#include "durable/encoding/schema_builder.hpp"

namespace typed_tests {

using namespace std::chrono_literals;
using namespace troupe::durable;
using troupe::error_code;

enum class colour : std::int8_t { none = -1, red = 1 };

struct point {
  int x = 1;
  int y = 0;
  TROUPE_FIELDS(point, y, x)
};

struct everything {
  bool flag = false;
  std::int8_t tiny = 0;
  std::int64_t low = 0;
  std::uint64_t high = 0;
  double ratio = 0;
  colour paint = colour::red;
  std::string text;
  troupe::raft::bytes blob;
  std::chrono::seconds wait{30};
  troupe::time_point at;
  std::optional<int> maybe = 7;
  std::vector<point> path;
  std::map<std::string, int> counts{{"default", 1}};
  point origin{5, 5};
  TROUPE_FIELDS(everything, flag, tiny, low, high, ratio, paint, text, blob, wait, at, maybe, path,
                counts, origin)
};

struct tree {
  std::vector<tree> children;
  TROUPE_FIELDS(tree, children)
};

/// No field has its default.
inline everything filled() {
  return {true,
          -128,
          INT64_MIN,
          UINT64_MAX,
          0.5,
          colour::none,
          "é",
          troupe::raft::bytes(std::string("\0\xff", 2)),
          -200s,
          troupe::time_point(1000ms),
          std::nullopt,
          {{1, 2}, {}},
          {{"b", 2}, {"a", -1}},
          {1, 0}};
}

inline tree tree_of_height(int height) {
  tree root;
  if (height > 1) root.children.push_back(tree_of_height(height - 1));
  return root;
}

struct described {
  schema all;
  schema_type type;
};

template <class T>
described describe_type() {
  described d;
  d.type = schema_builder(d.all).add(type_of<T>());
  return d;
}

inline bool has(const troupe::error& e, error_code code, std::string_view text) {
  UNSCOPED_INFO(troupe::name_of(e.code) << ": " << e.message);
  return e.code == code && e.message.find(text) != std::string::npos;
}

template <class T>
bool has(const troupe::outcome<T>& r, error_code code, std::string_view text) {
  return !r && has(r.error(), code, text);
}

}  // namespace typed_tests
