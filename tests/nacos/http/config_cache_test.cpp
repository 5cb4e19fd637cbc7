// A cached configuration is never older than what the group has committed.
#include "nacos/config/config_cache.hpp"

#include "tests/http/running_server.hpp"

namespace config_cache_test {

using namespace troupe;
using namespace troupe::test;
namespace cfg = processors::config;

namespace {

const std::string target = "/nacos/v1/cs/configs?dataId=a&group=g";
constexpr cfg::item_key names{"", "g", "a"};
const std::string key = http::config_key(names);

struct cached_config {
  void publish(const std::string& parameters, const http_headers& h = {}) const {
    REQUIRE(server.send("POST", target + parameters, {}, h).body == "true");
  }
  /// Reads twice: the first read fills the cache, and the second must return the same.
  [[nodiscard]] http_reply get(const http_headers& h = {}) const {
    auto first = server.get(target, h);
    auto second = server.get(target, h);
    first.headers.erase("Date");
    second.headers.erase("Date");
    CHECK(second.body == first.body);
    CHECK(second.headers == first.headers);
    return second;
  }
  [[nodiscard]] http::config_cache& cache() const { return server.cluster->configs->cache(); }

  running_server server;
};

}  // namespace

TEST_CASE_METHOD(cached_config, "a cached configuration follows every kind of change", "[config]") {
  CHECK(get().status == 404);
  publish("&content=1");
  CHECK(get().body == "1");
  publish("&content=2");
  CHECK(get().body == "2");
  publish("&content=2&type=yaml");
  CHECK(get().header("Config-Type") == "yaml");
  publish("&content=2&encryptedDataKey=secret");
  CHECK(get().header("Encrypted-Data-Key") == "secret");
  CHECK(server.send("DELETE", target).body == "true");
  CHECK(get().status == 404);
}

TEST_CASE_METHOD(cached_config, "the cache neither hides a gray release nor serves it to others",
                 "[config]") {
  const bool is_beta = GENERATE(true, false);
  const http_headers chosen{
      {is_beta ? "X-Forwarded-For" : "Vipserver-Tag", is_beta ? "127.0.1.1" : "blue"}};
  publish("&content=all");
  CHECK(get(chosen).body == "all");
  CHECK(server.get(target + "&tag=blue").status == 404);
  is_beta ? publish("&content=some", {{"betaIps", "127.0.1.1"}})
          : publish("&content=some&tag=blue");
  CHECK(get(chosen).body == "some");
  CHECK(get().body == "all");
  CHECK(get(chosen).body == "some");
  CHECK(server.send("DELETE", target + (is_beta ? "&beta=true" : "&tag=blue")).status == 200);
  CHECK(get(chosen).body == "all");
}

TEST_CASE_METHOD(cached_config, "a cached read waits until earlier writes are applied",
                 "[config]") {
  publish("&content=old");
  CHECK(get().body == "old");
  server.cluster->hold("nacos_config");
  auto writer = server.connect();
  writer.write("POST " + target + "&content=new HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n");
  REQUIRE(eventually([&] { return !server.cluster->last_asked().query; }));
  auto reader = server.connect();
  reader.write("GET " + target + " HTTP/1.1\r\nHost: h\r\n\r\n");
  REQUIRE(eventually([&] { return server.cluster->last_asked().query; }));
  CHECK(server.cluster->last_asked().consistency == consistency::linearizable);
  REQUIRE(cache().find(key));
  server.cluster->release();
  CHECK(reader.read_reply().body == "new");
}

TEST_CASE_METHOD(cached_config, "reads use the cache until a snapshot or backup is installed",
                 "[config]") {
  publish("&content=cached");
  const auto read = server.get(target);
  auto found = cache().find(key);
  REQUIRE(found);
  // Plants an entry that differs from the state, as it does once the state has been replaced.
  cache().invalidate(key);
  REQUIRE(cache().put(key, cache().version_of(key), {found->found.item, "before"}));
  CHECK(get().body == "before");
  auto& table = *server.cluster->configs;
  table.items_begin();
  const auto while_loading = cache().version_of(key);
  table.items_loaded();
  CHECK_FALSE(while_loading.is_current());
  CHECK(get().body == read.body);
}

TEST_CASE("a read that a change overtook does not fill the cache", "[config]") {
  http::config_table table;
  const auto before = table.cache().version_of(key);
  table.item_put(names, std::string(32, '0'));
  CHECK_FALSE(table.cache().put(key, before, {}));
  CHECK_FALSE(table.cache().find(key));
}

}  // namespace config_cache_test
