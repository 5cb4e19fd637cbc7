// A server whose actor does work of a chosen size, for tests at the documented limits. With `watch
// ADDRESS KIND KEY CURSOR [USER PASSWORD]` it is a native client instead, which watches an `actor`
// or a `prefix` and prints the size of the first event, or the error.
#include <cstddef>
#include <future>
#include <iostream>
#include <string>
#include <troupe/actor.hpp>
#include <troupe/client.hpp>
#include <troupe/kv.hpp>
#include <troupe/server.hpp>
#include <utility>
#include <vector>

namespace {

/// Left at its default, it takes one byte as a value and over 10,000 as JSON.
struct verse {
  std::string text = std::string(10'000, 'v');
  TROUPE_FIELDS(verse, text)
};

struct say {
  std::string text;
  std::vector<verse> verses;
  TROUPE_FIELDS(say, text, verses)
};

struct fill {
  std::string table = "rows";
  std::string key = "k";
  int rows = 1;
  std::size_t bytes = 0;
  TROUPE_FIELDS(fill, table, key, rows, bytes)
};

// clang-format off
struct store  { std::string text;                TROUPE_FIELDS(store, text) };
struct fetch  { std::size_t verses = 0;          TROUPE_FIELDS(fetch, verses) };
struct bump   { std::size_t verses = 0;          TROUPE_FIELDS(bump, verses) };
struct remind { std::string name; int count = 0; TROUPE_FIELDS(remind, name, count) };
struct post   { std::size_t verses = 0;          TROUPE_FIELDS(post, verses) };
struct letter { std::vector<verse> verses;       TROUPE_FIELDS(letter, verses) };
// clang-format on

struct item {
  std::string text;
  int bumps = 0;
  TROUPE_FIELDS(item, text, bumps)
  using api = troupe::list<say, store, fetch, bump, fill, remind, post>;
  using internal = troupe::list<letter>;
  using event = say;

  void on(troupe::context& c, const say& m) { c.publish(m); }
  std::string on(troupe::context& /*c*/, const store& m) { return text = m.text; }
  [[nodiscard]] std::vector<verse> on(const troupe::context& /*c*/, fetch m) const {
    return std::vector<verse>(m.verses);
  }
  std::vector<verse> on(troupe::context& /*c*/, bump m) {
    ++bumps;
    return std::vector<verse>(m.verses);
  }
  void on(troupe::context& c, const fill& m) {
    for (int i = 0; i < m.rows; ++i) {
      c.table<std::string>(m.table).put(m.key + std::to_string(i), std::string(m.bytes, 'r'));
    }
  }
  void on(troupe::context& c, const remind& m) {
    for (int i = 0; i < m.count; ++i) {
      c.set_timer(m.name + std::to_string(i), std::chrono::hours(24), letter{});
    }
  }
  void on(troupe::context& c, post m) {
    c.send<item>(c.key(), letter{std::vector<verse>(m.verses)});
  }
  troupe::outcome<bool> on(troupe::context& /*c*/, const letter& /*m*/) {
    return troupe::reject("undeliverable");
  }
};

std::size_t size_of(const say& event) {
  return event.text.size();
}

std::size_t size_of(const troupe::kv::event& event) {
  return event.changes.size();
}

int print_first_event(const std::vector<std::string>& given) {
  troupe::client_options options;
  options.endpoints = {given.at(0)};
  if (given.size() > 4) {
    options.user = given.at(4);
    options.password = given.at(5);
  }
  const auto client = troupe::client::connect(options);
  if (!client) return 1;
  std::promise<std::string> first;
  bool is_done = false;
  const auto each = [&](const auto& event, const troupe::cursor& /*at*/) {
    if (std::exchange(is_done, true)) return;
    first.set_value(event ? std::to_string(size_of(*event))
                          : std::string(name_of(event.error().code)));
  };
  const troupe::cursor from{given.at(3)};
  const auto watch = given.at(1) == "actor"
                         ? troupe::ref<item>(**client, "limits", given.at(2)).watch(from, each)
                         : troupe::kv_client(**client).watch_prefix(given.at(2), from, each);
  std::cout << first.get_future().get();
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc > 1 && std::string(argv[1]) == "watch") {
    return print_first_event({argv + 2, argv + argc});
  }
  return troupe::server{troupe::without_nacos}
      .add(troupe::app("limits").actors<item>())
      .run(argc, argv);
}
