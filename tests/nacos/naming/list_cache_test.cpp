// Lists from the snapshot index and the list cache: always current, and bounded.
#include "nacos/naming/list_cache.hpp"

#include <catch2/catch.hpp>

#include "nacos/naming/catalogue.hpp"

namespace list_cache_test {

using namespace troupe::naming;
namespace told = troupe::processors::naming;

namespace {

const service_key orders{"public", "g", "orders"};

struct listed_services {
  void put(std::string_view ip, bool healthy = true, std::string_view cluster = "a",
           const service_key& key = orders) {
    told::instance i;
    i.ip = ip;
    i.port = 80;
    i.cluster = cluster;
    i.healthy = healthy;
    services.service_put(key.view(), {});
    services.instance_put(key.view(), i);
  }
  std::shared_ptr<const rendered_hosts> list(const std::vector<std::string>& clusters = {},
                                             bool healthy_only = false,
                                             const service_key& key = orders) {
    return lists.hosts_of(services.find_stamped(key, 0).shown.get(), clusters, healthy_only);
  }
  /// The list must differ after `change`, and equal one that is rendered without any cache.
  void check_follows(const char* what, const std::function<void()>& change) {
    INFO(what);
    const auto before = list();
    change();
    const auto expected = render_hosts(services.find(orders).get(), {}, false);
    CHECK(expected.json != before->json);
    CHECK(list()->json == expected.json);
    CHECK(list()->protects == expected.protects);
  }

  catalogue services;
  list_cache lists{64U << 10U};
};

}  // namespace

TEST_CASE_METHOD(listed_services, "a list is rendered once until its own service changes") {
  put("10.0.0.1");
  const auto first = list();
  put("10.0.0.2", true, "a", {"public", "g", "other"});
  CHECK(list() == first);
}

TEST_CASE_METHOD(listed_services, "a cached list follows every kind of change") {
  const auto s = orders.view();
  told::service_settings protecting;
  protecting.protect_threshold = 1;
  told::instance_overlay heavy;
  heavy.weight = 7;
  host ephemeral;
  ephemeral.ip = "10.0.0.3";
  ephemeral.ephemeral = true;
  check_follows("first instance", [&] { put("10.0.0.1"); });
  check_follows("second instance", [&] { put("10.0.0.2"); });
  check_follows("health", [&] { put("10.0.0.2", false); });
  check_follows("threshold", [&] { services.settings_put(s, protecting); });
  check_follows("no threshold", [&] { services.settings_erased(s); });
  check_follows("overlay", [&] { services.overlay_put(s, "10.0.0.1:80:a", heavy); });
  check_follows("snapshot without the overlay", [&] {
    services.overlays_begin();
    services.overlays_loaded();
  });
  check_follows("removal", [&] { services.instance_erased(s, "10.0.0.1:80#false"); });
  check_follows("snapshot without the service", [&] {
    services.instances_begin();
    services.instances_loaded();
  });
  check_follows("ephemeral instance", [&] { services.put_ephemeral(orders, ephemeral); });
  check_follows("service created again", [&] {
    services.erase_ephemeral(orders, ephemeral.client());
    ephemeral.port = 81;
    services.put_ephemeral(orders, ephemeral);
  });
}

TEST_CASE_METHOD(listed_services, "each selection of clusters and health has its own list") {
  put("10.0.0.1", true, "a");
  put("10.0.0.2", false, "b");
  put("10.0.0.3", true, "ab");
  const std::vector<std::vector<std::string>> selections{{}, {"a"}, {"b"}, {"a", "b"}, {"ab"}};
  for (const bool healthy_only : {false, true}) {
    for (const auto& clusters : selections) {
      CHECK(list(clusters, healthy_only)->json ==
            render_hosts(services.find(orders).get(), clusters, healthy_only).json);
    }
  }
}

TEST_CASE_METHOD(listed_services, "a full list cache drops the least recently used lists") {
  put("10.0.0.1");
  const auto popular = list();
  std::vector<std::weak_ptr<const rendered_hosts>> others;
  for (int i = 0; i < 1'000; ++i) {
    others.emplace_back(list({"a", std::to_string(i)}));
    REQUIRE(list() == popular);
  }
  std::size_t kept_bytes = 0;
  for (const auto& each : others) {
    if (const auto kept = each.lock()) kept_bytes += kept->json.capacity();
  }
  CHECK(kept_bytes <= 64U << 10U);
  CHECK_FALSE(others.back().expired());
}

TEST_CASE_METHOD(listed_services, "a list that is too large for the cache is returned, not kept") {
  for (int i = 0; i < 20; ++i) put("10.0.0." + std::to_string(i));
  CHECK(list()->json == render_hosts(services.find(orders).get(), {}, false).json);
  CHECK(list().use_count() == 1);
}

TEST_CASE_METHOD(listed_services, "a change is stamped later than every cached list before it") {
  put("10.0.0.1");
  CHECK(services.find_stamped(orders, 1'000).reference_ms == 1'000);
  CHECK(services.find_stamped(orders, 2'000).reference_ms == 2'000);
  CHECK(services.find_stamped(orders, 1'500).reference_ms == 2'000);
  const auto older = services.find(orders);
  put("10.0.0.2");
  CHECK(services.find_stamped(orders, 1'500).reference_ms == 2'001);
  CHECK(services.reference_time(orders, older, 1'500) == 2'002);
  CHECK(services.find_stamped(orders, 1'500).reference_ms == 2'003);
}

}  // namespace list_cache_test
