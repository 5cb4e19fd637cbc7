// change_log: what is found, and as of when.
#include "persistence/database/change_log.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

namespace troupe::persistence::change_log_test {
namespace {

using model = std::map<std::string, std::optional<std::string>>;

model as_model(const std::vector<change>& changes) {
  model found;
  for (const auto& c : changes) {
    found[std::string(c.key())] =
        c.is_erased ? std::nullopt : std::optional<std::string>(c.value());
  }
  return found;
}

model range_of(const change_log& log, std::string_view start, std::string_view end,
               std::size_t seen) {
  return as_model(log.range(start, end, seen, 1000));
}

TEST_CASE("a sorted copy of a change log has the same ranges as its first changes") {
  change_log log;
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the same keys in every run
  for (int i = 0; i < 5000; ++i) {
    const auto key = std::to_string(random() % 700);
    random() % 4 == 0 ? log.erase("p", key) : log.put("p", key, std::to_string(i));
  }
  const auto seen = GENERATE(as<std::size_t>{}, 0, 1, 1024, 1025, 5000);
  const auto copy = log.sorted_copy(seen);
  CHECK(copy->size() == range_of(log, "p", "q", seen).size());
  CHECK(range_of(*copy, "p", "q", copy->size()) == range_of(log, "p", "q", seen));
  CHECK(range_of(*copy, "p2", "p55", copy->size()) == range_of(log, "p2", "p55", seen));
}

TEST_CASE("change log: the newest change of a key is found, as of each moment") {
  change_log log;
  log.put("p/", "a", "1");
  log.put("p/", "b", "2");
  log.erase("p/", "a");
  log.put("p/", "a", "3");
  CHECK_FALSE(log.find("p/a", 0));
  CHECK(log.find("p/a", 1)->value() == "1");
  CHECK(log.find("p/a", 2)->value() == "1");
  CHECK(log.find("p/a", 3)->is_erased);
  CHECK(log.find("p/a", 4)->value() == "3");
  CHECK_FALSE(log.find("p/", 4));
  CHECK_FALSE(log.find("p/aa", 4));
}

TEST_CASE("change log: an erased key differs from an empty value") {
  change_log log;
  log.put("", "a", "");
  log.erase("", "b");
  CHECK_FALSE(log.find("a", 2)->is_erased);
  CHECK(log.find("a", 2)->value().empty());
  CHECK(log.find("b", 2)->is_erased);
}

TEST_CASE("change log: what is truncated was never there, read before or not") {
  change_log log;
  log.put("", "a", "1");
  if (GENERATE(true, false)) CHECK(log.find("a", 1));
  log.put("", "a", "2");
  log.put("", "b", "2");
  if (GENERATE(true, false)) CHECK(log.find("b", 3));
  log.truncate(1);
  CHECK(log.size() == 1);
  CHECK(log.find("a", 9)->value() == "1");
  CHECK_FALSE(log.find("b", 9));
  log.put("", "b", "3");
  CHECK(log.find("b", 9)->value() == "3");
}

TEST_CASE("change log: a log that was appended is empty and may be used again") {
  change_log log;
  change_log batch;
  log.put("", "a", "1");
  batch.put("", "a", "2");
  batch.put("", "b", "3");
  if (GENERATE(true, false)) CHECK(batch.find("b", 2));
  if (GENERATE(true, false)) CHECK(range_of(batch, "a", "z", 2).size() == 2);
  log.append(batch);
  CHECK(batch.size() == 0);
  CHECK_FALSE(batch.find("b", 9));
  batch.put("", "b", "4");
  log.put("", "c", "5");
  CHECK(log.find("a", 1)->value() == "1");
  CHECK(log.find("a", 4)->value() == "2");
  CHECK(log.find("b", 4)->value() == "3");
  CHECK(log.find("c", 4)->value() == "5");
  CHECK(batch.find("b", 1)->value() == "4");
  CHECK(range_of(batch, "a", "z", 9) == model{{"b", "4"}});
}

TEST_CASE("change log: a range ends before its end and after as many keys as were asked for") {
  change_log log;
  for (const auto* key : {"a", "b", "b", "c", "d"}) log.put("", key, "v");
  CHECK(range_of(log, "b", "d", 5).size() == 2);
  CHECK(range_of(log, "b", "d", 1).empty());
  const auto two = log.range("a", "z", 5, 2);
  REQUIRE(two.size() == 2);
  CHECK(two[1].key() == "b");
}

TEST_CASE("change log: a range has all its keys, whichever sections were read before") {
  const std::string space(change_log::section_offset, 'p');
  std::vector<std::string> keys{"", "a", space, space + "a", space + "b", "q"};
  for (const char first : {'\0', '\1', 'a', 'b', '\x7f', '\x80', '\xff'}) {
    keys.push_back(space + first + '\0');
    keys.push_back(space + first + 'z');
    keys.push_back(std::string(change_log::section_offset, 'q') + first);
  }
  std::mt19937_64 random(GENERATE(range(1U, 200U)));
  const auto any_key = [&] { return keys[random() % keys.size()]; };
  change_log log;
  std::vector<model> after{{}};
  for (int step = 0; step < 40; ++step) {
    const auto key = any_key();
    log.put("", key, std::to_string(step));
    after.push_back(after.back());
    after.back()[key] = std::to_string(step);
    if (random() % 8 == 0) {
      after.resize(1 + random() % after.size());
      log.truncate(after.size() - 1);
    }
    if (step < 10) continue;
    const auto [start, end] = std::minmax({any_key(), any_key()});
    const auto seen = random() % after.size();
    const model expected(after[seen].lower_bound(start), after[seen].lower_bound(end));
    REQUIRE(as_model(random() % 2 == 0 ? log.range(start, end, seen, 1000)
                                       : log.reverse_range(start, end, seen, 1000)) == expected);
  }
}

TEST_CASE("change log: a log without overwritten changes has the same effect in less memory") {
  const auto large = [](char c) { return std::string(100'000, c); };
  auto log = std::make_shared<change_log>();
  log->put("", "", "");
  for (const char version : {'1', '2', '3'}) {
    change_log batch;
    batch.put("", "large", large(version));
    batch.put("", "undone", large('u'));
    batch.truncate(1);
    batch.put("", "small", {&version, 1});
    batch.put("", "erased", large('e'));
    if (version == '2') batch.discard("", "prefix");
    log->append(batch);
  }
  log->erase("", "erased");
  CHECK_FALSE(log->without_overwritten()->was_searched());
  CHECK(log->find("erased", log->size())->is_erased);
  const auto kept = log->without_overwritten();
  CHECK(kept->was_searched());
  CHECK(log->find("large", 2)->value() == large('1'));
  log.reset();
  kept->put("", "later", "4");
  CHECK(kept->size() == 6);
  CHECK(kept->bytes() > 100'000);
  CHECK(kept->bytes() < 150'000);
  CHECK(kept->discarded(kept->size()) == std::vector<std::string>{"prefix"});
  CHECK(as_model(kept->newest()) == model{{"", ""},
                                          {"erased", std::nullopt},
                                          {"large", large('3')},
                                          {"later", "4"},
                                          {"prefix", std::nullopt},
                                          {"small", "3"}});
}

TEST_CASE("change log: the newest changes are in byte order, however late their keys differ") {
  const std::string far = "a" + std::string(40, 'x');
  const std::vector<std::string> ordered{
      "", "a", std::string("a\0", 2), far, far + "1", far + "2", "a\x7f", "a\x80", "b"};
  change_log log;
  for (auto key = ordered.rbegin(); key != ordered.rend(); ++key) log.put("p/", *key, "v");
  for (const auto& key : ordered) log.put("q/", key, "v");
  const auto newest = log.newest();
  REQUIRE(newest.size() == 2 * ordered.size());
  for (std::size_t i = 0; i < newest.size(); ++i) {
    CHECK(newest[i].key().substr(2) == ordered[i % ordered.size()]);
  }
}

TEST_CASE("change log: merging has the effect of appending") {
  std::mt19937_64 chance(GENERATE(range(1U, 6U)));
  change_log merged;
  change_log appended;
  for (int round = 0; round < 300; ++round) {
    change_log batch;
    for (auto count = chance() % 40; count > 0; --count) {
      const auto key = std::string(chance() % 3, 'k') + std::string(chance() % 30, 'y');
      const std::string value(100 * (chance() % 3), static_cast<char>('a' + chance() % 26));
      const bool erases = chance() % 8 == 0;
      for (auto* to : {&batch, &appended}) erases ? to->erase("", key) : to->put("", key, value);
    }
    // As with and without an open view.
    chance() % 5 == 0 ? merged.append(batch) : merged.merge(batch);
    REQUIRE(batch.size() == 0);
    const auto expected = as_model(appended.newest());
    REQUIRE(as_model(merged.newest()) == expected);
    REQUIRE(range_of(merged, "", "z", merged.size()) == expected);
    for (const auto& [key, value] : expected) {
      REQUIRE(as_model({merged.find(key, merged.size()).value()}).at(key) == value);
    }
  }
  CHECK(merged.size() < appended.size());
  CHECK(as_model(merged.without_overwritten()->newest()) == as_model(appended.newest()));
}

TEST_CASE("change log: merging keeps no buffer for the sake of a few new keys in it") {
  change_log merged;
  model expected;
  for (int round = 0; round < 200; ++round) {
    change_log batch;
    const auto put = [&](const std::string& key, std::size_t bytes) {
      const std::string value(bytes, static_cast<char>('a' + expected.size() % 26));
      batch.put("", key, value);
      expected[key] = value;
    };
    for (int i = 0; i < 100; ++i) {
      put("hot" + std::to_string(i), 200);
      if (i % 50 == 49) put(std::to_string(round * 100 + i), 200);
    }
    if (round == 100) put("large", 40'000);
    merged.merge(batch);
  }
  CHECK(as_model(merged.newest()) == expected);
  CHECK(as_model(merged.without_overwritten()->newest()) == expected);
  CHECK(merged.bytes() < 250'000);  // 500 values of 200 bytes, and the large one
}

TEST_CASE("change log: answers as an ordered map does, whatever is written and read in between") {
  std::mt19937_64 chance(7);
  change_log log;
  std::vector<model> after{{}};  // after so many changes
  const auto key = [&] { return "k" + std::to_string(chance() % 20); };
  for (int step = 0; step < 3000; ++step) {
    auto now = after.back();
    const auto k = key();
    switch (chance() % 6) {
      case 0:
        log.erase("", k);
        now[k] = std::nullopt;
        after.push_back(now);
        break;
      case 1: {
        const auto kept = after.size() - 1 - chance() % std::min<std::size_t>(after.size(), 3);
        log.truncate(kept);
        after.resize(kept + 1);
        break;
      }
      case 2: {
        const auto seen = chance() % after.size();
        const auto found = log.find(k, seen);
        const auto at = after[seen].find(k);
        REQUIRE(found.has_value() == (at != after[seen].end()));
        if (found) REQUIRE(as_model({*found}).begin()->second == at->second);
        break;
      }
      case 3: {
        const auto seen = chance() % after.size();
        REQUIRE(range_of(log, "", "l", seen) == after[seen]);
        break;
      }
      default:
        log.put("", k, std::to_string(step));
        now[k] = std::to_string(step);
        after.push_back(now);
    }
    REQUIRE(as_model(log.newest()) == after.back());
  }
}

}  // namespace
}  // namespace troupe::persistence::change_log_test
