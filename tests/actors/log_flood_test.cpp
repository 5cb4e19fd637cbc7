#include "actors/log_flood.hpp"

#include <spdlog/sinks/ostream_sink.h>
#include <spdlog/spdlog.h>

#include <catch2/catch.hpp>
#include <sstream>

#include "actors/log_output.hpp"
#include "actors/logging.hpp"

using namespace troupe::actors;
using namespace std::chrono_literals;

namespace {

const clock::time_point start_of_flood{1h};

std::uint32_t let_through(log_flood& flood, std::uint32_t lines, clock::time_point now) {
  std::uint32_t count = 0;
  for (std::uint32_t i = 0; i < lines; ++i) {
    const auto line = "group " + std::to_string(i) + " leads";
    if (flood.lets_through("group {} leads", line, false, now)) ++count;
  }
  return count;
}

}  // namespace

TEST_CASE("a flood of similar lines is limited, and the number suppressed is reported") {
  log_flood flood;
  CHECK(let_through(flood, 5'000, start_of_flood) == log_flood::lines_max);
  CHECK(flood.lets_through("another {}", "another 1", false, start_of_flood));
  CHECK(flood.left_out(start_of_flood + 500ms).empty());
  const auto told = flood.left_out(start_of_flood + 1s);
  REQUIRE(told.size() == 1);
  CHECK(told[0] == "and 4960 more lines like: group 4999 leads");
  CHECK(flood.left_out(start_of_flood + 2s).empty());
  CHECK(let_through(flood, 3, start_of_flood + 2s) == 3);
}

TEST_CASE("a warning that recurs every second is logged only once per pause") {
  log_flood flood;
  const auto refused = [&flood](clock::time_point now) {
    return flood.lets_through("refused {}", "refused 127.0.0.1", true, now);
  };
  CHECK(refused(start_of_flood));
  for (auto at = start_of_flood + 1s; at < start_of_flood + log_flood::pause; at += 1s) {
    CHECK_FALSE(refused(at));
  }
  CHECK(refused(start_of_flood + log_flood::pause));
  CHECK(flood.lets_through("refused {}", "refused 127.0.0.2", true, start_of_flood));
}

TEST_CASE("warnings that differ only in numbers are limited, and hide no other warning") {
  log_flood flood;
  std::uint32_t logged = 0;
  for (int i = 0; i < 500; ++i) {
    const auto now = start_of_flood + i * 1s;
    if (flood.lets_through("{}", "blocked for " + std::to_string(i) + " ms", true, now)) ++logged;
    REQUIRE(flood.left_out(now).empty());
  }
  CHECK(logged == log_flood::similar_max);
  CHECK(flood.lets_through("{}", "the disk is full", true, start_of_flood + 500s));
  const auto later = start_of_flood + log_flood::pause;
  CHECK(flood.left_out(later) ==
        std::vector<std::string>{"and 490 more lines like: blocked for 499 ms"});
  CHECK(flood.lets_through("{}", "blocked for 500 ms", true, later));
}

TEST_CASE("a client-only program logs nothing unless it has its own logger") {
  const auto before = spdlog::default_logger();
  std::ostringstream written;
  const auto use = [&written](const char* name) {
    const auto sink = std::make_shared<spdlog::sinks::ostream_sink_mt>(written);
    spdlog::set_default_logger(std::make_shared<spdlog::logger>(name, sink));
  };
  use("");
  log_error("link {}", 1);
  CHECK(written.str().empty());
  use("own");
  log_error("link {}", 2);
  CHECK(written.str().find("link 2") != std::string::npos);
  use("");
  log_as_node();
  log_error("link {}", 3);
  CHECK(written.str().find("link 3") != std::string::npos);
  spdlog::set_default_logger(before);
}
