// Text from clients cannot forge a log line or control a terminal.
#include "actors/logging.hpp"

#include <spdlog/sinks/ostream_sink.h>
#include <spdlog/spdlog.h>

#include <catch2/catch.hpp>
#include <sstream>

namespace logging_test {
namespace {

std::string logged(const std::string& text) {
  std::ostringstream out;
  const auto before = spdlog::default_logger();
  const auto logger = std::make_shared<spdlog::logger>(
      "logging_test", std::make_shared<spdlog::sinks::ostream_sink_mt>(out));
  logger->set_pattern("%v");
  spdlog::set_default_logger(logger);
  troupe::actors::log_critical("{}", text);
  spdlog::set_default_logger(before);
  auto line = out.str();
  line.pop_back();
  return line;
}

}  // namespace

TEST_CASE("a log line escapes control characters and invalid UTF-8") {
  CHECK(logged("a\nb\r\x1b[31m\x7f") == R"(a\nb\x0d\x1b[31m\x7f)");
  CHECK(logged(std::string("a\0b", 3)) == R"(a\x00b)");
  CHECK(logged("\xc2\x9b \xe2\x80\xa8") == R"(\xc2\x9b \xe2\x80\xa8)");
  CHECK(logged("\x9b \xff \xe4\xb8") == R"(\x9b \xff \xe4\xb8)");
  CHECK(logged("\xc0\x8a \xed\xa0\x80") == R"(\xc0\x8a \xed\xa0\x80)");
  for (int first = 0x80; first <= 0xff; ++first) {
    const auto line = logged(std::string(1, static_cast<char>(first)) + "\n\x1b\n\x1b");
    CHECK(line.find_first_of("\n\x1b") == std::string::npos);
  }
}

TEST_CASE("a log line keeps printable text as it is") {
  const std::string text = R"(group "订单" at C:\é {} 100%)";
  CHECK(logged(text) == text);
}

}  // namespace logging_test
