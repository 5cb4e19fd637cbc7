// The quotas of kinds and groups in the directory.
#include "cluster/placement/directory/quotas.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing::quotas_test {
namespace {

constexpr group_id limited{100};
constexpr group_id neighbour{101};

struct with_tenants : fixture {
  explicit with_tenants(bool is_placed = true) : fixture("abc", is_placed) {
    given(create_app{"shop", 1, {}});
    given(create_group{"shop:a", {limited, ids({1, 2, 3})}});
    given(create_group{"shop:b", {neighbour, ids({1, 2, 3})}});
  }
  void limit(group_id id, const quota& change) { given(set_quota{"shop", id, change}); }
};

}  // namespace

TEST_CASE("each limit of a group is its own, or else that of its kind") {
  with_tenants f(GENERATE(false, true));
  f.limit({}, {.size_max = 10});
  f.limit({}, {.write_rate_max = 20});
  CHECK(limits_of(f.state, limited) == quota{10, 20});
  f.limit(limited, {.size_max = 50});
  CHECK(limits_of(f.state, limited) == quota{50, 20});
  f.limit(limited, {.write_rate_max = quota::unlimited});
  CHECK(limits_of(f.state, limited) == quota{.size_max = 50});
  CHECK(limits_of(f.state, neighbour) == quota{10, 20});

  f.limit(limited, {quota::inherit, quota::inherit});
  CHECK(limits_of(f.state, limited) == quota{10, 20});
  f.limit({}, {quota::unlimited, quota::inherit});
  CHECK(f.state.group_quotas.empty());
  CHECK(f.state.kind_quotas.empty());
}

TEST_CASE("a kind's quota and its layout leave each other alone") {
  with_tenants f;
  f.given(place_kind{"shop", {.one_per_zone = true}});
  f.limit({}, {.size_max = 10});
  CHECK(f.state.layout_of("shop").one_per_zone);
  f.given(place_kind{"shop", {}});
  CHECK(limits_of(f.state, limited).size_max == 10U);
}

TEST_CASE("a quota needs a valid value and a group of the kind, and ends with that group") {
  with_tenants f;
  for (const auto value : {std::uint64_t{0}, quota::value_max + 1}) {
    CHECK(f.submit(set_quota{"shop", {}, {.size_max = value}}) == rejection_code::invalid_argument);
  }
  CHECK(f.submit(set_quota{"bank", {}, {.size_max = 1}}) == rejection_code::unknown_app);
  f.limit(limited, {.size_max = 1});
  f.given(remove_group{limited});
  CHECK(f.state.group_quotas.empty());
  CHECK(f.submit(set_quota{"shop", limited, {.size_max = 1}}) == rejection_code::unknown_group);
}

}  // namespace troupe::placement::testing::quotas_test
